/**
 * Clients that keep a lease with a key alive, through any member. Some renew only after a checkpoint, or too late. A
 * member that considers itself the leader is called more often than any other, because it may have been deposed.
 */
import { utf8 } from '../../base/bytes.js';
import { ttlSecondsMin } from '../checkers/model.js';
import type { SimCluster } from '../runs/cluster.js';

/** The start of a lease ID range that no other workload uses. */
const firstLease = 1n << 45n;

export function startLeaseHolders(cluster: SimCluster): void {
  const { clients, checker } = cluster;
  const random = cluster.random.fork();
  let next = firstLease;
  const hold = (key: Uint8Array, ttlSeconds: number, everyMs: number) => {
    let id = 0n;
    cluster.every(everyMs, () => {
      const leaders = cluster.serving.filter(({ assembled }) => assembled.member.isLeader);
      const host = random.oneIn(2) ? random.pick(leaders) : undefined;
      if (checker.model.leases.has(id)) return clients.leases.keepAlive(id, { host });
      const lease = next++;
      id = lease;
      clients.leases.grant(lease, ttlSeconds, { ended: () => cluster.healing || clients.kv.put({ key, lease }) });
    });
  };
  hold(utf8('Holder/1'), 2 + random.below(4), 300);
  hold(utf8('Holder/2'), ttlSecondsMin, 1300);
}
