/**
 * Validates transactions: they must not have too many operations, each operation must be valid by itself, and no key
 * may be written twice.
 *
 * Operations that can both run may not put the same key, nor put and delete it. This is etcd's rule, with its quirks:
 *
 * - Only one branch of a nested transaction runs, so both branches may put the same key.
 * - A nested put conflicts with all deletes of its parent. It conflicts with a sibling's deletes only if that sibling
 *   comes first.
 * - A delete with the end "\0", which means "to the last key", counts as an empty range, because its bytes are compared
 *   literally.
 */
import { toIndexEnd } from '../apply/compare.js';
import { type Bytes, compareBytes, equalBytes } from '../base/bytes.js';
import { compareEnds, endOfKey } from '../base/keys/range-ends.js';
import { type KeyInterval, RangeSet } from '../base/keys/range-set.js';
import type { ErrorName } from '../wire/errors.js';
import type { DeleteRangeRequest } from '../wire/messages/kv-requests.js';
import { type RequestOp, type TxnRequest, txnDepthMax } from '../wire/messages/txn-request.js';
import { validateDeleteRange, validatePut, validateRange } from './validate.js';

const noEtcd = (): boolean => false;

/** `opsMax` is the flag `max-txn-ops`. It limits each list. Nested transactions get the remainder. */
export function validateTxn(txn: TxnRequest, opsMax: number, mayHaveEtcd = noEtcd): ErrorName | undefined {
  const error = validateOps(txn, opsMax, 1);
  if (error !== undefined) return error;
  if (!hasDisjointWrites(txn.success) || !hasDisjointWrites(txn.failure)) return 'duplicateKey';
  const found = openDeletionsOf(txn, undefined, mayHaveEtcd);
  return typeof found === 'string' ? found : undefined;
}

function validateOps(txn: TxnRequest, opsMax: number, depth: number): ErrorName | undefined {
  const ops = Math.max(txn.compare.length, txn.success.length, txn.failure.length);
  if (ops > opsMax || depth > txnDepthMax) return 'tooManyOps';
  for (const compare of txn.compare) if (compare.keyStart === compare.keyEnd) return 'emptyKey';
  return validateList(txn.success, opsMax - ops, depth) ?? validateList(txn.failure, opsMax - ops, depth);
}

function validateList(list: readonly RequestOp[], opsMax: number, depth: number): ErrorName | undefined {
  for (const op of list) {
    const error = validateOp(op, opsMax, depth);
    if (error !== undefined) return error;
  }
  return undefined;
}

function validateOp(op: RequestOp, opsMax: number, depth: number): ErrorName | undefined {
  switch (op.kind) {
    case 'range':
      return validateRange(op);
    case 'put':
      return validatePut(op);
    case 'deleteRange':
      return validateDeleteRange(op);
    case 'txn':
      return validateOps(op, opsMax, depth + 1);
    case 'empty':
      return 'keyNotFound';
  }
}

/** The lowest key from which a deletion may have removed all later keys, or undefined if there is no such deletion. */
type DeletedFrom = Bytes | undefined;

/**
 * Finds a put of a key that an earlier deletion "to the last key" removes, which the duplicate-key rule misses.
 *
 * If the put keeps the value or the lease, every version of etcd crashes when it applies the entry. Otherwise etcd drops
 * the new value in a compaction at exactly that revision, so only a cluster without etcd members accepts the put.
 */
function openDeletionsOf(txn: TxnRequest, before: DeletedFrom, mayHaveEtcd: () => boolean): DeletedFrom | ErrorName {
  const then = openDeletionsIn(txn.success, before, mayHaveEtcd);
  if (typeof then === 'string') return then;
  const otherwise = openDeletionsIn(txn.failure, before, mayHaveEtcd);
  return typeof otherwise === 'string' ? otherwise : lower(then, otherwise);
}

function openDeletionsIn(
  list: readonly RequestOp[],
  before: DeletedFrom,
  mayHaveEtcd: () => boolean,
): DeletedFrom | ErrorName {
  let from = before;
  for (const op of list) {
    if (op.kind === 'txn') {
      const after = openDeletionsOf(op, from, mayHaveEtcd);
      if (typeof after === 'string') return after;
      from = after;
    } else if (op.kind === 'deleteRange' && toIndexEnd(op.rangeEnd) === undefined) from = lower(from, op.key);
    else if (op.kind === 'put' && from !== undefined && compareBytes(from, op.key) <= 0) {
      if (op.ignoreValue || op.ignoreLease) return 'keyNotFound';
      if (mayHaveEtcd()) return 'duplicateKey';
    }
  }
  return from;
}

const lower = (a: DeletedFrom, b: DeletedFrom): DeletedFrom => (compareEnds(a, b) <= 0 ? a : b);

/** Whether no key is written twice. Most lists have at most one write, and then the keys need no check. */
function hasDisjointWrites(list: readonly RequestOp[]): boolean {
  let writes = 0;
  let nested = false;
  for (const op of list) {
    if (op.kind === 'txn') nested = true;
    else if (op.kind !== 'range') writes++;
  }
  if (writes <= 1 && !nested) return true;
  return writeSetOf(list) !== undefined;
}

type WriteSet = { readonly puts: RangeSet; readonly deletes: RangeSet };

/** What the list writes; undefined if it writes a key twice. */
function writeSetOf(list: readonly RequestOp[]): WriteSet | undefined {
  let puts = new RangeSet();
  let deletes = new RangeSet();
  deletes.add(list.filter((op) => op.kind === 'deleteRange').map(intervalOf));
  const isWritten = (keys: RangeSet) => RangeSet.overlap(keys, puts) || RangeSet.overlap(keys, deletes);
  for (const op of list) {
    if (op.kind !== 'txn') continue;
    const then = writeSetOf(op.success);
    const otherwise = writeSetOf(op.failure);
    if (then === undefined || otherwise === undefined) return undefined;
    if (isWritten(then.puts) || isWritten(otherwise.puts)) return undefined;
    puts = RangeSet.merge(puts, RangeSet.merge(then.puts, otherwise.puts));
    deletes = RangeSet.merge(deletes, RangeSet.merge(then.deletes, otherwise.deletes));
  }
  const own = ownPutsOf(list);
  return own === undefined || isWritten(own) ? undefined : { puts: RangeSet.merge(puts, own), deletes };
}

/** The keys that the list itself puts; undefined if it puts one twice. */
function ownPutsOf(list: readonly RequestOp[]): RangeSet | undefined {
  const keys = list.flatMap((op) => (op.kind === 'put' ? [op.key] : [])).sort(compareBytes);
  if (keys.some((key, i) => i > 0 && equalBytes(key, keys[i - 1] as Bytes))) return undefined;
  const puts = new RangeSet();
  puts.add(keys.map((key) => ({ begin: key, end: endOfKey(key) })));
  return puts;
}

/** The end is taken literally, so the interval is empty if it is not greater than the key. */
function intervalOf({ key, rangeEnd }: DeleteRangeRequest): KeyInterval {
  return { begin: key, end: rangeEnd.length > 0 ? rangeEnd : endOfKey(key) };
}
