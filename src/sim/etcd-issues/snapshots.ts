/** etcd issues about members that are restored from the leader's snapshot. */

import { snapDbName } from '../../formats/wal/snap-file.js';
import { messageType } from '../../wire/raftpb/types.js';
import { assert } from '../checkers/checker.js';
import type { SnapshotTransfer } from '../network/snapshots.js';
import type { EtcdIssue } from '../runs/scenario.js';
import { defragment } from './crashes.js';

const snapFolder = '/data/member/snap';

export const snapshots: readonly EtcdIssue[] = [
  {
    issue: 14571,
    name: 'a snapshot restores everything that decides whether a request is refused',
    /** Skips reloading the in-memory leases from the new database, as etcd did with its permission cache. */
    fault({ assembled: { leases } }) {
      leases.load = () => true;
    },
    violation: /after an installation, at entry \d+: lease \d+ is missing/,
    async play(cluster) {
      const { follower } = cluster;
      await cluster.fallBehind(follower, async () => {
        cluster.clientOf(cluster.leader).leases.grant(7n, 600);
        await cluster.awaitResponses();
      });
      cluster.network.openAll();
      await cluster.settle();
      for (const machine of cluster.machines) cluster.clientOf(machine).put('k', 'v', 7n);
    },
  },
  {
    issue: 18055,
    name: 'a snapshot that arrives while another is being restored does not remove its database',
    /**
     * Removes older databases as soon as a new one has arrived, although the member may be about to read one of them.
     */
    fault(host) {
      const { received, io } = host;
      host.received = (message) => {
        const newest = snapDbName(message.snapshot?.metadata.index ?? 0);
        for (const name of message.snapshot ? io.listNow(snapFolder) : [])
          if (name.endsWith('.snap.db') && name < newest) io.removeNow(`${snapFolder}/${name}`);
        received.call(host, message);
      };
    },
    violation: /a process ended itself/,
    async play(cluster) {
      const { follower } = cluster;
      await cluster.fallBehind(follower);
      // Delay the restore and drop the follower's responses, so that the leader sends a newer snapshot meanwhile.
      const { storage, io } = cluster.hostOf(follower);
      const { restore } = storage;
      storage.restore = (index, done) => {
        storage.restore = restore;
        io.after(5000, () => storage.restore(index, done));
      };
      let first: SnapshotTransfer | undefined;
      cluster.network.onTransfer = (transfer) => {
        first ??= transfer;
      };
      cluster.network.openAll();
      await cluster.until(() => cluster.hostOf(follower).hasDatabase(cluster.checker.lastIndex), 'a snapshot');
      first?.reset();
      cluster.network.tampering.arrives = (message) =>
        message.from === follower.id && message.type === messageType.appResp ? [] : [message];
      for (let seconds = 0; seconds < 5; seconds++) {
        await cluster.write(cluster.leader, 5);
        await cluster.run(1000);
      }
      assert(cluster.network.snapshots > 1, () => 'no second snapshot arrived');
      cluster.network.tampering = {};
      await cluster.settle();
    },
  },
  {
    issue: 20271,
    name: 'a defragmentation does not touch a store that a snapshot is replacing',
    cluster: { compactionBatchLimit: 1, member: { compactionSleepMs: 100 } },
    /**
     * This bug was Quorate's own: callers that waited for a compaction were notified when the store had just been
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
    violation: /^a start finds damage/,
    async play(cluster) {
      const { follower } = cluster;
      const host = cluster.hostOf(follower);
      await cluster.write(cluster.leader, 100);
      await cluster.settle();
      cluster.clientOf(cluster.leader).kv.compact(cluster.checker.revision - 1, false);
      await cluster.until(() => !host.assembled.store.compactor.idle, 'a compaction');
      // The defragmentation waits for the compaction, which the snapshot interrupts.
      let done = false;
      cluster.enter(host, () =>
        defragment(host, () => {
          done = true;
        }),
      );
      await cluster.fallBehind(follower);
      assert(!done, () => 'the compaction ended before the snapshot arrived');
      cluster.network.openAll();
      await cluster.until(() => done, 'the end of the defragmentation');
      await cluster.powerFails(follower, 'keep');
      await cluster.settle();
    },
  },
];
