/** What a write can add to each tenant, whichever branches of a transaction run. */
import { type Bytes, equalBytes, noBytes, utf8 } from '../base/bytes.js';
import { noLease } from '../base/ids.js';
import { type KeyIndex, KeyState } from '../mvcc/key-index.js';
import { KeyValue } from '../wire/messages/key-value.js';
import type { PutRequest } from '../wire/messages/kv-requests.js';
import {
  type Compare,
  compareOperand,
  compareResult,
  compareTarget,
  type RequestOp,
  type TxnRequest,
} from '../wire/messages/txn-request.js';
import { highOf, lowOf } from '../wire/proto/int64.js';
import type { PrefixUsage } from './prefix-usage.js';
import { budgets, type Growth, type RateBudget, smallBytes, type Tenant } from './tenant.js';

type Growths = Map<Tenant, Growth>;
/** The keys that a branch is sure not to put, with one character for each byte. Undefined if there are none. */
type Conflicts = { has(key: string): boolean } | undefined;
const everyKey: Conflicts = { has: () => true };

/** Kubernetes writes this key before it compacts. It does not exist before the first compaction. */
export const compactionMarker = utf8('compact_rev_key');
/** The operand that belongs to each target that is a number. */
const numberOperands = [compareOperand.version, compareOperand.create, compareOperand.mod];
/** Nearly every Kubernetes object is smaller than this. */
const reservedBytesMax = 64 << 10;
const noGrowth: Growth = {
  keys: 0,
  liveBytes: 0,
  stepBytes: 0,
  writtenBytes: 0,
  createsKey: false,
  claimsKey: false,
  deletesKey: false,
};
const state = new KeyState();
const latin1 = new TextDecoder('latin1');
const kv = new KeyValue();

export class WriteGrowth {
  readonly byTenant: Growths = new Map();
  readonly #store: { readonly index: KeyIndex; readonly revision: number };
  readonly #usage: PrefixUsage;
  /** The first key that it puts. */
  firstKey: Bytes = noBytes;
  /** The revisions of the keys that it deletes, so that none counts twice. */
  #deleted: Set<string> | undefined = undefined;
  #compares = false;
  #putsOtherKeys = false;
  #grownBytes = 0;
  #createsKey = false;
  #writtenBytes = 0;

  /** `write` must be valid. */
  constructor(write: RequestOp, store: { readonly index: KeyIndex; readonly revision: number }, usage: PrefixUsage) {
    this.#store = store;
    this.#usage = usage;
    this.#add(write, undefined, this.byTenant);
  }

  get isSmall(): boolean {
    return this.#writtenBytes <= smallBytes;
  }

  /** The reserve that it may use above a rate, if it only updates existing keys. */
  get reserve(): RateBudget | undefined {
    if (this.#createsKey || this.#grownBytes > smallBytes) return undefined;
    if (this.isSmall) return this.#compares ? budgets.smallCompareAndSwap : budgets.smallPut;
    return this.#compares && this.#writtenBytes <= reservedBytesMax ? budgets.compareAndSwap : undefined;
  }

  /** Whether the write is such an update of a single key, and that key is exempt from rate limits. */
  isExempt(user: Tenant | undefined): boolean {
    const key = this.firstKey;
    if (this.#putsOtherKeys || this.reserve === undefined) return false;
    if ((this.isSmall && equalBytes(key, compactionMarker)) || user?.exempts(key)) return true;
    for (const [tenant, { writtenBytes }] of this.byTenant) if (writtenBytes > 0 && tenant.exempts(key)) return true;
    return false;
  }

  #add(op: RequestOp, conflicts: Conflicts, sums: Growths): void {
    if (op.kind === 'put') {
      const { key } = op;
      this.#addTo(sums, key, this.#growthOfPut(op, key, conflicts));
    } else if (op.kind === 'deleteRange' && op.rangeEnd.length === 0) this.#addDeletion(op.key, sums);
    else if (op.kind === 'txn') this.#addTxn(op, sums);
  }

  #addTo(sums: Growths, key: Bytes, growth: Growth): void {
    for (const tenant of this.#usage.tenantsOf(key)) merge(sums, tenant, growth, sum);
  }

  #addDeletion(key: Bytes, sums: Growths): void {
    if (!this.#store.index.find(key, state)) return;
    const revision = `${state.main}.${state.sub}`;
    this.#deleted ??= new Set();
    if (this.#deleted.has(revision)) return;
    this.#deleted.add(revision);
    this.#addTo(sums, key, { ...noGrowth, keys: -1, liveBytes: -state.storedBytes, deletesKey: true });
  }

  #addTxn({ compare, success, failure }: TxnRequest, sums: Growths): void {
    this.#compares ||= compare.length > 0;
    const [onSuccess, onFailure]: [Growths, Growths] = [new Map(), new Map()];
    const conflicts = this.#conflictsOf(compare);
    for (const inner of success) this.#add(inner, conflicts, onSuccess);
    // A claim marks a key that must exist with a few small ones.
    if (this.#createsKey && this.isSmall && [...onSuccess.values()].some(({ createsKey }) => createsKey))
      for (const guard of compare)
        if (needsKey(guard)) this.#addTo(onSuccess, guard.key, { ...noGrowth, claimsKey: true });
    for (const inner of failure) this.#add(inner, undefined, onFailure);
    for (const tenant of onFailure.keys()) if (!onSuccess.has(tenant)) onSuccess.set(tenant, noGrowth);
    for (const tenant of onSuccess.keys()) merge(onSuccess, tenant, onFailure.get(tenant) ?? noGrowth, Math.max);
    for (const [tenant, growth] of onSuccess) merge(sums, tenant, growth, sum);
  }

  #conflictsOf(compares: readonly Compare[]): Conflicts {
    const { index, revision } = this.#store;
    if (compares.some((each) => isOutdated(each, index, revision))) return everyKey;
    const failing = compares.filter(
      (each) => each.rangeEnd.length === 0 && needsKey(each) && !index.find(each.key, state),
    );
    return failing.length === 0 ? undefined : new Set(failing.map(({ key }) => latin1.decode(key)));
  }

  #growthOfPut(put: PutRequest, key: Bytes, conflicts: Conflicts): Growth {
    const old = this.#store.index.find(key, state) ? state : undefined;
    const writtenBytes = old !== undefined && put.ignoreValue ? old.storedBytes : this.#storedBytes(put, old);
    // A put that cannot run must get its usual response, such as a conflict, and not a quota error.
    const isFree =
      (old === undefined && (put.ignoreValue || put.ignoreLease)) ||
      conflicts?.has(latin1.decode(key)) ||
      (writtenBytes <= smallBytes && equalBytes(key, compactionMarker));
    const keys = Number(old === undefined && !isFree);
    const liveBytes = isFree ? 0 : Math.max(0, writtenBytes - (old?.storedBytes ?? 0));
    if (this.firstKey === noBytes) this.firstKey = key;
    else this.#putsOtherKeys ||= !equalBytes(key, this.firstKey);
    this.#grownBytes += liveBytes;
    this.#createsKey ||= keys > 0;
    this.#writtenBytes += writtenBytes;
    return {
      keys,
      liveBytes,
      stepBytes: liveBytes,
      writtenBytes,
      createsKey: keys > 0,
      claimsKey: false,
      deletesKey: false,
    };
  }

  /** An update is measured with its old revisions and lease, so that only a longer value counts as growth. */
  #storedBytes(put: PutRequest, old: KeyState | undefined): number {
    kv.keyEnd = put.keyEnd - put.keyStart;
    kv.valueEnd = put.valueEnd - put.valueStart;
    kv.createRevision = old?.create ?? this.#store.revision + 1;
    kv.modRevision = old?.main ?? kv.createRevision;
    kv.version = old?.version ?? 1;
    const lease = old?.lease ?? (put.hasLease ? put.lease : noLease);
    kv.leaseLo = lease === noLease ? 0 : lowOf(lease);
    kv.leaseHi = lease === noLease ? 0 : highOf(lease);
    return kv.sizeBytes();
  }
}

/** Whether a compare asks for a past revision that its key does not have, and so can never hold again. */
function isOutdated(
  { key, rangeEnd, target, result, operand, number }: Compare,
  index: KeyIndex,
  revision: number,
): boolean {
  const isRevision = target !== compareTarget.version && operand === numberOperands[target] && rangeEnd.length === 0;
  if (!isRevision || result !== compareResult.equal || number <= 0 || number > revision) return false;
  return !index.find(key, state) || number !== (target === compareTarget.mod ? state.main : state.create);
}

/** Whether a compare fails while its key is missing. */
function needsKey({ target, result, operand, number }: Compare): boolean {
  if (target === compareTarget.value) return true;
  if (operand !== numberOperands[target]) return false;
  if (result === compareResult.equal) return number > 0;
  return result === compareResult.greater ? number >= 0 : result === compareResult.notEqual && number === 0;
}

const sum = (a: number, b: number): number => a + b;

function merge(into: Growths, tenant: Tenant, more: Growth, combine: (a: number, b: number) => number): void {
  const existing = into.get(tenant);
  if (existing === undefined) return void into.set(tenant, more);
  into.set(tenant, {
    keys: combine(existing.keys, more.keys),
    liveBytes: combine(existing.liveBytes, more.liveBytes),
    stepBytes: Math.max(existing.stepBytes, more.stepBytes),
    writtenBytes: combine(existing.writtenBytes, more.writtenBytes),
    createsKey: existing.createsKey || more.createsKey,
    claimsKey: existing.claimsKey || more.claimsKey,
    deletesKey: existing.deletesKey || more.deletesKey,
  });
}
