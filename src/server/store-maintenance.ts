/**
 * Implements what the maintenance service needs from an assembled member: sizes, hashes in slices, and defragmentation.
 */

import type { Slices, TaskQueue } from '../base/task-queue.js';
import { withBudget } from '../base/work.js';
import { workSizes } from '../base/work-sizes.js';
import type { Assembled } from '../member/assembly.js';
import { kvHashing } from '../member/hashes/kv-hashing.js';
import { hashAll } from '../mvcc/store-hashes.js';
import type { StoreMaintenance } from '../rpc/maintenance.js';
import { errors } from '../wire/errors.js';

export function storeMaintenance(
  assembled: Assembled,
  taskQueue: TaskQueue,
  defragment: (done: (failed: string | undefined) => void) => void,
): StoreMaintenance {
  const { member, members, events, store, storageVersion, alarms, options, committer, counters, log } = assembled;
  const { mode, betweenEntries } = assembled;
  const { disk, mvcc } = counters;
  const secondsSince = (beganMs: number) => (member.nowMs() - beganMs) / 1000;
  function* hash(done: (sum: number) => void): Slices {
    const beganMs = member.nowMs();
    yield;
    const sum = yield* withBudget(workSizes.hashedBytes, (budget) => hashAll(store, budget));
    mvcc.hashSeconds.observe(secondsSince(beganMs));
    done(sum);
  }
  return {
    ...kvHashing(store, taskQueue, () => member.nowMs()),
    alarms,
    get raftIndex() {
      return member.committed;
    },
    get appliedIndex() {
      return member.applied;
    },
    quotaBytes: options.quotaBytes,
    estimatedQuotaBytes: () => assembled.resources.estimatedQuotaBytes,
    get storageVersion() {
      return storageVersion.current;
    },
    get isLearner() {
      return events.isLearner;
    },
    get downgrade() {
      return members.downgrade;
    },
    sizeBytes: () => store.values.sizeBytes(),
    sizeInUseBytes: () => store.values.sizeInUseBytes(),
    defragment(done) {
      log.info('starting defragment');
      const beganMs = member.nowMs();
      disk.defragsRunning++;
      const ended = (failed: string | undefined) => {
        disk.defragsRunning--;
        disk.defragSeconds.observe(secondsSince(beganMs));
        if (failed === undefined) log.info('finished defragment');
        else log.warn('failed to defragment', { error: failed });
        done(failed);
      };
      const begin = () => {
        if (mode.current === 'halted') return ended(errors.stopped.text);
        committer.record();
        defragment(ended);
      };
      // Data that a running compaction will delete occupies space until then, so defragmentation waits for it. It also
      // waits until no entry is partly applied, because the value store commits everything that it was given.
      store.compactor.whenDone({ compacted: () => betweenEntries.run(begin) });
    },
    hash: (done) => void taskQueue.start(hash(done)),
  };
}
