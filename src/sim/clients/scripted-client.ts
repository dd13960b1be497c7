/**
 * A client of one member. It sends the requests of a script, and waits for each response as long as it takes. The checker
 * checks every response.
 */
import { utf8 } from '../../base/bytes.js';
import { Random } from '../../base/random.js';
import type { Checker } from '../checkers/checker.js';
import type { SimHost } from '../machine/host.js';
import { DirectCall, type RunInProcess } from './calls.js';
import { Exchange } from './exchange.js';
import { KvClient } from './kv-client.js';
import { LeaseClient } from './lease-client.js';
import { WatchClient } from './watch-client.js';
import { Watches } from './watches.js';

const openEnd = Uint8Array.of(0);
const callsMax = 10_000;

/** A `Random` whose `oneIn` is always false, so that scripted calls never get a random timeout. */
class NeverGiveUp extends Random {
  override oneIn(): boolean {
    return false;
  }
}

export interface ScriptedClientDeps {
  readonly checker: Checker;
  readonly nowMs: () => number;
  readonly enter: RunInProcess;
  /** Number of its first request. Clients use separate ranges. */
  readonly firstNumber: number;
}

export class ScriptedClient {
  readonly kv: KvClient;
  readonly leases: LeaseClient;
  readonly #checker: Checker;
  readonly #exchange: Exchange;
  readonly #watches: Watches;

  constructor({ checker, nowMs, enter, firstNumber }: ScriptedClientDeps) {
    const random = new NeverGiveUp(1);
    const open = (host: SimHost, path: string) => new DirectCall(host, enter, path, {});
    this.#checker = checker;
    this.#exchange = new Exchange({ random, checker, nowMs, callsMax, open });
    this.#exchange.number = firstNumber;
    this.#watches = new Watches(this.#exchange, random);
    this.kv = new KvClient(this.#exchange, checker);
    this.leases = new LeaseClient(this.#exchange, checker, nowMs);
  }

  get waiting(): boolean {
    return this.#exchange.waiting;
  }

  /** Whether every watch has received all events. */
  get caughtUp(): boolean {
    return this.#watches.all.every((watch) => watch.caughtUp);
  }

  put(key: string, value = 'v', lease = 0n): void {
    this.kv.put({ key: utf8(key), value: utf8(value), lease });
  }

  delete(key: string): void {
    this.kv.delete(utf8(key), new Uint8Array(0));
  }

  /** Reads all keys, linearizably. */
  readAll(): void {
    this.kv.range({ key: openEnd, rangeEnd: openEnd, revision: 0, limit: 0, serializable: false });
  }

  /** Watches all keys from revision `next`, or from now if it is 0. The watch survives restarts of the member. */
  watch(next = 0): WatchClient {
    const watch = new WatchClient(this.#checker, { key: '', end: '' }, next);
    this.#watches.add(watch);
    return watch;
  }

  addHost(host: SimHost): void {
    if (this.#exchange.hosts.includes(host)) return;
    this.#exchange.addHost(host);
    this.#watches.reopen();
  }

  removeHost(host: SimHost): void {
    this.#exchange.removeHost(host);
    this.#watches.dropCallsTo(host);
  }

  poll(host: SimHost): void {
    this.#exchange.poll(host);
    this.#watches.poll(host);
    this.#watches.reopen();
  }
}
