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
import { type Bytes, compareBytes } from '../base/bytes.js';
import type { ErrorName } from '../wire/errors.js';
import type { DeleteRangeRequest, PutRequest } from '../wire/messages/kv-requests.js';
import { type RequestOp, type TxnRequest, txnDepthMax } from '../wire/messages/txn-request.js';
import { validateDeleteRange, validatePut, validateRange } from './validate.js';

/** `opsMax` is the flag `max-txn-ops`. It limits each list. Nested transactions get the remainder. */
export function validateTxn(txn: TxnRequest, opsMax: number): ErrorName | undefined {
  const error = validateOps(txn, opsMax, 1);
  if (error !== undefined) return error;
  return hasDisjointWrites(txn.success) && hasDisjointWrites(txn.failure) ? undefined : 'duplicateKey';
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

type WriteSet = { readonly puts: Map<string, Bytes>; readonly deletes: DeletedRanges };

/** What the list writes; undefined if it writes a key twice. */
function writeSetOf(list: readonly RequestOp[]): WriteSet | undefined {
  const puts = new Map<string, Bytes>();
  const deletes = new DeletedRanges(list.filter((op) => op.kind === 'deleteRange').map(intervalOf));
  for (const op of list) {
    if (op.kind !== 'txn') continue;
    const then = writeSetOf(op.success);
    const otherwise = writeSetOf(op.failure);
    if (then === undefined || otherwise === undefined) return undefined;
    if (!addPuts(then.puts, puts, deletes, noPuts)) return undefined;
    if (!addPuts(otherwise.puts, puts, deletes, then.puts)) return undefined;
    deletes.addAll(then.deletes);
    deletes.addAll(otherwise.deletes);
  }
  return addPuts(putsOf(list), puts, deletes, noPuts) ? { puts, deletes } : undefined;
}

const noPuts: ReadonlyMap<string, Bytes> = new Map();

/** The puts of the list itself. A key that is put twice is yielded twice. */
function* putsOf(list: readonly RequestOp[]): Generator<[string, Bytes]> {
  for (const op of list) if (op.kind === 'put') yield nameAndKey(op);
}

// Each byte becomes one character, so different keys have different names.
const latin1 = new TextDecoder('latin1');

function nameAndKey(put: PutRequest): [string, Bytes] {
  const key = put.key;
  return [latin1.decode(key), key];
}

/** Returns false if a key of `added` was put before and is not in `allowed`, or if it is deleted. */
function addPuts(
  added: Iterable<[string, Bytes]>,
  puts: Map<string, Bytes>,
  deletes: DeletedRanges,
  allowed: ReadonlyMap<string, Bytes>,
): boolean {
  for (const [name, key] of added) {
    if (puts.has(name) && !allowed.has(name)) return false;
    if (deletes.contains(key)) return false;
    puts.set(name, key);
  }
  return true;
}

/** The keys from `begin` up to, but not including, `end`. Empty if `end` is not greater than `begin`. */
type Interval = { readonly begin: Bytes; readonly end: Bytes };

function intervalOf(deletion: DeleteRangeRequest): Interval {
  const begin = deletion.key;
  if (deletion.rangeEndStart !== deletion.rangeEndEnd) return { begin, end: deletion.rangeEnd };
  const end = new Uint8Array(begin.length + 1);
  end.set(begin);
  return { begin, end };
}

/** Intervals sorted by `begin`. `maxEnds[i]` is the greatest end among the first i + 1. */
type Run = { readonly intervals: readonly Interval[]; readonly maxEnds: readonly Bytes[] };

/**
 * A set of deleted intervals. One request can hold 100,000, so insertion (amortized) and lookup are both O(log^2 n).
 * The intervals are kept in sorted runs. Each run is more than twice as long as the next, and runs that break this rule
 * are merged.
 */
class DeletedRanges {
  readonly #runs: Run[] = [];

  constructor(intervals: readonly Interval[]) {
    this.#add(intervals);
  }

  addAll(other: DeletedRanges): void {
    for (const run of other.#runs) this.#add(run.intervals);
  }

  #add(intervals: readonly Interval[]): void {
    if (intervals.length === 0) return;
    let added = intervals;
    for (let last = this.#runs.at(-1); last !== undefined && last.intervals.length <= 2 * added.length; ) {
      added = [...last.intervals, ...added];
      this.#runs.pop();
      last = this.#runs.at(-1);
    }
    this.#runs.push(runOf(added));
  }

  contains(key: Bytes): boolean {
    return this.#runs.some((run) => covers(run, key));
  }
}

function runOf(unordered: readonly Interval[]): Run {
  const intervals = unordered.toSorted((a, b) => compareBytes(a.begin, b.begin));
  const maxEnds: Bytes[] = [];
  for (const { end } of intervals) {
    const before = maxEnds.at(-1);
    maxEnds.push(before !== undefined && compareBytes(before, end) > 0 ? before : end);
  }
  return { intervals, maxEnds };
}

/** The key is covered if, among the intervals that begin at or before it, the greatest end lies after it. */
function covers(run: Run, key: Bytes): boolean {
  let low = 0;
  let high = run.intervals.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (compareBytes((run.intervals[middle] as Interval).begin, key) <= 0) low = middle + 1;
    else high = middle;
  }
  return low > 0 && compareBytes(run.maxEnds[low - 1] as Bytes, key) > 0;
}
