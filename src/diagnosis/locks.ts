/**
 * Decides who holds and who waits for a lock, for `quoratectl` and the dashboard. Locks are recognized by their keys:
 *
 *     NAME/LEASE_IN_HEX                  a lock or an election, of any client
 *     NAME/read/ID, NAME/write/ID        a read-write lock; the ID is a UUID, or in Go a time in nanoseconds
 *     NAME/UUID                          a semaphore, if the value is a permit
 *
 * Go's locks wait for every older key under `NAME/`, while ours wait only for keys of the same lock. A mutex key does
 * not show which client created it, so its state is unknown where the two rules disagree.
 */
import { type Bytes, text } from '../base/bytes.js';
import {
  blockersOfLock,
  blockersOfReader,
  blockersOfWriter,
  type KeyFilter,
  parsePermit,
} from '../base/keys/lock-keys.js';

export interface LeasedPair {
  readonly key: Bytes;
  readonly value: Bytes;
  /** 0 if the key has none. */
  readonly lease: bigint;
  readonly createRevision: number;
}

export type LockKind = 'lock' | 'read' | 'write' | 'permit';

export interface LockKey {
  readonly name: Bytes;
  readonly kind: LockKind;
  /** The key was made by Go's `recipe.RWMutex`. */
  readonly isOfGo?: boolean;
}

export interface LockState<Pair> {
  readonly pair: Pair;
  readonly kind: LockKind;
  readonly state: 'holds' | 'waits' | 'unknown';
  /** An older key outside this lock that this key waits for, or may wait for. */
  readonly behind?: Bytes;
}

/** Decodes a key as Latin-1, so that keys that are not valid UTF-8 stay distinct. */
export const keyChars = (key: Bytes): string => key.reduce((chars, byte) => chars + String.fromCharCode(byte), '');

const uuid = /^[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}$/;
const lastPartBytesMax = 36;
const slash = 0x2f;

/** Parses the key of a lock holder or waiter. Calls `readValue` only if the key alone is ambiguous. */
export function lockKeyOf(key: Bytes, lease: bigint, readValue: () => Bytes): LockKey | undefined {
  const end = key.lastIndexOf(slash);
  if (lease === 0n || end < 0 || key.length - end - 1 > lastPartBytesMax) return undefined;
  const [folder, id] = [key.subarray(0, end), keyChars(key.subarray(end + 1))];
  // Go prints a negative ID with its sign.
  const hexIds = [BigInt.asIntN(64, lease).toString(16), BigInt.asUintN(64, lease).toString(16)];
  if (hexIds.includes(id)) return { name: folder, kind: 'lock' };
  const isOfGo = /^\d{19}$/.test(id);
  if (!isOfGo && !uuid.test(id)) return undefined;
  if (!isOfGo && permitOf(readValue()) !== undefined) return { name: folder, kind: 'permit' };
  const kind = (['read', 'write'] as const).find((each) => keyChars(folder.subarray(-6)).endsWith(`/${each}`));
  return kind && { name: folder.subarray(0, -kind.length - 1), kind, isOfGo };
}

const permitOf = (value: Bytes) => (value.length > 32 ? undefined : parsePermit(text(value)));

export const lockKeyOfPair = ({ key, lease, value }: LeasedPair): LockKey | undefined =>
  lockKeyOf(key, lease, () => value);

/**
 * Returns the holders and waiters of one lock, oldest first. `pairs` are keys that begin with `NAME/`, in any order. They
 * must include the oldest such key, and the lock's own keys up to the last one of interest.
 */
export function lockStatesOf<Pair extends LeasedPair>(name: Bytes, pairs: readonly Pair[]): LockState<Pair>[] {
  const chars = keyChars(name);
  const all = pairs
    .map((pair) => ({ pair, key: keyChars(pair.key), lock: lockKeyOfPair(pair) }))
    .map((each) => ({ ...each, lock: each.lock && keyChars(each.lock.name) === chars ? each.lock : undefined }))
    .sort((a, b) => a.pair.createRevision - b.pair.createRevision);
  const oldest = (test: KeyFilter, needsLease: boolean) =>
    all.find(({ key, pair }) => test(key) && (pair.lease !== 0n || !needsLease));
  const blockers = {
    lock: oldest(blockersOfLock(chars), true),
    read: oldest(blockersOfReader(chars), true),
    write: oldest(blockersOfWriter(chars), true),
  };
  const goBlockers = { lock: all[0], write: all[0], read: oldest((key) => key.startsWith(`${chars}/write`), false) };
  const permits = permitStates(all.filter(({ key }) => blockersOfLock(chars)(key)).map(({ pair }) => pair));
  return all.flatMap(({ pair, lock }): LockState<Pair>[] => {
    if (lock === undefined) return [];
    const { kind, isOfGo } = lock;
    if (kind === 'permit') return [{ pair, kind, state: permits.get(pair) ?? 'unknown' }];
    const [certain, possible] = [(isOfGo ? goBlockers : blockers)[kind], kind === 'lock' ? goBlockers.lock : undefined];
    const blocker = [certain, possible].find((each) => each && each.pair.createRevision < pair.createRevision);
    if (blocker === undefined) return [{ pair, kind, state: 'holds' }];
    const state = blocker === certain ? 'waits' : 'unknown';
    return [{ pair, kind, state, ...(blocker.lock === undefined && { behind: blocker.pair.key }) }];
  });
}

/** The first `size` keys of a semaphore hold its permits. */
function permitStates(queue: readonly LeasedPair[]): ReadonlyMap<LeasedPair, LockState<never>['state']> {
  const permits = queue.map(({ value }) => permitOf(value));
  const anySize = permits.find((permit) => permit?.size !== undefined)?.size;
  const lastHolder = Math.max(
    0,
    permits.findLastIndex((permit) => permit?.holds),
  );
  return new Map(
    queue.map((pair, ahead) => {
      const size = permits[ahead]?.size ?? anySize;
      return [pair, ahead <= lastHolder ? 'holds' : size === undefined ? 'unknown' : ahead < size ? 'holds' : 'waits'];
    }),
  );
}
