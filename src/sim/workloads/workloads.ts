/** The workloads that a profile can add to the random client, which every run has. */
import { LockQueue } from '../checkers/lock-queue.js';
import type { SimCluster } from '../runs/cluster.js';
import { Administrator } from './administrator.js';
import { startAlarms } from './alarms.js';
import { startBulkLoad } from './bulk-load.js';
import { BusyReaders } from './busy-readers.js';
import { Contenders, electionService, lockService } from './contenders.js';
import { ElectionObservers } from './election-observers.js';
import { startLeaseHolders } from './lease-holders.js';
import { LongRequests } from './long-requests.js';
import { ShortLeases } from './short-leases.js';
import { TokenUsers } from './token-users.js';
import type { Workload } from './workload.js';

/** The capitalized names sort before every key that the random client deletes, so it never deletes a queue. */
const queueOf = ({ checker }: SimCluster, name: 'Lock' | 'Election') => new LockQueue(checker.model.store, name);

const workloads = {
  locks: (cluster) => [new Contenders(cluster, queueOf(cluster, 'Lock'), lockService)],
  elections(cluster) {
    const queue = queueOf(cluster, 'Election');
    return [new Contenders(cluster, queue, electionService), new ElectionObservers(cluster, queue)];
  },
  longRequests: (cluster) => [new LongRequests(cluster)],
  bulkLoad: (cluster) => void startBulkLoad(cluster),
  busyReaders: (cluster) => [new BusyReaders(cluster)],
  leaseHolders: (cluster) => void startLeaseHolders(cluster),
  alarms: (cluster) => void startAlarms(cluster),
  shortLeases: (cluster) => [new ShortLeases(cluster)],
} satisfies Record<string, (cluster: SimCluster) => Workload[] | undefined>;

export type WorkloadName = keyof typeof workloads;

/** Starts the workloads of the cluster's plan. Returns those that need callbacks for process events. */
export function startWorkloads(cluster: SimCluster): Workload[] {
  const { plan } = cluster;
  const administrator = new Administrator(cluster);
  const named = plan.workloads.flatMap((name): Workload[] => workloads[name](cluster) ?? []);
  return plan.hasAuth ? [...named, new TokenUsers(cluster, administrator)] : named;
}
