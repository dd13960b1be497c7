/** Plans the writes that one transaction makes to an indexed collection. */
import { type Bytes, compareBytes, equalBytes, text } from '../../base/bytes.js';
import { kvService } from '../../gen/api.js';
import type { Attempt } from '../commit/attempt.js';
import type { Planned } from '../commit/derived-operation.js';
import type { PendingPut } from '../kv/expiring-put.js';
import { bytesOf, idOf, isOneKey, type Key, type Keys } from '../kv/keys.js';
import { KeyRef, type Operation, RangeRef } from '../kv/operation.js';
import { ensureBuilt } from './ensure-built.js';
import { Entries, operationsMax } from './entries.js';
import type { IndexLayout, Term } from './layout.js';
import { UniqueIndexError } from './unique-index-error.js';

export interface RecordWrite {
  readonly layout: IndexLayout<unknown>;
  readonly keys: Keys;
  /** Undefined for a deletion. */
  readonly put?: PendingPut;
  /** The write of the records alone. */
  readonly operation: Operation<unknown>;
}

interface Change extends RecordWrite {
  readonly entries: Entries<unknown>;
  /** The terms of the value that it puts, if it puts one. */
  readonly terms: readonly Term[] | undefined;
}

export async function planWrites(writes: readonly RecordWrite[], attempt: Attempt): Promise<Planned[]> {
  const changes = writes.map((write): Change => {
    const { layout, put } = write;
    const terms = put && !put.ignoreValue ? layout.termsOf(layout.records.codec.decode(put.value as Bytes)) : undefined;
    return { ...write, entries: new Entries(attempt.parts, layout), terms };
  });
  const plan = async (change: Change): Promise<Planned> => ({
    operations: [change.operation, ...(await entryOperations(change, attempt))],
    result: ([result]) => result,
  });
  const [plans] = await Promise.all([Promise.all(changes.map(plan)), requireUnique(changes, attempt)]);
  return plans;
}

async function entryOperations(change: Change, attempt: Attempt): Promise<Operation<unknown>[]> {
  const { layout, entries, keys, put } = change;
  if (!isOneKey(keys)) return rangeDeletions(change, attempt);
  const old = await attempt.read(new KeyRef(layout.records, keys));
  const terms = change.terms ?? (put && old ? layout.termsOf(old.value) : []);
  // A build can give a record more entries than a write may. Those that do not fit here are left stale.
  const deletions = entries.deletions(old, terms).slice(0, operationsMax - 1 - terms.length);
  const expiry = { lease: put?.ignoreLease ? old?.lease : put?.lease, ttlSeconds: put?.ttlSeconds };
  return [...deletions, ...entries.puts(terms, bytesOf(keys), expiry)];
}

async function rangeDeletions({ layout, entries, keys }: Change, attempt: Attempt): Promise<Operation<unknown>[]> {
  const { records } = layout;
  const [span, all] = [records.span(keys), records.span({ prefix: '' })];
  if (equalBytes(span.key, all.key) && equalBytes(span.rangeEnd, all.rangeEnd))
    return [...layout.indexes.keys()].map((name) => entries.under(`${name}/`).delete());
  const request = { ...span, limit: operationsMax - 1 };
  const { kvs, more, header } = await attempt.parts.caller.call(kvService.range, request, attempt.deadline.remaining());
  const deletions = kvs.flatMap((stored) => entries.deletions(records.pair(stored)));
  // A single record must be deletable, even if that leaves stale entries.
  if (more || (kvs.length > 1 && deletions.length >= operationsMax))
    throw new RangeError('the range and its index entries do not fit into one transaction: delete smaller ranges');
  attempt.guards.push(new RangeRef(records, keys).modRevision.lessThan((header?.revision ?? 0) + 1));
  for (const { key, modRevision } of kvs) attempt.contender.observe(idOf(key), modRevision);
  return deletions.slice(0, operationsMax - 1);
}

/** Throws if two records would share a unique value after all these changes, and guards against later writes. */
async function requireUnique(changes: readonly Change[], attempt: Attempt): Promise<void> {
  const wanted = changes.flatMap(({ entries, keys, terms = [] }) =>
    terms.filter(({ unique }) => unique).map((term) => ({ entries, term, key: bytesOf(keys as Key) })),
  );
  const holders = new Map<string, Bytes>();
  for (const { term, key } of wanted) {
    const holder = holders.get(term.prefix) ?? key;
    if (!equalBytes(holder, key)) throw new UniqueIndexError(term.index, term.value, text(holder));
    holders.set(term.prefix, key);
  }
  const givesUpItsValues = (key: Uint8Array) => changes.some((each) => !each.put?.ignoreValue && covers(each, key));
  const { remaining } = attempt.deadline;
  const guards = Promise.all(wanted.map(({ entries, term }) => entries.requireFree(term, givesUpItsValues, remaining)));
  guards.catch(() => {});
  // Without the build, a duplicate among the older records would go unnoticed. Its entries then fail the guard.
  const build = (same: typeof wanted) => {
    const { entries, key } = same[0] as (typeof wanted)[number];
    const names = [...new Set(same.map(({ term }) => term.index))];
    return ensureBuilt(entries, names, attempt.deadline, changes.length === 1 ? key : undefined);
  };
  await Promise.all(Array.from(Map.groupBy(wanted, ({ entries }) => entries.layout).values(), build));
  attempt.guards.push(...(await guards));
}

function covers({ layout: { records }, keys }: RecordWrite, recordKey: Uint8Array): boolean {
  const [{ key, rangeEnd }, { key: full }] = [records.span(keys), records.span(recordKey)];
  return isOneKey(keys) ? equalBytes(key, full) : compareBytes(key, full) <= 0 && compareBytes(full, rangeEnd) < 0;
}
