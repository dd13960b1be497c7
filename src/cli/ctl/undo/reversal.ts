/**
 * Decides how a prefix returns to an earlier revision. It reaches the cluster only through the caller that it is given.
 *
 * A plan compares two fixed revisions, so it is the same each time that it is read, and need not be kept in memory.
 *
 * Invariants, whatever other clients write meanwhile and wherever a run is cut off:
 * - A key is written only to give it the state that it had at `revision`, and only while it is as the plan saw it.
 * - A key that has a lease at either revision is not written, and neither is a key of an index.
 * - No key of a job or task is written while a worker has claimed it.
 * - Until others write, the prefix never takes more keys or bytes than at the start or at the end.
 * - With `authorship`, a key is written only if all its writes since `revision` are known to be the user's.
 */
import { type Bytes, equalBytes, noBytes } from '../../../base/bytes.js';
import type { Caller } from '../../../client/caller.js';
import { spanOf } from '../../../client/kv/keys.js';
import { pagesOf } from '../../../client/kv/pages.js';
import { bytesOfChars } from '../../../diagnosis/indexes.js';
import { keyChars } from '../../../diagnosis/locks.js';
import { type Event, EventEventType, type KeyValue, type ResponseHeader } from '../../../gen/api.js';
import { joinByKey } from '../../join-by-key.js';
import { BatchWriter, type Write, type WriteOutcome } from '../batch-writer.js';
import { lazyIndexKeys, type Protection, protectionOf } from '../bulk/protection.js';
import { type Authorship, author } from './authorship.js';
import { type BusyJobs, busyJobsOf, type WorkKey, workOf } from './stored-work.js';

type Cluster = Pick<Caller, 'call'>;

export interface Reversal {
  readonly prefix: Bytes;
  /** The revision to return to. */
  readonly revision: number;
  /** The revision that was current when the plan was made. */
  readonly planRevision: number;
  /** Yields the changes to the prefix after `planRevision`, up to a revision that has one. */
  eventsUntil(revision: number): AsyncIterable<readonly Event[]>;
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
  /** The key belongs to a job that a worker has claimed, or that has moved within its queue. */
  | 'running'
  | 'moved'
  /** The user has written the key, and so has somebody else. */
  | 'shared'
  /** Nobody knows who made one of the key's writes. */
  | 'unknownAuthor';

export interface Step {
  readonly action: Action;
  readonly key: Bytes;
  readonly old: KeyValue | undefined;
  readonly now: KeyValue | undefined;
  readonly work: WorkKey | undefined;
}

/** Yields a step for each key that differs between the two revisions, in key order. It only reads. */
export async function* stepsOf(cluster: Cluster, job: Reversal): AsyncGenerator<Step> {
  async function* pairsAt(revision: number): AsyncGenerator<KeyValue> {
    for await (const { kvs } of pagesOf(cluster, { ...spanOf({ prefix: job.prefix }, noBytes), revision }, {}))
      yield* kvs;
  }
  let latest: { readonly of: WorkKey; readonly jobs: BusyJobs } | undefined;
  async function busyActionOf(work: WorkKey | undefined): Promise<Action | undefined> {
    if (work?.claimKey === undefined) return undefined;
    if (latest?.of.name !== work.name || latest.of.recipe !== work.recipe)
      latest = { of: work, jobs: await busyJobsOf(cluster, work, job) };
    return latest.jobs(work);
  }
  const indexKeysFor = lazyIndexKeys(() => [pairsAt(job.revision), pairsAt(job.planRevision)]);
  for await (const [old, now] of joinByKey(pairsAt(job.revision), pairsAt(job.planRevision))) {
    if (old && now && old.lease === now.lease && equalBytes(old.value, now.value)) continue;
    const key = (old ?? now)?.key ?? noBytes;
    const indexKeys = await indexKeysFor(old, now);
    const protection = protectionOf(now, indexKeys) ?? protectionOf(old, indexKeys);
    const action = actionOf({ old, now }, protection, (await job.authorship?.of(key)) ?? author.user);
    if (action === undefined) continue;
    const work = isWrite(action) ? (workOf(now) ?? workOf(old)) : undefined;
    yield { action: (await busyActionOf(work)) ?? action, key, old, now, work };
  }
}

/** Returns undefined for a key that only others have written. */
function actionOf(
  { old, now }: Pick<Step, 'old' | 'now'>,
  protection: Protection | undefined,
  authors: number,
): Action | undefined {
  if (authors === author.other) return undefined;
  if (protection !== undefined) return protection === 'index' ? 'index' : 'leased';
  if (authors & author.other) return 'shared';
  if (authors & author.unknown) return 'unknownAuthor';
  return old === undefined ? 'delete' : now === undefined ? 'recreate' : 'revert';
}

const isWrite = (action: Action): boolean => action === 'revert' || action === 'recreate' || action === 'delete';

/** Returns undefined if the step leaves its key alone. */
export function writeOf({ action, key, old, now, work }: Step): Write | undefined {
  if (!isWrite(action)) return undefined;
  return { key, modRevision: now?.modRevision ?? 0, put: old && { value: old.value }, ...unlessClaimed(work) };
}

const unlessClaimed = (work: WorkKey | undefined): Pick<Write, 'unless' | 'isStrict'> => ({
  unless: work?.claimKey === undefined ? undefined : bytesOfChars(work.claimKey),
  isStrict: true,
});

/** Yields the plan's writes. Those that need more space come last, so that a quota cannot stop a result that fits it. */
export async function* plannedWrites(cluster: Cluster, job: Reversal): AsyncGenerator<Write> {
  for (const isGrowing of [false, true]) {
    let hasOthers = false;
    for await (const step of stepsOf(cluster, job)) {
      const write = writeOf(step);
      if (write === undefined) continue;
      if (grows(step) === isGrowing) yield write;
      else hasOthers = true;
    }
    if (!hasOthers) return;
  }
}

const grows = ({ old, now }: Step): boolean => (old?.value.length ?? -1) > (now?.value.length ?? -1);

/** `takenBack` follows `written` for a key that was recreated, and has been deleted again. */
export type Outcome = WriteOutcome | 'takenBack';

/** Carries out the plan, and reports the outcome of each write, with the revision of one that took place. */
export async function reverse(
  cluster: Cluster,
  job: Reversal,
  onResult: (write: Write, outcome: Outcome, revision: number) => void,
): Promise<void> {
  let [revision, lastRecreation] = [0, 0];
  const ownRevisions = new Set<number>();
  const tracked: Cluster = {
    async call(method, request, options) {
      const response = await cluster.call(method, request, options);
      revision = (response as { header?: ResponseHeader }).header?.revision ?? 0;
      return response;
    },
  };
  const writer = new BatchWriter(tracked, (write, outcome) => {
    if (outcome === 'written') ownRevisions.add(revision);
    if (outcome === 'written' && write.modRevision === 0) lastRecreation = revision;
    onResult(write, outcome, revision);
  });
  for await (const write of plannedWrites(cluster, job)) await writer.add(write);
  await writer.flush();
  if (lastRecreation === 0) return;

  // After a conflict, somebody has written the key again or claimed its job, and it is theirs.
  const deleter = new BatchWriter(tracked, (write, outcome) => {
    if (outcome === 'written') onResult(write, 'takenBack', revision);
  });
  for await (const pair of recreatedOverDeletions(job.eventsUntil(lastRecreation), ownRevisions))
    await deleter.add({ key: pair.key, modRevision: pair.modRevision, put: undefined, ...unlessClaimed(workOf(pair)) });
  await deleter.flush();
}

/** To a comparison, a key that others have created and deleted since the plan looks untouched. The history shows it. */
async function* recreatedOverDeletions(
  history: AsyncIterable<readonly Event[]>,
  ownRevisions: ReadonlySet<number>,
): AsyncGenerator<KeyValue> {
  const deleted = new Set<string>();
  for await (const events of history)
    for (const { type, kv } of events) {
      if (kv === undefined) continue;
      const isOwn = ownRevisions.has(kv.modRevision);
      if (type === EventEventType.DELETE) {
        if (!isOwn) deleted.add(keyChars(kv.key));
      } else if (deleted.delete(keyChars(kv.key)) && isOwn) yield kv;
    }
}
