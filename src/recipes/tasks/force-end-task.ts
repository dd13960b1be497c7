/** Ends a task, regardless of which worker has claimed it. */
import { type Namespace, retry } from '../../client/index.js';
import { markTimeoutAmbiguous } from '../error-context.js';
import { endTaskOps, taskRefs } from './task-keys.js';

export interface TaskEnd {
  readonly id: string;
  /** Ends only the task that was submitted in this revision. Default: any with this id. */
  readonly createRevision?: number;
  readonly outcome: string;
  /** The lease for the result key. */
  readonly lease: bigint;
}

/** Stores the outcome and deletes the task's other keys. A task that has already ended keeps its result. */
export async function forceEndTask(keys: Namespace, end: TaskEnd, signal: AbortSignal | undefined): Promise<void> {
  const { id, createRevision, outcome, lease } = end;
  const { task, claim } = taskRefs(keys, id);
  const read = keys.txn().then(task.get(), claim.get());
  for (;;) {
    const [pair, claimed] = (await retry(() => read.commit({ signal }), signal)).results;
    if (pair === undefined || pair.createRevision !== (createRevision ?? pair.createRevision)) return;
    // Guard against a worker claiming or releasing the task concurrently.
    const isSame = [
      task.createRevision.equals(pair.createRevision),
      claim.createRevision.equals(claimed?.createRevision ?? 0),
    ];
    const changes = endTaskOps(keys, { id, worker: claimed?.text() }, outcome, lease);
    const txn = keys
      .txn()
      .if(...isSame)
      .then(...changes);
    if ((await markTimeoutAmbiguous(retry(() => txn.commit({ signal }), signal))).succeeded) return;
  }
}
