/** The backend of the Maintenance service: sizes, hashes and defragmentation. */

import type { Slices, TaskQueue } from '../base/tasks/task-queue.js';
import { withBudget } from '../base/tasks/work.js';
import { workSizes } from '../base/tasks/work-sizes.js';
import { hashAll } from '../mvcc/store-hashes.js';
import { kvHasher } from '../repair/hashes/kv-hasher.js';
import type { StoreMaintenance } from '../rpc/maintenance.js';
import { errors } from '../wire/errors.js';
import type { AssembledMember } from './assembly.js';

export function storeMaintenance(
  assembled: AssembledMember,
  taskQueue: TaskQueue,
  defragment: (done: (error: string | undefined) => void) => void,
): StoreMaintenance {
  const { member, members, events, store, storageVersion, alarms, options, committer, counters, log } = assembled;
  const { mode, betweenEntries } = assembled;
  const { disk, mvcc } = counters;
  const secondsSince = (startedMs: number) => (member.nowMs() - startedMs) / 1000;
  function* hash(done: (sum: number) => void): Slices {
    const startedMs = member.nowMs();
    yield;
    const sum = yield* withBudget(workSizes.hashedBytes, (budget) => hashAll(store, budget));
    mvcc.hashSeconds.observe(secondsSince(startedMs));
    done(sum);
  }
  return {
    ...kvHasher(store, taskQueue, () => member.nowMs()),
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
      const startedMs = member.nowMs();
      disk.defragsRunning++;
      const finish = (error: string | undefined) => {
        disk.defragsRunning--;
        disk.defragSeconds.observe(secondsSince(startedMs));
        if (error === undefined) log.info('finished defragment');
        else log.warn('failed to defragment', { error });
        done(error);
      };
      const start = () => {
        if (mode.current === 'halted') return finish(errors.stopped.text);
        committer.record();
        defragment(finish);
      };
      // Wait for a running compaction, because it frees more space. Also wait until no entry is partly applied, because
      // the value store commits everything written so far.
      store.compactor.whenDone({ compacted: () => betweenEntries.run(start) });
    },
    hash: (done) => void taskQueue.start(hash(done)),
  };
}
