/** `quoratectl locks`: who holds each lock, and who waits. */
import { type Bytes, compareBytes, concatBytes, noBytes, text, utf8 } from '../../../base/bytes.js';
import { blockersOfWriter, parsePermit, permitValue } from '../../../base/keys/lock-keys.js';
import { rangeEndOfPrefix } from '../../../base/keys/range-ends.js';
import { visibleText } from '../../../base/text/visible-text.js';
import { EtcdError } from '../../../client/errors.js';
import { holdersIn, type LeaseHolder } from '../../../diagnosis/holders.js';
import { keyChars, type LockState, lockKeyOf, lockKeyOfPair, lockStatesOf } from '../../../diagnosis/locks.js';
import {
  type KeyValue,
  kvService,
  leaseService,
  RangeRequestSortOrder,
  RangeRequestSortTarget,
} from '../../../gen/api.js';
import type { Command } from '../../command-tree.js';
import { briefValue } from '../data/kubernetes.js';
import { jsonField } from '../data/pair-line.js';
import { goErrorText } from '../failure.js';
import { hex16 } from '../fields.js';
import { groups } from '../groups.js';
import { printListing } from '../listing.js';
import { QuorateApi } from '../quorate-api.js';
import { inSession, type Session } from '../session.js';
import { candidatePairs, inBatches, prefixOf } from './leased-pairs.js';

type Contender = LockState<KeyValue> & { readonly name: string };

export const locksCommand: Command = {
  use: 'locks [prefix]',
  short: 'Lists the holders and waiters of locks and elections',
  long: `Lists the holders and waiters of all locks, elections, read-write locks and semaphores, or those whose key begins with the prefix.

The user and the address are those of the client that last renewed the lease. Only Quorate members know them, and tell only root.`,
  group: groups.concurrency,
  isExtension: true,
  flags: [],
  run: inSession(async (session) => {
    const found = await contendersOf(session);
    const holders = await holdersOf(
      session,
      found.map(({ pair }) => hex16(pair.lease)),
    );
    const listed = await inBatches(found, async ({ name, kind, state, pair, behind }) => {
      const { TTL: ttl } = await session.call(leaseService.leaseTimeToLive, { ID: pair.lease });
      const lease = hex16(pair.lease);
      const holder = holders.get(lease);
      const value = kind === 'lock' ? briefValue(pair) || '-' : `(${kind})`;
      return {
        row: [name, state, value, holder?.user || '-', holder?.address || '-', lease, `${Math.max(0, ttl)}s`],
        json: {
          ...{ name, kind, state, ...jsonField('value', pair.value), ...holder },
          ...{ lease, ttl, createRevision: pair.createRevision, behind: behind && visibleText(behind) },
        },
      };
    });
    printListing(session, {
      headers: ['LOCK', 'STATE', 'VALUE', 'USER', 'ADDRESS', 'LEASE', 'TTL'],
      rows: listed.map(({ row }) => row),
      firstNumericColumn: 6,
      json: { locks: listed.map(({ json }) => json) },
    });
    for (const note of new Set(found.flatMap(notesOn))) session.output.err(`${note}\n`);
    if (found.length === 0) session.output.err('No lock is held.\n');
  }),
};

function notesOn({ name, kind, state, behind, pair }: Contender): string[] {
  if (behind === undefined)
    return state === 'unknown' && kind === 'permit' && !parsePermit(text(pair.value))?.size
      ? [`${name}: the size of this semaphore is unknown, because its keys do not record it.`]
      : [];
  const key = visibleText(behind);
  return state === 'waits'
    ? [`${name} waits for the key ${key}.`]
    : [`${name}: etcdctl or a Go client waits for the older key ${key}. A client of Quorate's library holds the lock.`];
}

async function contendersOf(session: Session): Promise<readonly Contender[]> {
  const locks = new Map<string, { readonly name: Bytes; readonly pairs: KeyValue[] }>();
  const anyPermit = utf8(permitValue.holds);
  const mayBeLock = (key: Bytes, lease: bigint) =>
    lockKeyOf(key, lease, () => noBytes) !== undefined ||
    (lockKeyOf(key, lease, () => anyPermit) !== undefined && 'maybe');
  const prefix = prefixOf(session, 'locks');
  for await (const pair of candidatePairs(session, prefix, mayBeLock, (each) => lockKeyOfPair(each) !== undefined)) {
    const name = lockKeyOfPair(pair)?.name;
    if (name === undefined) continue;
    const lock = locks.get(keyChars(name)) ?? { name, pairs: [] };
    locks.set(keyChars(name), lock);
    lock.pairs.push(pair);
  }
  const sorted = [...locks.values()].sort((a, b) => compareBytes(a.name, b.name));
  const states = await inBatches(sorted, async ({ name, pairs }) =>
    (await readLockStates(session, name, pairs)).map((state) => ({ ...state, name: visibleText(name) })),
  );
  return states.flat().filter(({ pair }) => keyChars(pair.key).startsWith(keyChars(prefix)));
}

/** Limits on the extra keys and values that are read, because any data may be stored under a lock's name. */
const [otherKeysMax, otherValuesMax] = [4096, 16];

/** Returns the states of the `found` contenders. One counts as a holder only if every older key was read. */
async function readLockStates(
  session: Session,
  name: Bytes,
  found: readonly KeyValue[],
): Promise<LockState<KeyValue>[]> {
  const key = concatBytes([name, utf8('/')]);
  try {
    const { kvs, more } = await session.call(kvService.range, {
      ...{ key, rangeEnd: rangeEndOfPrefix(key), keysOnly: true, limit: found.length + otherKeysMax },
      ...{ sortTarget: RangeRequestSortTarget.CREATE, sortOrder: RangeRequestSortOrder.ASCEND },
    });
    const known = new Set(found.map((pair) => keyChars(pair.key)));
    const others = kvs.filter((pair) => !known.has(keyChars(pair.key)));
    // Reread possible blockers in full, because etcd 3.7 omits the lease and value from a keys-only range.
    const mayBlock = blockersOfWriter(keyChars(name));
    const blockers = others.filter((pair) => mayBlock(keyChars(pair.key)));
    const readValue = async (pair: KeyValue) => (await session.call(kvService.range, { key: pair.key })).kvs;
    const withValues = (await inBatches(blockers.slice(0, otherValuesMax), readValue)).flat();
    const firstUnread = blockers[otherValuesMax] ?? (more ? kvs.at(-1) : undefined);
    const byKey = new Map([...others, ...withValues, ...found].map((pair) => [keyChars(pair.key), pair]));
    const isUnsure = ({ state, pair }: LockState<KeyValue>) =>
      state === 'holds' && pair.createRevision > (firstUnread?.createRevision ?? Infinity);
    return lockStatesOf(name, [...byKey.values()])
      .filter(({ pair }) => known.has(keyChars(pair.key)))
      .map((each) => (isUnsure(each) ? { ...each, state: 'unknown' } : each));
  } catch (cause) {
    if (!(cause instanceof EtcdError && cause.is('permissionDenied'))) throw cause;
    session.output.err(`Warning: you may not read all of ${visibleText(key)}, so its holders are unknown.\n`);
    return lockStatesOf(name, found).map((each) => (each.state === 'holds' ? { ...each, state: 'unknown' } : each));
  }
}

/** Keeps a request below the URL length limit. */
const idsPerRequest = 200;

async function holdersOf(session: Session, leases: readonly string[]): Promise<ReadonlyMap<string, LeaseHolder>> {
  const api = new QuorateApi(session, 'users and addresses');
  const members = [];
  try {
    for (let at = 0; at < leases.length; at += idsPerRequest) {
      const reply = await api.fetch('GET', `/quorate/lease-clients?ids=${leases.slice(at, at + idsPerRequest).join()}`);
      members.push(...Object(reply).members);
    }
  } catch (cause) {
    const reason = goErrorText(cause);
    session.output.err(
      `Warning: ${reason.includes('permission denied') ? 'only root can see users and addresses' : reason}\n`,
    );
  }
  return holdersIn(members);
}
