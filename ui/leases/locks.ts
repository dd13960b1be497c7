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
  /** The value of its key, or else its lease. */
  readonly who: string;
  /** The revision at which it came. */
  readonly since: number;
}

export interface WaitList {
  readonly name: string;
  /** A lock has one holder. A queue has one for each item that is being worked on. */
  readonly holders: readonly Contender[];
  /** The first of those who wait for a lock. */
  readonly waiting: readonly Contender[];
  /** How many keys are not among these. */
  readonly more: number;
  /** Of a queue: the items that no worker has taken. */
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
    // A lock whose name is below this one stands in its line, too.
    const inner = shownKey(fromBase64(key)).slice(0, -hexOf(lease).length);
    const isInner = !folder.endsWith('/worker/') && inner !== folder && inner.endsWith('/');
    // An object of Kubernetes is nobody's name, and may be a Secret.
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
