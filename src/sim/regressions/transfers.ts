/** Mistakes with snapshots that stall or overlap on their way to a follower that has room for only one. */
import { SendAttempts } from '../../member/snapshot/transfer-progress.js';
import { rule } from '../checkers/checker.js';
import { deciding, exits, snapshotFaults, staysBehind, without } from '../faults/snapshot-faults.js';
import type { Scenario } from '../runs/scenario.js';
import { LaggingFollower, snapshotCluster } from '../runs/snapshot-run.js';

const scenarios: readonly Scenario[] = [
  {
    holds: "a former leader's stalled snapshot gives way to the next leader's at once",
    fault: without('ignore'),
    seen: staysBehind,
    async play(cluster) {
      const follower = await LaggingFollower.of(cluster, 'etcd');
      (await follower.untilSent(0.8)).isStalled = true;
      follower.pieceMs = 0;
      follower.changeLeader();
      await follower.catchUp(2000);
    },
  },
  {
    holds: 'a follower does not exit because a stalled snapshot of the same term takes its room',
    fault: snapshotFaults.everyRefusalCounts.plant,
    seen: exits,
    async play(cluster) {
      const follower = await LaggingFollower.of(cluster, 'etcd');
      (await follower.untilSent(0.8)).reset();
      follower.pieceMs = 0;
      await follower.catchUp(8000);
    },
  },
  {
    holds: 'the leader soon sends again after a stall in both directions',
    fault(_, { network }) {
      network.newAttempts = () => Object.assign(new SendAttempts(), { timeoutMs: () => 120_000 });
    },
    seen: staysBehind,
    async play(cluster) {
      const follower = await LaggingFollower.of(cluster, 'files');
      (await follower.untilSent(0.1)).isStalled = true;
      await follower.catchUp(15_000);
    },
  },
  {
    holds: 'a follower waits for space if the value files fit, but their records do not',
    /** Value files always end the wait. */
    fault: deciding((step) => (event, raft) => [
      ...step(event, raft),
      ...(event.kind === 'filesAccepted' ? [{ do: 'stopWaiting' } as const] : []),
    ]),
    seen: /has stopped waiting/,
    // Without its peers' addresses, the follower stays up.
    cluster: {},
    async play(cluster) {
      const follower = await LaggingFollower.of(cluster, 'files');
      const isWaiting = () => follower.machine.host?.values.space?.isWaiting === true;
      follower.pieceMs = 0;
      cluster.cutOff(follower.machine);
      for (let id = 1n; id <= 600n; id++) {
        cluster.clientOf(cluster.leader).leases.grant(id, 3600);
        if (id % 50n === 0n) await cluster.answered();
      }
      cluster.network.openAll();
      follower.leaveRoom(1.3 * follower.snapshotBytes);
      await cluster.until(isWaiting, 'the wait for space');
      rule((follower.transfers[0]?.sentShare ?? 0) > 0, () => 'the value files have not fitted');
      rule(!(await cluster.schedule.run(4000, () => !isWaiting())), () => 'the follower has stopped waiting');
      follower.leaveRoom(4 * follower.snapshotBytes);
      await follower.catchUp(5000);
    },
  },
  {
    holds: 'a follower whose acknowledgment of a snapshot was lost needs no room for a second one',
    fault: without('reportPosition'),
    seen: exits,
    async play(cluster) {
      const follower = await LaggingFollower.of(cluster, 'etcd');
      const { machine } = follower;
      const transfer = await follower.untilSent(0.5);
      cluster.network.tampering.arrives = (message) => (message.from === machine.id ? [] : [message]);
      await cluster.until(() => cluster.hostOf(machine).hasDatabase(cluster.checker.lastIndex), 'the whole database');
      transfer.reset();
      await cluster.until(() => follower.hasCaughtUp, 'the installation');
      await cluster.write(cluster.leader, 1);
      await cluster.run(500);
      follower.pieceMs = 0;
      cluster.network.tampering = {};
      await follower.catchUp(10_000);
    },
  },
];

export const transfers = scenarios.map((scenario) => ({ cluster: snapshotCluster, ...scenario }));
