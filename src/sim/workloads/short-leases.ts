/** Grants hundreds of leases at once, like a fleet of short jobs, and never renews them. Each must expire on time. */
import { clockRateMax } from '../checkers/cluster-checker.js';
import { ttlSecondsMin } from '../checkers/model.js';
import type { Wait } from '../checkers/waits.js';
import type { SimCluster } from '../runs/cluster.js';
import type { Workload } from './workload.js';

/** The start of a lease ID range that no other workload uses. */
const firstLease = 1n << 44n;
const pauseMs = 10_000;

export class ShortLeases implements Workload {
  readonly #cluster: SimCluster;
  /** The latest expiry time of each lease. */
  readonly #dueMs = new Map<bigint, number>();

  constructor(cluster: SimCluster) {
    const { clients } = cluster;
    const random = cluster.random.fork();
    let next = firstLease;
    this.#cluster = cluster;
    let quietUntilMs = 0;
    cluster.every(200, () => {
      const host = cluster.randomHost(random);
      if (host === undefined || cluster.nowMs < quietUntilMs) return;
      quietUntilMs = cluster.nowMs + pauseMs;
      for (let count = 300 + random.below(400); count > 0; count--) {
        const id = next++;
        const ended = () => this.#dueMs.set(id, cluster.nowMs + ttlSecondsMin * 1000 * clockRateMax);
        clients.leases.grant(id, ttlSecondsMin, { host, ended });
      }
    });
  }

  *waits(): Iterable<Wait> {
    for (const [id, sinceMs] of this.#dueMs) {
      if (this.#cluster.checker.model.leases.has(id)) return yield { what: 'the end of a lease', sinceMs };
      this.#dueMs.delete(id);
    }
  }
}
