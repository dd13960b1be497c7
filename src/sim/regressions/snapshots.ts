/** Bugs in the handling of the databases that arrive with snapshots. */

import { utf8 } from '../../base/bytes.js';
import { repairPath } from '../../member/peers/survey.js';
import { getRequest } from '../../member/ports/peers.js';
import { fileEndpoints } from '../../net/peers/snapshot-files.js';
import { type Message, messageType } from '../../wire/raftpb/types.js';
import { assert } from '../checkers/checker.js';
import { withoutEffect, wrapStep } from '../faults/snapshot-faults.js';
import type { SimHost } from '../machine/host.js';
import { SnapshotPost } from '../network/snapshot-post.js';
import type { Scenario } from '../runs/scenario.js';
import type { ScriptedCluster } from '../runs/scripted-cluster.js';

const snapFolder = '/data/member/snap';

function offerOversized(cluster: ScriptedCluster, host: SimHost): void {
  const post = new SnapshotPost(fileEndpoints.list, {}, () => {});
  cluster.enter(host, () => {
    post.receiver = host.snapshots.serve(post, cluster.leader.id);
    post.take(utf8(JSON.stringify({ index: 2 ** 40 })), () => post.complete());
  });
}

/** A follower stores a snapshot's database, but its MsgSnap is delayed until an oversized snapshot evicts it. */
async function overtakenSnapshot(cluster: ScriptedCluster): Promise<void> {
  const { follower } = cluster;
  const host = cluster.hostOf(follower);
  await cluster.fallBehind(follower);
  const { received } = host;
  let held: Message | undefined;
  host.received = (message) => {
    if (message.type === messageType.snap) held = message;
    else received.call(host, message);
  };
  cluster.network.openAll();
  await cluster.until(() => held !== undefined, 'a snapshot');
  const index = held?.snapshot?.metadata.index ?? 0;
  cluster.cutOff(follower);
  await cluster.write(cluster.leader, 5);
  offerOversized(cluster, host);
  await cluster.until(() => !host.hasDatabase(index), 'the unused database to be discarded');
  cluster.network.openAll();
  cluster.enter(host, () => held && received.call(host, held));
  await cluster.run(3000);
  host.received = received;
}

export const snapshots: readonly Scenario[] = [
  {
    name: 'a member that installs a snapshot tells its peers nothing of the half-loaded state',
    /** The repair status reads `lacksV2` from the half-loaded v2 store. */
    fault({ assembled: { repair, v2 } }) {
      const { describe } = repair;
      repair.describe = (mark) => ({ ...describe.call(repair, mark), lacksV2: v2.state === 'lost' });
    },
    violation: /^half-replaced state: v2.state/,
    async play(cluster) {
      const host = cluster.hostOf(cluster.follower);
      await cluster.fallBehind(cluster.follower);
      cluster.network.openAll();
      await cluster.until(() => host.assembled.restorer.wantsStep, 'a snapshot to be loaded');
      for (const path of [repairPath, '/version']) {
        let status = 0;
        cluster.enter(host, () => host.serve(getRequest(path, 1000), (response) => (status = response.status)));
        assert(status === 200, () => `${path} answers with ${status} during an installation`);
      }
    },
  },
  {
    name: 'a database that raft has not accepted is discarded if another needs its space',
    fault: withoutEffect('removeDatabase'),
    violation: /the unused database to be discarded/,
    play: overtakenSnapshot,
  },
  {
    name: 'raft does not accept a snapshot whose database was discarded',
    fault({ storage }) {
      storage.hasReceivedSnapshot = () => true;
    },
    violation: /a process ended itself/,
    play: overtakenSnapshot,
  },
  {
    name: 'the database of an accepted snapshot is not discarded to make room',
    fault: wrapStep((step) => (event, raft) => step(event, raft && { ...raft, committed: raft.durableIndex })),
    violation: /a process ended itself/,
    async play(cluster) {
      const { follower } = cluster;
      const host = cluster.hostOf(follower);
      const { storage } = host;
      await cluster.fallBehind(follower);
      const { saveSnapshot } = storage;
      let save: (() => void) | undefined;
      storage.saveSnapshot = (...args) => {
        save = () => saveSnapshot.apply(storage, args);
      };
      cluster.network.openAll();
      await cluster.until(() => save !== undefined, 'raft to accept a snapshot');
      cluster.cutOff(follower);
      offerOversized(cluster, host);
      await cluster.run(500);
      storage.saveSnapshot = saveSnapshot;
      cluster.enter(host, () => save?.());
      await cluster.run(3000);
      await cluster.powerFails(follower, 'drop');
    },
  },
  {
    name: 'the database of an accepted snapshot is not purged because of a newer one that raft has not seen',
    cluster: { snapshotsMax: 1 },
    /** Databases are purged by count, like snapshot files. */
    fault({ storage, io }) {
      const { saveSnapshot } = storage;
      storage.saveSnapshot = (snapshot, done, failed) => {
        const databases = io.listNow(snapFolder).filter((name) => name.endsWith('.snap.db'));
        for (const name of databases.slice(0, -1)) io.removeNow(`${snapFolder}/${name}`);
        saveSnapshot.call(storage, snapshot, done, failed);
      };
    },
    violation: /a process ended itself/,
    async play(cluster) {
      const { follower } = cluster;
      const host = cluster.hostOf(follower);
      await cluster.fallBehind(follower);
      // The databases are stored, but raft does not get their messages.
      const { received } = host;
      const held: Message[] = [];
      host.received = (message) => {
        if (message.type === messageType.snap) held.push(message);
        else received.call(host, message);
      };
      const indexOf = (message: Message | undefined) => message?.snapshot?.metadata.index ?? 0;
      cluster.network.openAll();
      await cluster.until(() => held.length > 0, 'a snapshot');
      await cluster.write(cluster.leader, 40);
      await cluster.until(() => indexOf(held.at(-1)) > indexOf(held[0]), 'a newer snapshot');
      cluster.cutOff(follower);
      const [older, newer] = [indexOf(held[0]), indexOf(held.at(-1))];
      assert(host.hasDatabase(older) && host.hasDatabase(newer), () => 'the follower does not have both databases');
      host.received = received;
      cluster.enter(host, () => {
        for (const message of held.slice(0, 1)) host.received(message);
      });
      await cluster.until(() => host.assembled.member.applied === older, 'the older snapshot to be restored');
      await cluster.powerFails(follower, 'drop');
    },
  },
];
