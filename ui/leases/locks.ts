/** Who holds, and who waits. Of the keys of a lock or an election, the oldest holds it, and the others wait in their order. */
import { rangeEndOfPrefix } from '../../src/base/range-ends';
import type { Locks } from '../../src/http/ui-api/views';
import { encodingOf } from '../../src/kubernetes/encoding';
import { ask } from '../api/api';
import { bytesOf, fromBase64, shownKey, toBase64 } from '../api/bytes';
import { hexOf } from '../api/ids';
import { inParallel } from './in-parallel';

export interface Place {
  readonly lease: string;
  /** The value of its key, or else its lease. */
  readonly who: string;
  /** The revision at which it came. */
  readonly since: number;
}

export interface Line {
  readonly name: string;
  /** A lock has one holder. A queue has one for each item that is being worked on. */
  readonly holders: readonly Place[];
  /** The first of those who wait for a lock. */
  readonly waiting: readonly Place[];
  /** How many keys are not among these. */
  readonly more: number;
  /** Of a queue: the items that no worker has taken. */
  readonly items?: number;
}

const linesMax = 50;
const placesMax = 7;
const lettersMax = 60;

export async function readLines(): Promise<{ readonly lines: readonly Line[]; readonly isAll: boolean }> {
  const { locks, queues, isAll } = await ask<Locks>(`quorate/locks?limit=${linesMax}`);
  const held = await inParallel(locks, async (name): Promise<Line> => {
    const { places, more } = await placesIn(`${name}/`);
    return { name, holders: places.slice(0, 1), waiting: places.slice(1), more };
  });
  const worked = await inParallel(queues, async (name): Promise<Line> => {
    const { places, more } = await placesIn(`${name}/worker/`);
    const { count = '0' } = await rangeOf(`${name}/ready/`, { count_only: true });
    return { name, holders: places, waiting: [], more, items: Number(count) };
  });
  const lines = [...held, ...worked];
  return { lines: lines.filter(({ holders }) => holders.length > 0), isAll };
}

async function placesIn(folder: string) {
  const { kvs = [], count = '0' } = await rangeOf(folder, {
    sort_target: 'CREATE',
    sort_order: 'ASCEND',
    limit: placesMax,
  });
  const places = kvs.flatMap(({ key, lease, value = '', create_revision: since }): Place[] => {
    if (lease === undefined) return [];
    // A lock whose name is below this one stands in its line, too.
    const inner = shownKey(fromBase64(key)).slice(0, -hexOf(lease).length);
    const isInner = !folder.endsWith('/worker/') && inner !== folder && inner.endsWith('/');
    // An object of Kubernetes is nobody's name, and may be a Secret.
    const name = encodingOf(fromBase64(value)) === undefined ? shownKey(fromBase64(value)) : '';
    const who = name.slice(0, lettersMax) || hexOf(lease);
    return [{ lease: hexOf(lease), who: isInner ? `${who} (${inner})` : who, since: Number(since) }];
  });
  return { places, more: Number(count) - kvs.length };
}

function rangeOf(folder: string, how: object) {
  type Answer = { kvs?: { key: string; value?: string; lease?: string; create_revision: string }[]; count?: string };
  const key = bytesOf(folder);
  return ask<Answer>('v3/kv/range', { key: toBase64(key), range_end: toBase64(rangeEndOfPrefix(key)), ...how });
}
