/** A bug that Quorate once had with the databases that arrive with snapshots. */
import { type Message, messageType } from '../../wire/raftpb/types.js';
import { rule } from '../checkers/checker.js';
import type { Scenario } from '../runs/scenario.js';

const snapFolder = '/data/member/snap';

export const snapshots: readonly Scenario[] = [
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
