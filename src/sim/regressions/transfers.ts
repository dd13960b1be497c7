/** Bugs with snapshots that stall or overlap on their way to a follower that has space for only one. */
import { SendAttempts } from '../../member/snapshot/transfer-progress.js';
import { assert } from '../checkers/checker.js';
import { exits, snapshotFaults, staysBehind, withoutEffect, wrapStep } from '../faults/snapshot-faults.js';
import type { Scenario } from '../runs/scenario.js';
import { LaggingFollower, snapshotCluster } from '../runs/snapshot-run.js';

const scenarios: readonly Scenario[] = [
  {
    name: "a former leader's stalled snapshot gives way to the next leader's at once",
    fault: withoutEffect('ignore'),
    violation: staysBehind,
    async play(cluster) {
      const follower = await LaggingFollower.of(cluster, 'etcd');
      (await follower.untilSent(0.8)).isStalled = true;
      follower.pieceMs = 0;
      follower.changeLeader();
      await follower.catchUp(2000);
    },
  },
  {
    name: 'a follower does not exit because a stalled snapshot of the same term takes its room',
    fault: snapshotFaults.everyRefusalCounts.plant,
    violation: exits,
    async play(cluster) {
      const follower = await LaggingFollower.of(cluster, 'etcd');
      (await follower.untilSent(0.8)).reset();
      follower.pieceMs = 0;
      await follower.catchUp(8000);
    },
  },
  {
    name: 'the leader soon sends again after a stall in both directions',
    fault(_, { network }) {
      network.newAttempts = () => Object.assign(new SendAttempts(), { timeoutMs: () => 120_000 });
    },
    violation: staysBehind,
    async play(cluster) {
      const follower = await LaggingFollower.of(cluster, 'files');
      (await follower.untilSent(0.1)).isStalled = true;
      await follower.catchUp(15_000);
    },
  },
  {
    name: 'a follower waits for space if the value files fit, but their records do not',
    /** The follower stops waiting for space as soon as it accepts the value files. */
    fault: wrapStep((step) => (event, raft) => [
      ...step(event, raft),
      ...(event.kind === 'filesAccepted' ? [{ do: 'stopWaiting' } as const] : []),
    ]),
    violation: /has stopped waiting/,
    // Use the default cluster, in which the follower lacks its peers' addresses and so does not exit.
    cluster: {},
    async play(cluster) {
      const follower = await LaggingFollower.of(cluster, 'files');
      const isWaiting = () => follower.machine.host?.values.space?.isWaiting === true;
      follower.pieceMs = 0;
      cluster.cutOff(follower.machine);
      for (let id = 1n; id <= 600n; id++) {
        cluster.clientOf(cluster.leader).leases.grant(id, 3600);
        if (id % 50n === 0n) await cluster.awaitResponses();
      }
      cluster.network.openAll();
      follower.setFreeSpace(1.5 * follower.snapshotBytes);
      await cluster.until(isWaiting, 'the wait for space');
      assert((follower.transfers[0]?.sentFraction ?? 0) > 0, () => 'the value files have not fitted');
      assert(!(await cluster.schedule.run(4000, () => !isWaiting())), () => 'the follower has stopped waiting');
      follower.setFreeSpace(4 * follower.snapshotBytes);
      await follower.catchUp(5000);
    },
  },
  {
    name: 'a follower whose acknowledgment of a snapshot was lost needs no room for a second one',
    fault: withoutEffect('reportPosition'),
    violation: exits,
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
