/** etcd issues in which a crash left the data in a state that no sequence of requests can produce. */
import { TaskQueue } from '../../base/tasks/task-queue.js';
import { storeMaintenance } from '../../server/store-maintenance.js';
import type { SimHost } from '../machine/host.js';
import type { EtcdIssue } from '../runs/scenario.js';

/** Defragments as in production, which commits all pending writes and bypasses `StateCommitter`. */
export function defragment(host: SimHost, done: () => void = () => {}): void {
  const rewrite = (onDone: (error: string | undefined) => void) => host.storage.defragment(host.io.guard(onDone));
  storeMaintenance(host.assembled, new TaskQueue(), rewrite).defragment(done);
}

export const crashes: readonly EtcdIssue[] = [
  {
    issue: 13766,
    name: 'the applied index never becomes durable before the values of its entries',
    fault: 'recordsAhead',
    violation: /after its start, at entry \d+: the revision/,
    async play(cluster) {
      const { follower } = cluster;
      const client = cluster.clientOf(cluster.leader);
      // A slow disk makes it likely that the power fails during a commit.
      follower.diskMs = 5;
      for (let round = 0; round < 12; round++) {
        for (let i = 0; i < 30; i++) client.put(`k${i % 5}`, `${round}`);
        await cluster.run(20 + cluster.random.below(600));
        await cluster.powerFails(follower, 'tear');
        await cluster.awaitResponses();
      }
    },
  },
  {
    issue: 14370,
    name: 'a single member acknowledges a write only once it is durable',
    cluster: { size: 1 },
    fault: 'reportedBeforeDurable',
    violation: /lost entry .* which was durable/,
    async play(cluster) {
      for (let round = 0; round < 5; round++) {
        await cluster.write(cluster.leader, 1);
        await cluster.powerFails(cluster.leader, 'drop');
        await cluster.settle();
      }
    },
  },
  {
    issue: 14685,
    name: 'a defragmentation commits the applied index together with the values',
    fault({ assembled: { committer } }) {
      committer.record = () => {};
    },
    violation: /after its start, at entry \d+: the revision/,
    async play(cluster) {
      for (let round = 0; round < 5; round++) {
        const { follower } = cluster;
        const host = cluster.hostOf(follower);
        await cluster.write(cluster.leader, 5);
        await cluster.until(
          () => host.assembled.member.applied === cluster.checker.lastIndex,
          'the follower to apply all entries',
        );
        let done = false;
        cluster.enter(host, () =>
          defragment(host, () => {
            done = true;
          }),
        );
        await cluster.until(() => done, 'the end of a defragmentation');
        await cluster.powerFails(follower, 'drop');
        await cluster.settle();
      }
    },
  },
];
