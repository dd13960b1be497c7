/** Bugs in a member that takes minutes to install a snapshot, under a leader that compacts its log as etcd does. */
import { messageType } from '../../wire/raftpb/types.js';
import { assert } from '../checkers/checker.js';
import type { SimHost } from '../machine/host.js';
import type { Machine } from '../machine/machine.js';
import { dropLogLikeEtcd } from '../network/snapshots.js';
import type { Scenario } from '../runs/scenario.js';
import type { Plant, ScriptedCluster } from '../runs/scripted-cluster.js';
import { LaggingFollower, snapshotCluster } from '../runs/snapshot-run.js';

/** Lets a follower get a snapshot, whose installation lasts until `finish` is called. */
async function startInstall(cluster: ScriptedCluster): Promise<{ machine: Machine; finish(): void }> {
  const machine = cluster.follower;
  const host = cluster.hostOf(machine);
  cluster.network.sendsLikeEtcd = true;
  for (const each of cluster.machines) dropLogLikeEtcd(cluster.hostOf(each));
  await cluster.fallBehind(machine);
  return { machine, finish: await holdInstall(cluster, host) };
}

/** Waits for the member's next snapshot install and pauses it. Returns a function that resumes it. */
async function holdInstall(cluster: ScriptedCluster, host: SimHost): Promise<() => void> {
  const { storage } = host;
  const { restore } = storage;
  let resume: (() => void) | undefined;
  storage.restore = (...args) => {
    resume = () => restore.apply(storage, args);
  };
  cluster.network.openAll();
  await cluster.until(() => resume !== undefined, 'an installation');
  return () => {
    storage.restore = restore;
    cluster.enter(host, () => resume?.());
  };
}

/** The member responds to no append or vote before its installation has ended. */
const respondsLate: Plant = ({ assembled: { loop } }) => {
  const { peerMessages, logWriter } = loop;
  const { add } = peerMessages;
  peerMessages.add = (message) => {
    if (!logWriter.isReceiving || message.type === messageType.heartbeatResp) add.call(peerMessages, message);
  };
};

export const slowInstalls: readonly Scenario[] = [
  {
    name: 'one snapshot is enough, even if the entries that arrive during its installation outgrow the memory',
    cluster: { member: { bufferScale: 1 / 16_384 } },
    /** The member responds to an etcd leader's snapshot at once. */
    fault({ snapshots }) {
      const { serve } = snapshots;
      snapshots.serve = (exchange, from) => {
        Object.assign(exchange.head.headers, { trailer: '' });
        return serve.call(snapshots, exchange, from);
      };
    },
    violation: /a second snapshot/,
    async play(cluster) {
      const { machine, finish } = await startInstall(cluster);
      const { inbox, budget, node } = cluster.hostOf(machine).assembled;
      const { snapshots } = cluster.network;
      for (let round = 0; round < 8; round++) {
        for (let i = 0; i < 30; i++) {
          cluster.clientOf(cluster.leader).put(`k${i % 7}`, 'v'.repeat(200));
          await cluster.awaitResponses();
        }
        await cluster.run(5000);
      }
      const { unstable } = node.raft.log;
      const heldBytes = unstable
        .slice(unstable.offset, unstable.end)
        .reduce((sum, { data }) => sum + data.length + 512, 0);
      // The last append may overshoot the limit. All entries together are over twenty times as large.
      assert(heldBytes < 4 * budget.writeBytes, () => `${heldBytes} bytes wait in memory`);
      const { missedBytes } = inbox;
      finish();
      await cluster.settle();
      assert(cluster.network.snapshots === snapshots, () => 'the member has needed a second snapshot');
      assert(missedBytes > 0, () => 'all entries have fitted into memory');
    },
  },
  {
    name: 'the entries that arrive during an installation leave it the disk space that it needs',
    cluster: snapshotCluster,
    /** Entries received during the install are limited only by memory, not by disk space. */
    fault: ({ values }) => void Object.assign(values.space ?? {}, { onSnapshotStored() {} }),
    violation: /has not caught up|ended itself/,
    async play(cluster) {
      const follower = await LaggingFollower.of(cluster, 'etcd');
      const finish = await holdInstall(cluster, cluster.hostOf(follower.machine));
      const { member, inbox, node } = cluster.hostOf(follower.machine).assembled;
      for (let bytes = 0; bytes < follower.snapshotBytes; bytes += 1000) {
        cluster.clientOf(cluster.leader).put('later', 'v'.repeat(1000));
        await cluster.awaitResponses();
      }
      await cluster.run(1000);
      const [{ applied }, { missedBytes }] = [member, inbox];
      const isDropping = node.raft.log.lastIndex() < cluster.checker.lastIndex;
      // `missedBytes` decides when an etcd leader is told to stop keeping its log.
      assert(!isDropping || missedBytes > 0, () => 'the member does not know how much it has missed');
      finish();
      const isInstalled = await cluster.schedule.run(20_000, () => member.applied > applied);
      assert(isInstalled, () => `the member has not caught up: ${follower.machine.describe()}`);
      follower.machine.world.disk.capacityBytes = Number.POSITIVE_INFINITY;
    },
  },
  {
    name: 'a member that installs a snapshot counts for the quorum, and what it acknowledges survives a power failure',
    fault: respondsLate,
    violation: /a response to a write|did not commit/,
    async play(cluster) {
      const { machine } = await startInstall(cluster);
      const { leader } = cluster;
      const third = cluster.machines.find((each) => each !== machine && each !== leader) as Machine;
      cluster.cutOff(third);
      const before = cluster.checker.revision;
      await cluster.write(leader, 3);
      assert(cluster.checker.revision === before + 3, () => 'the leader and the installing member did not commit');
      cluster.network.openAll();
      cluster.cutOff(leader);
      await cluster.powerFails(machine, 'drop');
      await cluster.until(() => third.host?.assembled.member.revision === before + 3, 'the acknowledged writes');
    },
  },
];
