/** Mistakes with the databases that arrive with snapshots. */
import { silentLogger } from '../../base/logger.js';
import { discardUnused } from '../../disk/received-database.js';
import { type Message, messageType } from '../../wire/raftpb/types.js';
import { rule } from '../checkers/checker.js';
import type { Scenario } from '../runs/scenario.js';
import type { ScriptedCluster } from '../runs/scripted-cluster.js';

const snapFolder = '/data/member/snap';

/** A follower stores a database, and gets its message only after another snapshot has not fitted. */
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
  const { disk } = follower.world;
  disk.capacityBytes = disk.usedBytes + (3 << 20);
  cluster.reach(host, () => host.storage.receiveDatabase(index + 1).write(new Uint8Array(2 << 20), () => {}));
  await cluster.until(() => !host.hasDatabase(index), 'the unused database to be discarded');
  disk.capacityBytes = Number.POSITIVE_INFINITY;
  cluster.network.openAll();
  cluster.reach(host, () => held && received.call(host, held));
  await cluster.run(3000);
  host.received = received;
}

export const snapshots: readonly Scenario[] = [
  {
    holds: 'a database that raft has not accepted is discarded if another needs its space',
    fault({ storage }) {
      storage.discardReceived = () => {};
    },
    seen: /the unused database to be discarded/,
    play: overtakenSnapshot,
  },
  {
    holds: 'raft does not accept a snapshot whose database was discarded',
    fault({ storage }) {
      storage.hasReceived = () => true;
    },
    seen: /a process ended itself/,
    play: overtakenSnapshot,
  },
  {
    holds: 'the database of an accepted snapshot is not discarded to make room',
    fault({ storage, assembled: { member } }) {
      const guard = member.historyGuard;
      if (guard === undefined) return;
      const { tick } = guard;
      guard.tick = () => {
        tick.call(guard);
        storage.discardReceived?.((index) => index === member.node.raft.log.committed);
      };
    },
    seen: /a process ended itself/,
    async play(cluster) {
      const { follower } = cluster;
      const host = cluster.hostOf(follower);
      const { storage, io } = host;
      await cluster.fallBehind(follower);
      const { saveSnapshot } = storage;
      let save: (() => void) | undefined;
      storage.saveSnapshot = (...args) => {
        save = () => saveSnapshot.apply(storage, args);
      };
      cluster.network.openAll();
      await cluster.until(() => save !== undefined, 'raft to accept a snapshot');
      cluster.cutOff(follower);
      // As if another snapshot were refused before each tick.
      storage.discardReceived = (isUnused) => void discardUnused(io, snapFolder, isUnused, silentLogger);
      await cluster.run(500);
      storage.saveSnapshot = saveSnapshot;
      cluster.reach(host, () => save?.());
      await cluster.run(3000);
      await cluster.powerFails(follower, 'drop');
    },
  },
  {
    holds: 'the database of an accepted snapshot is not purged because of a newer one that raft has not seen',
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
    seen: /a process ended itself/,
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
      rule(host.hasDatabase(older) && host.hasDatabase(newer), () => 'the follower does not have both databases');
      host.received = received;
      cluster.reach(host, () => {
        for (const message of held.slice(0, 1)) host.received(message);
      });
      await cluster.until(() => host.assembled.member.applied === older, 'the older snapshot to be restored');
      await cluster.powerFails(follower, 'drop');
    },
  },
];
