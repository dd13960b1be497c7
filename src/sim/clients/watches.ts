/** The watches of all clients. If the process of a watch ends, the watch continues on another one. */
import type { Random } from '../../base/random.js';
import type { SimHost } from '../machine/host.js';
import type { Exchange } from './exchange.js';
import type { WatchClient } from './watch-client.js';

export class Watches {
  readonly all: WatchClient[] = [];
  readonly #exchange: Exchange;
  readonly #random: Random;
  /** Guards against reentrancy: opening a call runs the server process, which calls `reopen` again. */
  #isOpening = false;

  constructor(exchange: Exchange, random: Random) {
    this.#exchange = exchange;
    this.#random = random;
  }

  add(watch: WatchClient): void {
    this.all.push(watch);
    this.#open(watch);
  }

  reopen(): void {
    if (this.#isOpening) return;
    for (const watch of this.all) if (watch.host === undefined) this.#open(watch);
  }

  #open(watch: WatchClient): void {
    const exchange = this.#exchange;
    if (exchange.hosts.length === 0) return;
    const host = this.#random.pick(exchange.hosts);
    const metadata = exchange.randomMetadata();
    this.#isOpening = true;
    try {
      watch.close();
      watch.open(host, exchange.open(host, 'Watch/Watch', metadata));
      if (!exchange.hosts.includes(host)) watch.close(false);
    } finally {
      this.#isOpening = false;
    }
  }

  /** Simulates a broken connection: one watch moves to another process. */
  moveOne(): void {
    if (this.all.length > 0) this.#open(this.#random.pick(this.all));
  }

  requestProgress(): void {
    for (const watch of this.all) watch.requestProgress();
  }

  poll(host: SimHost): void {
    for (const watch of this.all) if (watch.host === host) watch.poll();
  }

  dropCallsTo(host: SimHost): void {
    for (const watch of this.all) if (watch.host === host) watch.close(false);
  }
}
