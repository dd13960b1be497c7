/**
 * Recognizes the keys in which recipes store work, by their shape. Each recipe describes its own layout.
 *
 * Names and keys are strings with one character for each byte.
 */
import { noBytes } from '../../../base/bytes.js';
import { visibleText } from '../../../base/text/visible-text.js';
import type { Caller } from '../../../client/caller.js';
import { EtcdError } from '../../../client/errors.js';
import { spanOf } from '../../../client/kv/keys.js';
import { pagesOf } from '../../../client/kv/pages.js';
import { bytesOfChars } from '../../../diagnosis/indexes.js';
import { keyChars } from '../../../diagnosis/locks.js';
import type { KeyValue } from '../../../gen/api.js';
import { idOf } from '../../../recipes/queue/item-id.js';
import { itemPattern } from '../../../recipes/queue/layout.js';
import { joinByKey } from '../../join-by-key.js';
import { withNote } from '../failure.js';

export interface WorkKey {
  readonly recipe: 'queue' | 'tasks' | 'goQueue' | 'schedule' | 'topic';
  readonly name: string;
  /**
   * A `claim` exists while a worker runs a job. A `record` holds a job's attempts or its ID. A `position` holds the time
   * or the revision up to which work is done.
   */
  readonly role: 'job' | 'failedJob' | 'claim' | 'record' | 'position';
  /** Set if workers claim the job. It is the same for all keys of a job. */
  readonly claimKey?: string;
  /** The ID of a queue's job, which a later job may have too. */
  readonly id?: string | undefined;
}

const queueKey = new RegExp(String.raw`^(.*)/(ready|taken|later/\d{15}|failed|worker|attempts)/(${itemPattern})$`, 's');
const queueRoles: Record<string, WorkKey['role']> = { failed: 'failedJob', worker: 'claim', attempts: 'record' };

export function workOf(pair: Pick<KeyValue, 'key' | 'value'> | undefined): WorkKey | undefined {
  if (pair === undefined) return undefined;
  const key = keyChars(pair.key);
  const hasValue = (pattern: RegExp) => pattern.test(keyChars(pair.value.subarray(0, 32)));

  // The record of an ID holds the key of its job.
  const idsOf = /^(.*)\/ids\/~[^/]+$/s.exec(key)?.[1];
  const job = queueKey.exec(idsOf === undefined ? key : `${idsOf}/${keyChars(pair.value.subarray(0, 1024))}`);
  if (job !== null) {
    const [, name = '', section = '', item = ''] = job;
    const role = idsOf === undefined ? (queueRoles[section] ?? 'job') : 'record';
    return { recipe: 'queue', name, role, claimKey: `${name}/worker/${item}`, id: idOf(item) };
  }
  const task =
    /^(.*)\/board\/(tasks|claims)\/(.+)$/s.exec(key) ?? (hasValue(/^$/) ? /^(.*)\/(tries)\/(.+)$/s.exec(key) : null);
  if (task !== null) {
    const [, name = '', section, id] = task;
    const role = section === 'tasks' ? 'job' : section === 'claims' ? 'claim' : 'record';
    return { recipe: 'tasks', name, role, claimKey: `${name}/board/claims/${id}` };
  }
  const goQueue = /^(.*)\/(?:\d{19}(?:-[\da-f-]{36})?|\d{5}\/\d{16})$/s.exec(key)?.[1];
  if (goQueue !== undefined) return { recipe: 'goQueue', name: goQueue, role: 'job' };
  const schedule = /^(.*)\/last$/s.exec(key)?.[1];
  if (schedule !== undefined && hasValue(/^[\d-]{10}T[\d:.]{12}Z$/))
    return { recipe: 'schedule', name: schedule, role: 'position' };
  const topic = /^(.*)\/readers\/./s.exec(key)?.[1];
  return topic !== undefined && hasValue(/^\d+$/) ? { recipe: 'topic', name: topic, role: 'position' } : undefined;
}

/**
 * By claim key and by ID, the jobs that an undo leaves to their workers. An earlier job with such an ID must not return.
 *
 * A job has `moved` if it exists at both revisions, under different keys. Moving it back would take two writes, and a
 * worker that claimed it before or between them would leave it doubled.
 */
export type BusyJobs = (work: WorkKey) => 'running' | 'moved' | undefined;

/** Reads the whole queue or pool, because the prefix of an undo may cover only some keys of a job. */
export async function busyJobsOf(
  cluster: Pick<Caller, 'call'>,
  { recipe, name }: WorkKey,
  revisions: { readonly revision: number; readonly planRevision: number },
): Promise<BusyJobs> {
  const prefix = bytesOfChars(recipe === 'queue' ? `${name}/` : `${name}/board/claims/`);
  async function* keysAt(revision: number): AsyncGenerator<KeyValue> {
    const request = { ...spanOf({ prefix }, noBytes), revision, keysOnly: true };
    try {
      for await (const { kvs } of pagesOf(cluster, request, {})) yield* kvs;
    } catch (cause) {
      if (!(cause instanceof EtcdError && cause.is('permissionDenied'))) throw cause;
      throw withNote(cause, `undo reads ${visibleText(prefix)} to see which jobs are running.`);
    }
  }
  const busy = new Map<string, 'running' | 'moved'>();
  const busyIds = new Map<string | undefined, 'running' | 'moved'>();
  const changed = new Set<string>();
  for await (const [old, now] of joinByKey(keysAt(revisions.revision), keysAt(revisions.planRevision))) {
    const { role, claimKey, id } = workOf(now ?? old) ?? {};
    if (claimKey === undefined || role === 'record') continue;
    if (role === 'claim') {
      if (now !== undefined) busy.set(claimKey, 'running');
    } else if (old === undefined || now === undefined) {
      // A job has one such key at each revision. The claims of a queue sort last, so `running` prevails.
      if (changed.delete(claimKey)) busy.set(claimKey, 'moved');
      else changed.add(claimKey);
    }
    const state = busy.get(claimKey);
    if (id !== undefined && state !== undefined) busyIds.set(id, state);
  }
  return ({ claimKey = '', id }) => busy.get(claimKey) ?? busyIds.get(id);
}
