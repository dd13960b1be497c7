/**
 * Decides how a prefix returns to an earlier revision. It reaches the cluster only through the caller that it is given.
 *
 * A plan compares two fixed revisions, so it is the same each time that it is read, and need not be kept in memory.
 *
 * Invariants, whatever other clients write meanwhile and wherever a run is cut off:
 * - A key is written only to give it the state that it had at `revision`, and only while it is as the plan saw it.
 * - A key that has a lease at either revision is not written, and neither is a key of an index.
 * - With `authorship`, a key is written only if all its writes since `revision` are known to be the user's.
 */
import { type Bytes, equalBytes, noBytes } from '../../../base/bytes.js';
import type { Caller } from '../../../client/caller.js';
import { spanOf } from '../../../client/kv/keys.js';
import { pagesOf } from '../../../client/kv/pages.js';
import type { KeyValue } from '../../../gen/api.js';
import { joinByKey } from '../../join-by-key.js';
import { BatchWriter, type Write, type WriteOutcome } from '../batch-writer.js';
import { protectionOf } from '../bulk/protection.js';
import { type Authorship, author } from './authorship.js';

type Cluster = Pick<Caller, 'call'>;

export interface Reversal {
  readonly prefix: Bytes;
  /** The revision to return to. */
  readonly revision: number;
  /** The revision that was current when the plan was made. */
  readonly planRevision: number;
  /** Set to undo only one user's writes. */
  readonly authorship?: Pick<Authorship, 'of'> | undefined;
}

export type Action =
  | 'revert'
  | 'recreate'
  | 'delete'
  /** The key has a lease, or had one. */
  | 'leased'
  | 'index'
  /** The user has written the key, and so has somebody else. */
  | 'shared'
  /** Nobody knows who made one of the key's writes. */
  | 'unknownAuthor';

export interface Step {
  readonly action: Action;
  readonly key: Bytes;
  readonly old: KeyValue | undefined;
  readonly now: KeyValue | undefined;
}

/** Yields a step for each key that differs between the two revisions, in key order. It only reads. */
export async function* stepsOf(cluster: Cluster, job: Reversal): AsyncGenerator<Step> {
  async function* pairsAt(revision: number): AsyncGenerator<KeyValue> {
    for await (const { kvs } of pagesOf(cluster, { ...spanOf({ prefix: job.prefix }, noBytes), revision }, {}))
      yield* kvs;
  }
  for await (const [old, now] of joinByKey(pairsAt(job.revision), pairsAt(job.planRevision))) {
    if (old && now && old.lease === now.lease && equalBytes(old.value, now.value)) continue;
    const key = (old ?? now)?.key ?? noBytes;
    const action = actionOf(old, now, (await job.authorship?.of(key)) ?? author.user);
    if (action !== undefined) yield { action, key, old, now };
  }
}

/** Returns undefined for a key that only others have written. */
function actionOf(old: KeyValue | undefined, now: KeyValue | undefined, authors: number): Action | undefined {
  if (authors === author.other) return undefined;
  const protection = protectionOf(now) ?? protectionOf(old);
  if (protection !== undefined) return protection === 'index' ? 'index' : 'leased';
  if (authors & author.other) return 'shared';
  if (authors & author.unknown) return 'unknownAuthor';
  return old === undefined ? 'delete' : now === undefined ? 'recreate' : 'revert';
}

/** Returns undefined if the step leaves its key alone. */
export function writeOf({ action, key, old, now }: Step): Write | undefined {
  if (action !== 'revert' && action !== 'recreate' && action !== 'delete') return undefined;
  return { key, modRevision: now?.modRevision ?? 0, put: old && { value: old.value }, isStrict: true };
}

/** Carries out the plan in key order, and reports the outcome of each write. */
export async function reverse(
  cluster: Cluster,
  job: Reversal,
  onResult: (write: Write, outcome: WriteOutcome) => void,
): Promise<void> {
  const writer = new BatchWriter(cluster, onResult);
  for await (const step of stepsOf(cluster, job)) {
    const write = writeOf(step);
    if (write !== undefined) await writer.add(write);
  }
  await writer.flush();
}
