/** Computes an upper bound on what a write adds to each tenant, over all branches of a transaction. */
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
import { budgets, type Growth, type RateBudget, smallWriteBytesMax, type Tenant } from './tenant.js';

type Growths = Map<Tenant, Growth>;
/** Keys (as latin1 strings) whose puts cannot run because a compare will fail. Undefined if there are none. */
type SkippedPuts = { has(key: string): boolean } | undefined;
const everyKey: SkippedPuts = { has: () => true };

/** Kubernetes writes this key before it compacts. It does not exist before the first compaction. */
export const kubernetesCompactKey = utf8('compact_rev_key');
/** The expected operand for each numeric compare target. */
const numberOperands = [compareOperand.version, compareOperand.create, compareOperand.mod];
/** The largest compare-and-swap that may use a reserve. Nearly every Kubernetes object is smaller. */
const reservedBytesMax = 64 << 10;
const noGrowth: Growth = {
  keys: 0,
  liveBytes: 0,
  largestGrowthBytes: 0,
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
  /** The first key that the write puts. */
  firstKey: Bytes = noBytes;
  /** The revisions of the keys that it deletes, so that none counts twice. */
  #deleted: Set<string> | undefined = undefined;
  #hasCompares = false;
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
    return this.#writtenBytes <= smallWriteBytesMax;
  }

  /** The budget to fall back to when the rate limit is hit. Only updates of existing keys have one. */
  get reserveBudget(): RateBudget | undefined {
    if (this.#createsKey || this.#grownBytes > smallWriteBytesMax) return undefined;
    if (this.isSmall) return this.#hasCompares ? budgets.smallCompareAndSwap : budgets.smallPut;
    return this.#hasCompares && this.#writtenBytes <= reservedBytesMax ? budgets.compareAndSwap : undefined;
  }

  /** True if the write qualifies for a reserve and updates a single key that is exempt from rate limits. */
  isExempt(clients: readonly Tenant[]): boolean {
    const key = this.firstKey;
    if (this.#putsOtherKeys || this.reserveBudget === undefined) return false;
    if ((this.isSmall && equalBytes(key, kubernetesCompactKey)) || clients.some((each) => each.exempts(key)))
      return true;
    for (const [tenant, { writtenBytes }] of this.byTenant) if (writtenBytes > 0 && tenant.exempts(key)) return true;
    return false;
  }

  #add(op: RequestOp, skipped: SkippedPuts, sums: Growths): void {
    if (op.kind === 'put') {
      const { key } = op;
      this.#addTo(sums, key, this.#growthOfPut(op, key, skipped));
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
    this.#hasCompares ||= compare.length > 0;
    const [onSuccess, onFailure]: [Growths, Growths] = [new Map(), new Map()];
    const skipped = this.#skippedPutsOf(compare);
    for (const inner of success) this.#add(inner, skipped, onSuccess);
    // Detect a work queue claim: a small write that creates keys only if another key exists.
    if (this.#createsKey && this.isSmall && [...onSuccess.values()].some(({ createsKey }) => createsKey))
      for (const guard of compare)
        if (requiresExistingKey(guard)) this.#addTo(onSuccess, guard.key, { ...noGrowth, claimsKey: true });
    for (const inner of failure) this.#add(inner, undefined, onFailure);
    for (const tenant of onFailure.keys()) if (!onSuccess.has(tenant)) onSuccess.set(tenant, noGrowth);
    for (const tenant of onSuccess.keys()) merge(onSuccess, tenant, onFailure.get(tenant) ?? noGrowth, Math.max);
    for (const [tenant, growth] of onSuccess) merge(sums, tenant, growth, sum);
  }

  #skippedPutsOf(compares: readonly Compare[]): SkippedPuts {
    const { index, revision } = this.#store;
    if (compares.some((each) => isStaleCompare(each, index, revision))) return everyKey;
    const failing = compares.filter(
      (each) => each.rangeEnd.length === 0 && requiresExistingKey(each) && !index.find(each.key, state),
    );
    return failing.length === 0 ? undefined : new Set(failing.map(({ key }) => latin1.decode(key)));
  }

  #growthOfPut(put: PutRequest, key: Bytes, skipped: SkippedPuts): Growth {
    const old = this.#store.index.find(key, state) ? state : undefined;
    const writtenBytes = old !== undefined && put.ignoreValue ? old.storedBytes : this.#storedBytes(put, old);
    // A put that cannot run must get its usual response, such as a conflict, and not a quota error.
    const isFree =
      (old === undefined && (put.ignoreValue || put.ignoreLease)) ||
      skipped?.has(latin1.decode(key)) ||
      (writtenBytes <= smallWriteBytesMax && equalBytes(key, kubernetesCompactKey));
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
      largestGrowthBytes: liveBytes,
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
function isStaleCompare(
  { key, rangeEnd, target, result, operand, number }: Compare,
  index: KeyIndex,
  revision: number,
): boolean {
  const isRevision = target !== compareTarget.version && operand === numberOperands[target] && rangeEnd.length === 0;
  if (!isRevision || result !== compareResult.equal || number <= 0 || number > revision) return false;
  return !index.find(key, state) || number !== (target === compareTarget.mod ? state.main : state.create);
}

/** Whether a compare fails while its key is missing. */
function requiresExistingKey({ target, result, operand, number }: Compare): boolean {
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
    largestGrowthBytes: Math.max(existing.largestGrowthBytes, more.largestGrowthBytes),
    writtenBytes: combine(existing.writtenBytes, more.writtenBytes),
    createsKey: existing.createsKey || more.createsKey,
    claimsKey: existing.claimsKey || more.claimsKey,
    deletesKey: existing.deletesKey || more.deletesKey,
  });
}
