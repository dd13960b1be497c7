/**
 * The key layout of a task pool. A worker's keys are attached to its lease, so they disappear with it.
 *
 *     board/tasks/ID        the input of an unfinished task
 *     board/workers/WORKER  how many tasks it takes at a time     (with the lease of the worker)
 *     board/claims/ID       who works on the task                 (with the lease of the worker)
 *     inboxes/WORKER/ID     the same, for the worker to watch     (with the lease of the worker)
 *     tries/ID              put for each attempt, so that its version counts them
 *     reports/ID/progress   the latest report of the worker       (with the lease of the worker)
 *     reports/ID/result     the outcome of the task               (with a lease that expires)
 *     dispatcher/...        an election: who gives tasks to workers
 */
import { noBytes } from '../../base/bytes.js';
import {
  type Codec,
  jsonCodec,
  type KeyRef,
  type Namespace,
  type Operation,
  type StandardSchema,
} from '../../client/index.js';

type Ref = KeyRef<string | Uint8Array, Uint8Array>;

export interface TaskRefs {
  readonly task: Ref;
  readonly claim: Ref;
  readonly tries: Ref;
  readonly progress: Ref;
  readonly result: Ref;
}

export function taskRefs(keys: Namespace, id: string): TaskRefs {
  return {
    task: keys.at(`board/tasks/${id}`),
    claim: keys.at(`board/claims/${id}`),
    tries: keys.at(`tries/${id}`),
    progress: keys.at(`reports/${id}/progress`),
    result: keys.at(`reports/${id}/result`),
  };
}

export const inboxKey = (worker: string, id: string) => `inboxes/${worker}/${id}`;

/**
 * Encodes the inputs of tasks as JSON. Without a schema, a task may have no input, which is stored as an empty value.
 */
export function inputCodec<Written, Read>(schema?: StandardSchema<Written, Read>): Codec<Written, Read> {
  const json = jsonCodec(schema);
  if (schema !== undefined) return json;
  return {
    encode: (input) => (input === undefined ? noBytes : json.encode(input)),
    decode: (bytes) => (bytes.length === 0 ? (undefined as Read) : json.decode(bytes)),
  };
}

/** The JSON value of the key `reports/ID/result`. */
export type Outcome = { readonly value?: unknown } | { readonly error: string };

export const encodeFailure = (error: string) => JSON.stringify({ error } satisfies Outcome);

/** Returns the operations that end a task, leaving only its result. `worker` is undefined if the task is unassigned. */
export function endTaskOps(
  keys: Namespace,
  { id, worker }: { readonly id: string; readonly worker: string | undefined },
  outcome: string,
  lease: bigint,
): readonly Operation<unknown>[] {
  const { task, claim, tries, progress, result } = taskRefs(keys, id);
  const obsolete = worker === undefined ? [task, tries] : [task, tries, claim, progress, keys.at(inboxKey(worker, id))];
  return [result.put(outcome, { lease }), ...obsolete.map((ref) => ref.delete())];
}
