/** etcd issues about members that are restored from the leader's snapshot. */
import { snapDbName } from '../../wire/wal/snap-file.js';
import { rule } from '../checker.js';
import type { EtcdIssue } from '../scenario.js';
import { defragment } from './crashes.js';

const snapFolder = '/data/member/snap';

export const snapshots: readonly EtcdIssue[] = [
  {
    issue: 14571,
    holds: 'a snapshot restores everything that decides whether a request is refused',
    /** etcd did not reload a cache of permissions from the new database. Leases are kept in memory in the same way. */
    fault({ assembled: { leases } }) {
      leases.load = () => true;
    },
    seen: /what entry \d+ changes on member/,
    play(stage) {
      const { follower } = stage;
      stage.fallBehind(follower, () => {
        stage.clientOf(stage.leader).leases.grant(7n, 600);
        stage.answered();
      });
      stage.network.openAll();
      stage.settle();
      for (const machine of stage.machines) stage.clientOf(machine).put('k', 'v', 7n);
    },
  },
  {
    issue: 18055,
    holds: 'a snapshot that arrives while another is being restored does not remove its database',
    /**
     * Removes older databases as soon as a new one has arrived, although the member may be about to read one of them.
     */
    fault({ databases, id }, { machines }) {
      const { keep } = databases;
      const disk = machines.find((machine) => machine.id === id)?.world.disk;
      databases.keep = (index, database, done) =>
        keep.call(databases, index, database, () => {
          for (const name of disk?.list(snapFolder) ?? [])
            if (name.endsWith('.snap.db') && name < snapDbName(index)) disk?.removeNow(`${snapFolder}/${name}`);
          done();
        });
    },
    seen: /a process ended itself/,
    play(stage) {
      const { follower } = stage;
      stage.fallBehind(follower);
      // The disk is so slow that the leader times out several times, and sends a newer snapshot each time.
      follower.diskMs = 8000;
      stage.network.openAll();
      for (let seconds = 0; seconds < 50; seconds++) {
        stage.run(1000);
        stage.write(stage.leader, 5);
      }
      rule(stage.network.snapshots > 1, () => 'no second snapshot arrived');
      follower.diskMs = 0.3;
      stage.settle();
    },
  },
  {
    issue: 20271,
    holds: 'a defragmentation does not touch a store that a snapshot is replacing',
    stage: { compactionBatchLimit: 1, member: { compactionSleepMs: 100 } },
    /**
     * This was a fault of our own: callers that waited for a compaction were notified when the store had just been
     * emptied.
     */
    fault({ assembled: { store } }) {
      const { compactor } = store;
      const { reset } = compactor;
      compactor.reset = () => {
        reset.call(compactor);
        compactor.restored();
      };
    },
    seen: /the database of the recovered snapshot exists/,
    play(stage) {
      const { follower } = stage;
      const host = stage.hostOf(follower);
      stage.write(stage.leader, 100);
      stage.settle();
      stage.clientOf(stage.leader).kv.compact(stage.checker.revision - 1, false);
      stage.until(() => !host.assembled.store.compactor.idle, 'a compaction');
      // The defragmentation waits for the compaction, which the snapshot interrupts.
      let done = false;
      stage.reach(host, () =>
        defragment(host, () => {
          done = true;
        }),
      );
      stage.fallBehind(follower);
      rule(!done, () => 'the compaction ended before the snapshot arrived');
      stage.network.openAll();
      stage.until(() => done, 'the end of the defragmentation');
      stage.powerFails(follower, 'keep');
      stage.settle();
    },
  },
];
