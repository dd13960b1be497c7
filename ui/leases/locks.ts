/**
 * The holders and waiters of locks, elections and queues. Also the instances of services.
 */
import { permitValue } from '../../src/base/keys/lock-keys';
import { rangeEndOfPrefix } from '../../src/base/keys/range-ends';
import { holdersIn, type LeaseHolder, parseInstance, type ServiceInstance } from '../../src/diagnosis/holders';
import { type LeasedPair, type LockState, lockKeyOf, lockKeyOfPair, lockStatesOf } from '../../src/diagnosis/locks';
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
  readonly key: Uint8Array;
  /** Set if it is not certain that it holds the lock. */
  readonly isUnknown?: boolean;
}

export interface WaitList {
  readonly name: string;
  /** A plain lock has at most one holder. A queue has one for each item that is being worked on. */
  readonly holders: readonly Contender[];
  /** The first few waiters. */
  readonly waiting: readonly Contender[];
  /** The number of contenders that are not listed. */
  readonly more: number;
  /** An older key, not of this lock, that the first contender waits or may wait for. */
  readonly behind?: string | undefined;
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
  readonly clients: ReadonlyMap<string, LeaseHolder>;
  readonly isAll: boolean;
  /** When the read began. */
  readonly readMs: number;
}

const instancesMax = 20;
const leasesMax = 200;

export async function readCoordination(): Promise<Coordination> {
  const readMs = performance.now();
  const { locks, queues, services, isAll } = await fetchJson<Locks>(`quorate/locks?limit=${listsMax}`);
  const lockLists = await inParallel(locks, readLock);
  const queueLists = await inParallel(queues, async (name): Promise<WaitList> => {
    const workers = await oldestIn(`${name}/worker/`, 0, contendersMax);
    const holders = workers.pairs.filter(({ lease }) => lease !== 0n).map((pair) => contenderOf({ pair }));
    const { count = '0' } = await rangeOf(`${name}/ready/`, { count_only: true });
    return { name, holders, waiting: [], more: workers.count - workers.pairs.length, items: Number(count) };
  });
  const lists = [...lockLists, ...queueLists].filter(({ holders, waiting }) => holders.length + waiting.length > 0);
  const isAnyUnread = lockLists.some((list) => list.more > 0 && !lists.includes(list));
  const [shownServices, clients] = [await inParallel(services, readService), await clientsOf(lists)];
  return { lists, services: shownServices, clients, isAll: isAll && !isAnyUnread, readMs };
}

async function clientsOf(lists: readonly WaitList[]): Promise<ReadonlyMap<string, LeaseHolder>> {
  const contenders = [...lists.flatMap(({ holders }) => holders), ...lists.flatMap(({ waiting }) => waiting)];
  const ids = [...new Set(contenders.map(({ lease }) => lease))].slice(0, leasesMax);
  if (ids.length === 0 || !isRoot.value) return new Map();
  return holdersIn((await fetchJson<MemberReports<LeaseClient>>(`quorate/lease-clients?ids=${ids.join()}`)).members);
}

async function readService(name: string): Promise<Service> {
  const { kvs = [], count = '0' } = await rangeOf(`${name}/`, { limit: instancesMax });
  const textIn = (encoded = '') => textOf(fromBase64(encoded)) ?? '';
  const instances = kvs.flatMap(({ key, value }) => parseInstance(textIn(key), textIn(value)) ?? []);
  return { name, instances, more: Number(count) - kvs.length };
}

/** The keys of nested names lie among a lock's own, so it may take several pages to find those. */
const pageSizes = [16, 256, ...Array<number>(10).fill(2048)];

async function readLock(name: string): Promise<WaitList> {
  const pairs = new Map<string, LeasedPair>();
  let [standings, unread, from]: [LockState<LeasedPair>[], number, number] = [[], 0, 0];
  let unrecognized = 0;
  for (const limit of pageSizes) {
    // Any data may lie under the name, so after the first page only the lock's own values are fetched.
    const isFirst = from === 0;
    const page = await oldestIn(`${name}/`, from, limit, !isFirst);
    const fresh = page.pairs.filter(({ key }) => !pairs.has(toBase64(key)));
    const own = isFirst ? [] : fresh.filter((pair) => mayBeOf(name, pair));
    const whole = await inParallel(own.slice(0, contendersMax), withValue);
    // A semaphore's keys are recognized only by their values.
    unrecognized += own.slice(contendersMax).filter((pair) => lockKeyOfPair(pair) === undefined).length;
    for (const pair of [...fresh, ...whole]) pairs.set(toBase64(pair.key), pair);
    standings = lockStatesOf(bytesOf(name), [...pairs.values()]);
    unread = page.pairs.length < limit ? 0 : Math.max(0, page.count - pairs.size);
    from = page.pairs.at(-1)?.createRevision ?? 0;
    if (unread === 0 || standings.length >= contendersMax) break;
  }
  const shown = standings.slice(0, contendersMax);
  const behind = shown[0]?.behind;
  return {
    name,
    holders: shown.filter(({ state }) => state !== 'waits').map(contenderOf),
    waiting: shown.filter(({ state }) => state === 'waits').map(contenderOf),
    more: standings.length - shown.length + unread + unrecognized,
    behind: behind && shownKey(behind),
  };
}

function mayBeOf(name: string, { key, lease }: LeasedPair): boolean {
  const nameIf = (value: string) => textOf(lockKeyOf(key, lease, () => bytesOf(value))?.name ?? key);
  return nameIf('') === name || nameIf(permitValue.holds) === name;
}

async function withValue(pair: LeasedPair): Promise<LeasedPair> {
  const { kvs } = await fetchJson<{ kvs?: { value?: string }[] }>('v3/kv/range', { key: toBase64(pair.key) });
  return { ...pair, value: fromBase64(kvs?.[0]?.value ?? '') };
}

/**
 * Returns `holder` while it has the lock, and otherwise the client that has it now. Returns undefined if there is none,
 * or if there are several, as for a semaphore.
 */
export async function presentHolder(name: string, holder: Contender): Promise<Contender | undefined> {
  if (await isStillThere(holder)) return holder;
  const [next, another] = (await readLock(name)).holders;
  return another === undefined && next?.isUnknown === false && next.lease !== holder.lease ? next : undefined;
}

/** False once the contender has left, even if it has come back with the same key and now waits. */
async function isStillThere({ key, since }: Contender): Promise<boolean> {
  const request = { key: toBase64(key), keys_only: true };
  const { kvs } = await fetchJson<{ kvs?: { create_revision: string }[] }>('v3/kv/range', request);
  return Number(kvs?.[0]?.create_revision) === since;
}

function contenderOf({ pair, kind = 'lock', state }: Partial<LockState<LeasedPair>> & { pair: LeasedPair }): Contender {
  const lease = hexOf(String(pair.lease));
  // Never show a Kubernetes object as a name, because it may be a Secret.
  const name = encodingOf(pair.value) === undefined ? shownKey(pair.value) : '';
  const who = kind === 'lock' ? name.slice(0, lettersMax) || lease : `${lease} (${kind})`;
  return { lease, who, since: pair.createRevision, key: pair.key, isUnknown: state === 'unknown' };
}

async function oldestIn(folder: string, fromRevision: number, limit: number, keysOnly = false) {
  const order = { sort_target: 'CREATE', sort_order: 'ASCEND', keys_only: keysOnly };
  const { kvs = [], count = '0' } = await rangeOf(folder, { ...order, min_create_revision: fromRevision, limit });
  const pairs = kvs.map(({ key, value = '', lease = '0', create_revision }) => ({
    key: fromBase64(key),
    value: fromBase64(value),
    lease: BigInt(lease),
    createRevision: Number(create_revision),
  }));
  return { pairs, count: Number(count) };
}

function rangeOf(folder: string, how: object) {
  type Answer = { kvs?: { key: string; value?: string; lease?: string; create_revision: string }[]; count?: string };
  const key = bytesOf(folder);
  return fetchJson<Answer>('v3/kv/range', { key: toBase64(key), range_end: toBase64(rangeEndOfPrefix(key)), ...how });
}
