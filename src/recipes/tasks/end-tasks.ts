/** Ends a task, regardless of which worker has claimed it. */
import { type Namespace, retry } from '../../client/index.js';
import { writing } from '../error-context.js';
import { endTask, taskRefs } from './task-keys.js';

export interface Ended {
  readonly id: string;
  /** Ends only the task that was submitted in this revision. Default: any with this id. */
  readonly submitted?: number;
  readonly outcome: string;
  /** The lease for the result key. */
  readonly lease: bigint;
}

/** If the task has ended already, its result stays. */
export async function endTasks(keys: Namespace, ended: Ended, signal: AbortSignal | undefined): Promise<void> {
  const { id, submitted, outcome, lease } = ended;
  const { task, claim } = taskRefs(keys, id);
  const look = keys.txn().then(task.get(), claim.get());
  for (;;) {
    const [pair, claimed] = (await retry(() => look.commit({ signal }), signal)).results;
    if (pair === undefined || pair.createRevision !== (submitted ?? pair.createRevision)) return;
    // Guard against a worker claiming or releasing the task concurrently.
    const isSame = [
      task.createRevision.equals(pair.createRevision),
      claim.createRevision.equals(claimed?.createRevision ?? 0),
    ];
    const changes = endTask(keys, { id, worker: claimed?.text() }, outcome, lease);
    const txn = keys
      .txn()
      .if(...isSame)
      .then(...changes);
    if ((await writing(retry(() => txn.commit({ signal }), signal))).succeeded) return;
  }
}
