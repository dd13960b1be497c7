/**
 * The holders and waiters of locks, elections and queues. The oldest key holds a lock, and the others wait in order.
 * Also the instances of services.
 */
import { rangeEndOfPrefix } from '../../src/base/range-ends';
import { type Holder, holdersIn, instanceOf, type ServiceInstance } from '../../src/diagnosis/holders';
import type { LeaseClient, Locks, MemberReports } from '../../src/http/ui-api/views';
import { encodingOf } from '../../src/kubernetes/encoding';
import { isRoot } from '../api/access';
import { fetchJson } from '../api/api';
import { bytesOf, fromBase64, shownKey, textOf, toBase64 } from '../api/bytes';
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

export interface Service {
  readonly name: string;
  readonly instances: readonly ServiceInstance[];
  /** The number of keys that are not listed. */
  readonly more: number;
}

export interface Coordination {
  readonly lists: readonly WaitList[];
  readonly services: readonly Service[];
  /** The clients behind the contenders, by lease. Only root can see them. */
  readonly clients: ReadonlyMap<string, Holder>;
  readonly isAll: boolean;
}

const instancesMax = 20;
const leasesMax = 200;

export async function readCoordination(): Promise<Coordination> {
  const { locks, queues, services, isAll } = await fetchJson<Locks>(`quorate/locks?limit=${listsMax}`);
  const lockLists = await inParallel(locks, async (name): Promise<WaitList> => {
    const { contenders, more } = await contendersIn(`${name}/`);
    return { name, holders: contenders.slice(0, 1), waiting: contenders.slice(1), more };
  });
  const queueLists = await inParallel(queues, async (name): Promise<WaitList> => {
    const { contenders, more } = await contendersIn(`${name}/worker/`);
    const { count = '0' } = await rangeOf(`${name}/ready/`, { count_only: true });
    return { name, holders: contenders, waiting: [], more, items: Number(count) };
  });
  const lists = [...lockLists, ...queueLists].filter(({ holders }) => holders.length > 0);
  return { lists, services: await inParallel(services, readService), clients: await clientsOf(lists), isAll };
}

async function clientsOf(lists: readonly WaitList[]): Promise<ReadonlyMap<string, Holder>> {
  const contenders = [...lists.flatMap(({ holders }) => holders), ...lists.flatMap(({ waiting }) => waiting)];
  const ids = [...new Set(contenders.map(({ lease }) => lease))].slice(0, leasesMax);
  if (ids.length === 0 || !isRoot.value) return new Map();
  return holdersIn((await fetchJson<MemberReports<LeaseClient>>(`quorate/lease-clients?ids=${ids.join()}`)).members);
}

async function readService(name: string): Promise<Service> {
  const { kvs = [], count = '0' } = await rangeOf(`${name}/`, { limit: instancesMax });
  const textIn = (encoded = '') => textOf(fromBase64(encoded)) ?? '';
  const instances = kvs.flatMap(({ key, value }) => instanceOf(textIn(key), textIn(value)) ?? []);
  return { name, instances, more: Number(count) - kvs.length };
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
