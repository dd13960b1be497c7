/** Many clients of one member, each of which reads a key again as soon as it has the response. */
import { noBytes, utf8 } from '../../base/bytes.js';
import type { Random } from '../../base/random.js';
import type { SimHost } from '../machine/host.js';
import type { SimCluster } from '../runs/cluster.js';
import type { Workload } from './workload.js';

const request = { key: utf8('a'), rangeEnd: noBytes, revision: 0, limit: 0, serializable: true };

export class BusyReaders implements Workload {
  readonly #cluster: SimCluster;
  readonly #random: Random;
  readonly #readerCount: number;
  #host: SimHost | undefined;
  #lastTurn = 0;
  #inFlight = 0;

  constructor(cluster: SimCluster) {
    this.#cluster = cluster;
    this.#random = cluster.random.fork();
    this.#readerCount = this.#random.pick([30, 60]);
  }

  /** Sends new reads once per turn, because a member responds at the end of a turn. */
  poll(host: SimHost): void {
    const cluster = this.#cluster;
    this.#host ??= cluster.randomHost(this.#random);
    if (host !== this.#host || host.turns === this.#lastTurn || cluster.healing) return;
    this.#lastTurn = host.turns;
    cluster.schedule.after(0, () => {
      for (let count = this.#readerCount - this.#inFlight; count > 0 && host === this.#host; count--) {
        this.#inFlight++;
        cluster.clients.kv.range(request, host, () => this.#inFlight--);
      }
    });
  }

  leave(host: SimHost): void {
    if (host === this.#host) this.#host = undefined;
  }
}
