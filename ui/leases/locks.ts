/**
 * The holders and waiters of locks, elections and queues. The oldest key holds a lock, and the others wait in order.
 */
import { rangeEndOfPrefix } from '../../src/base/range-ends';
import type { Locks } from '../../src/http/ui-api/views';
import { encodingOf } from '../../src/kubernetes/encoding';
import { fetchJson } from '../api/api';
import { bytesOf, fromBase64, shownKey, toBase64 } from '../api/bytes';
import { hexOf } from '../api/ids';
import { inParallel } from './in-parallel';

export interface Contender {
  readonly lease: string;
  /** The contender's name: its key's value, or else its lease ID. */
  readonly who: string;
  /** The revision at which its key was created. */
  readonly since: number;
}

export interface WaitList {
  readonly name: string;
  /** A lock has one holder. A queue has one for each item that is being worked on. */
  readonly holders: readonly Contender[];
  /** The first few waiters. */
  readonly waiting: readonly Contender[];
  /** The number of contenders that are not listed. */
  readonly more: number;
  /** For a queue, the number of unclaimed items. */
  readonly items?: number;
}

const listsMax = 50;
const contendersMax = 7;
const lettersMax = 60;

export async function readWaitLists(): Promise<{ readonly lists: readonly WaitList[]; readonly isAll: boolean }> {
  const { locks, queues, isAll } = await fetchJson<Locks>(`quorate/locks?limit=${listsMax}`);
  const lockLists = await inParallel(locks, async (name): Promise<WaitList> => {
    const { contenders, more } = await contendersIn(`${name}/`);
    return { name, holders: contenders.slice(0, 1), waiting: contenders.slice(1), more };
  });
  const queueLists = await inParallel(queues, async (name): Promise<WaitList> => {
    const { contenders, more } = await contendersIn(`${name}/worker/`);
    const { count = '0' } = await rangeOf(`${name}/ready/`, { count_only: true });
    return { name, holders: contenders, waiting: [], more, items: Number(count) };
  });
  const lists = [...lockLists, ...queueLists];
  return { lists: lists.filter(({ holders }) => holders.length > 0), isAll };
}

async function contendersIn(folder: string) {
  const { kvs = [], count = '0' } = await rangeOf(folder, {
    sort_target: 'CREATE',
    sort_order: 'ASCEND',
    limit: contendersMax,
  });
  const contenders = kvs.flatMap(({ key, lease, value = '', create_revision: since }): Contender[] => {
    if (lease === undefined) return [];
    // The keys of a lock nested under this name also count as contenders for this lock.
    const inner = shownKey(fromBase64(key)).slice(0, -hexOf(lease).length);
    const isInner = !folder.endsWith('/worker/') && inner !== folder && inner.endsWith('/');
    // Never show a Kubernetes object as a name, because it may be a Secret.
    const name = encodingOf(fromBase64(value)) === undefined ? shownKey(fromBase64(value)) : '';
    const who = name.slice(0, lettersMax) || hexOf(lease);
    return [{ lease: hexOf(lease), who: isInner ? `${who} (${inner})` : who, since: Number(since) }];
  });
  return { contenders, more: Number(count) - kvs.length };
}

function rangeOf(folder: string, how: object) {
  type Answer = { kvs?: { key: string; value?: string; lease?: string; create_revision: string }[]; count?: string };
  const key = bytesOf(folder);
  return fetchJson<Answer>('v3/kv/range', { key: toBase64(key), range_end: toBase64(rangeEndOfPrefix(key)), ...how });
}
