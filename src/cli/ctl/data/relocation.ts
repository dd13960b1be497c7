/**
 * Decides how a key or a prefix is copied or renamed. The functions are generators that yield transactions and are given
 * their results, so `quoratectl`, the dashboard and a seeded test all run the same decisions.
 *
 * Invariants, whatever other clients write meanwhile:
 * - A source key is deleted only by the transaction that puts its current value at the destination, or with
 *   `keepsNewer` by one that finds a later value there.
 * - A destination key is replaced only if the user has seen that version in the plan, if this run wrote it, or if it
 *   already has the same value and lease. With `keepsNewer`, it is replaced if it is older than its source.
 * - A key of a lock is never moved, replaced or copied. Another key with a lease is moved or replaced only with
 *   `forcesLeased`. A key that is known to belong to an index is not written, and a move deletes its source.
 * - With `onlyPlanned`, a source key that was created after the plan stays where it is.
 * - A value is put at the destination only while it is the source's current one, so the later revision is the later value.
 */
import { type Bytes, compareBytes, concatBytes, equalBytes, noBytes } from '../../../base/bytes.js';
import { mentionsIndex } from '../../../base/keys/index-keys.js';
import { endOfKey, rangeEndOfPrefix } from '../../../base/keys/range-ends.js';
import type { Init } from '../../../base/message-table.js';
import { IndexKeys } from '../../../diagnosis/indexes.js';
import { keyChars } from '../../../diagnosis/locks.js';
import {
  type Compare,
  CompareCompareResult,
  CompareCompareTarget,
  type KeyValue,
  type RequestOp,
  type TxnRequest,
  type TxnResponse,
} from '../../../gen/api.js';
import { lockNameOf, type ProtectedPair, protectionOf } from '../bulk/protection.js';
import { batchKeysMax, lookUp, read, type Steps, uncaching } from '../bulk/txn-steps.js';

export interface Relocation {
  readonly kind: 'copy' | 'move';
  readonly from: Bytes;
  readonly to: Bytes;
  readonly isPrefix: boolean;
  /** A destination key that was written after its source keeps its value and lease. A move still deletes that source. */
  readonly keepsNewer?: boolean;
  /** The user has reviewed the plan, and has agreed to its keys only. */
  readonly onlyPlanned?: boolean;
  /** The user has asked to move or replace keys that have a lease. */
  readonly forcesLeased?: boolean;
}

export interface Plan {
  readonly keys: number;
  /** The revision at which the keys were counted. */
  readonly revision: number;
  /** The existing destination keys whose value or lease differs from their source's. */
  readonly replaced: readonly ReplacedKey[];
  /** Whether the entire job fits in one transaction on a server with the default limits. */
  readonly fitsOneTxn: boolean;
  /** The locks and elections whose keys would be moved or replaced. The caller must not run such a plan. */
  readonly locks: readonly Bytes[];
  /** The other keys with a lease that would be moved or replaced. The caller must not run it without `forcesLeased`. */
  readonly leased: readonly Bytes[];
  /** The number of keys that are not written, because they belong to a lock or an index. */
  readonly omitted: number;
  /** The evidence of indexes among the sources. It is kept, because a move deletes it with its first keys. */
  readonly indexKeys: IndexKeys;
}

export interface ReplacedKey extends Pick<KeyValue, 'key' | 'modRevision'> {
  readonly isNewer: boolean;
  /** What becomes of the lease that the key has now. */
  readonly lease: 'none' | 'removed' | 'ofSource';
}

export type Outcome =
  | { readonly kind: 'atomic'; readonly revision: number }
  /** Nothing was changed. With `changed`, another client has overtaken the plan: see `#mayWrite`. */
  | { readonly kind: 'rejected'; readonly reason: 'changed' | 'lock' | 'leased' | 'busy' | 'tooLarge' }
  /** `left` counts the source keys that were not copied, or that still exist after a move. */
  | { readonly kind: 'inSteps'; readonly left: number; readonly skipped: readonly SkippedKey[] };

export interface SkippedKey {
  readonly key: Bytes;
  readonly reason: 'changed' | 'lock' | 'leased' | 'tooLarge';
}

/** By default, a server accepts 128 comparisons. A move needs one for each key, and one for each of the two ranges. */
const comparesMax = 128;
export const atomicKeysMax = comparesMax - 2;
/** Stays below the default request limit of 1.5 MiB. */
const txnBytesMax = 1_400_000;
const attemptsMax = 20;
const passesMax = 5;

/** A source pair, and what is at its destination. */
interface Item {
  readonly source: KeyValue;
  readonly key: Bytes;
  readonly existing: KeyValue | undefined;
  readonly isOmitted: boolean;
  /** The source is known to be a key of an index. */
  readonly isDerived: boolean;
  /** True if the destination stays as it is, because the key is omitted or `keepsNewer` protects it. */
  readonly isKept: boolean;
}

/** Returns why the request is invalid, or undefined if it is valid. */
export function validateRelocation({ from, to, isPrefix }: Relocation): 'empty' | 'same' | 'nested' | undefined {
  if (from.length === 0 || to.length === 0) return 'empty';
  if (equalBytes(from, to)) return 'same';
  const shared = Math.min(from.length, to.length);
  return isPrefix && compareBytes(from.subarray(0, shared), to.subarray(0, shared)) === 0 ? 'nested' : undefined;
}

/** The name that a source key gets. */
export const destinationOf = ({ from, to }: Relocation, key: Bytes): Bytes =>
  concatBytes([to, key.subarray(from.length)]);

/** Plans a copy or a move. It only reads. */
export function* planOf(job: Relocation): Steps<Plan> {
  const plan = yield* planWith(job, new IndexKeys());
  // The evidence for a mark may lie pages after it.
  return plan.indexKeys.collections.size === 0 ? plan : yield* planWith(job, plan.indexKeys);
}

function* planWith(job: Relocation, indexKeys: IndexKeys): Steps<Plan> {
  const { keys, revision } = yield* countOf(job, job.from);
  const locks = new Map<string, Bytes>();
  const replaced: ReplacedKey[] = [];
  const leased: Bytes[] = [];
  let [bytes, omitted] = [0, 0];
  for (let next: Cursor | undefined = firstPage(job); next !== undefined;) {
    const page: Page = yield* readPage(job, next, indexKeys);
    for (const item of page.items) {
      const { key, source, existing } = item;
      bytes += bytesOf(item);
      for (const pair of lostLeasedOf(job, item)) {
        const lock = lockNameOf(pair);
        if (lock === undefined) leased.push(pair.key);
        else locks.set(keyChars(lock), lock);
      }
      if (item.isOmitted) omitted++;
      if (existing === undefined || isInSync(item)) continue;
      const lease = existing.lease === 0n ? 'none' : source.lease === 0n ? 'removed' : 'ofSource';
      replaced.push({ key, modRevision: existing.modRevision, isNewer: isNewer(item), lease });
    }
    next = page.next;
  }
  const fitsOneTxn = keys <= atomicKeysMax && (keys === 1 || bytes <= txnBytesMax);
  return { keys, revision, replaced, fitsOneTxn, locks: [...locks.values()], leased, omitted, indexKeys };
}

/** Whether a source key gets no counterpart at the destination. */
export function isOmitted(job: Relocation, source: ProtectedPair, indexKeys: IndexKeys): boolean {
  const protection = protectionOf(source, indexKeys);
  return protection === 'lock' || (protection === 'index' && mentionsIndex(destinationOf(job, source.key)));
}

/** The keys with a lease that their owners would lose. */
function lostLeasedOf({ kind }: Relocation, item: Item): KeyValue[] {
  const lost = [
    kind === 'move' && !item.isDerived ? item.source : undefined,
    isInSync(item) ? undefined : item.existing,
  ];
  return lost.flatMap((pair) => (pair === undefined || pair.lease === 0n ? [] : [pair]));
}

function obstacleOf(job: Relocation, item: Item): 'lock' | 'leased' | undefined {
  const lost = lostLeasedOf(job, item);
  if (lost.some((pair) => lockNameOf(pair) !== undefined)) return 'lock';
  return lost.length > 0 && job.forcesLeased !== true ? 'leased' : undefined;
}

/** Executes a plan. It overwrites the keys that the plan lists, so the caller must have the user's consent. */
export class RelocationRun {
  /** The number of keys that are known to have reached the destination so far. */
  done = 0;
  readonly #job: Relocation;
  readonly #plan: Plan;
  /** The approved mod revision of each destination key. */
  readonly #approved: ReadonlyMap<string, number>;
  readonly #ownRevisions = new Set<number>();
  #skipped: SkippedKey[] = [];
  /** The number of writes in this pass that lost a race. */
  #conflicts = 0;
  readonly #isDry: boolean;
  /** The size of the largest item that the server has accepted in a dry run. */
  #acceptedBytesMax = 0;

  /** A dry run has the server validate and authorize each transaction without applying it, and has the same outcome. */
  constructor(job: Relocation, plan: Plan, { isDry = false } = {}) {
    this.#isDry = isDry;
    this.#job = job;
    this.#plan = plan;
    this.#approved = new Map(plan.replaced.map(({ key, modRevision }) => [key.join(), modRevision]));
  }

  /** Runs the job in one transaction if possible. Falls back to one key at a time, unless `mustBeAtomic`. */
  *steps(mustBeAtomic: boolean): Steps<Outcome> {
    if (this.#job.onlyPlanned === true && (yield* hasNewKeys(this.#job, this.#plan)))
      return { kind: 'rejected', reason: 'changed' };
    const outcome: Outcome = this.#plan.fitsOneTxn ? yield* this.#atomic() : { kind: 'rejected', reason: 'tooLarge' };
    const canSplit = outcome.kind === 'rejected' && ['busy', 'tooLarge'].includes(outcome.reason) && this.#job.isPrefix;
    return canSplit && !mustBeAtomic ? yield* this.#inSteps() : outcome;
  }

  *#atomic(): Steps<Outcome> {
    const job = this.#job;
    for (let attempt = 0; attempt < attemptsMax; attempt++) {
      const page = yield* readPage(job, { key: job.from, limit: atomicKeysMax }, this.#plan.indexKeys);
      if (page.next !== undefined) return { kind: 'rejected', reason: 'tooLarge' };
      const [reason] = page.items.flatMap((item) => obstacleOf(job, item) ?? []);
      if (reason !== undefined) return { kind: 'rejected', reason };
      if (!page.items.every((item) => this.#mayWrite(item))) return { kind: 'rejected', reason: 'changed' };
      const result = yield this.#toSend(atomicTxn(job, page));
      if (result === 'tooLarge') return { kind: 'rejected', reason: 'tooLarge' };
      if (result === 'leaseEnded' || !(result.succeeded || this.#isDry)) continue;
      this.done = writtenCount(page.items);
      return { kind: 'atomic', revision: revisionOf(result) };
    }
    return { kind: 'rejected', reason: 'busy' };
  }

  /** Relocates key by key, in several passes to pick up concurrent writes. */
  *#inSteps(): Steps<Outcome> {
    const job = this.#job;
    for (let pass = 1; ; pass++) {
      [this.#skipped, this.#conflicts] = [[], 0];
      for (let next: Cursor | undefined = firstPage(job); next !== undefined;) {
        const page: Page = yield* readPage(job, next, this.#plan.indexKeys);
        yield* this.#write(page.items.filter((item) => this.#triage(item, pass)));
        next = page.next;
      }
      const skipped = this.#skipped;
      const left =
        job.kind === 'move' && !this.#isDry ? (yield* countOf(job, job.from)).keys : skipped.length + this.#conflicts;
      if (left <= skipped.length || pass === passesMax) return { kind: 'inSteps', left, skipped };
    }
  }

  /** Returns true if the item must be written. Otherwise records it as done or skipped. */
  #triage(item: Item, pass: number): boolean {
    if (this.#job.kind === 'copy' && isInSync(item)) {
      if (pass === 1) this.done += writtenCount([item]);
      return false;
    }
    const reason = obstacleOf(this.#job, item) ?? (this.#mayWrite(item) ? undefined : 'changed');
    if (reason !== undefined) this.#skipped.push({ key: item.source.key, reason });
    return reason === undefined;
  }

  *#write(items: readonly Item[]): Steps<void> {
    const [first] = items;
    if (first === undefined) return;
    // A dry run sends only the values that could be too large, because even a failed transaction goes into the log.
    const sent = items.map((item) => (bytesOf(item) <= this.#acceptedBytesMax ? withoutValue(item) : item));
    const result = yield this.#toSend(batchTxn(this.#job, sent));
    if (typeof result !== 'string' && this.#isDry) {
      this.done += writtenCount(items);
      this.#acceptedBytesMax = Math.max(this.#acceptedBytesMax, ...items.map(bytesOf));
    } else if (typeof result !== 'string') {
      const written = items.filter((_, i) => result.responses[i]?.responseTxn?.succeeded === true);
      this.done += writtenCount(written.filter((item) => !this.#isOurWrite(item)));
      this.#conflicts += items.length - written.length;
      // If nothing was written, the response has the revision of another client's write.
      if (written.length > 0) this.#ownRevisions.add(revisionOf(result));
    } else if (items.length > 1) {
      yield* this.#write(items.slice(0, items.length >> 1));
      yield* this.#write(items.slice(items.length >> 1));
    } else if (result === 'tooLarge') this.#skipped.push({ key: first.source.key, reason: 'tooLarge' });
    else this.#conflicts++;
  }

  /** For a dry run, replaces the first comparison with one that never holds. One more could exceed the limit. */
  #toSend(txn: Init<TxnRequest>): Init<TxnRequest> {
    if (!this.#isDry) return txn;
    const [first = { key: this.#job.from }, ...others] = txn.compare ?? [];
    return { ...txn, compare: [noPutAfter(first, -1), ...others] };
  }

  #isOurWrite({ existing }: Item): boolean {
    return existing !== undefined && this.#ownRevisions.has(existing.modRevision);
  }

  #mayWrite(item: Item): boolean {
    if (this.#job.onlyPlanned === true && item.source.createRevision > this.#plan.revision) return false;
    if (this.#job.keepsNewer === true || item.existing === undefined || isInSync(item) || this.#isOurWrite(item))
      return true;
    return this.#approved.get(item.key.join()) === item.existing.modRevision;
  }
}

const isInSync = ({ source, existing, isKept }: Item): boolean =>
  isKept || (existing !== undefined && existing.lease === source.lease && equalBytes(existing.value, source.value));

const writtenCount = (items: readonly Item[]): number => items.filter((item) => !item.isOmitted).length;

const isNewer = ({ source, existing }: Omit<Item, 'isKept'>): boolean =>
  (existing?.modRevision ?? 0) > source.modRevision;

const withoutValue = (item: Item): Item => ({ ...item, source: { ...item.source, value: noBytes } });

const bytesOf = ({ source, key }: Item): number => 64 + 2 * (source.key.length + key.length) + source.value.length;
const revisionOf = ({ header }: TxnResponse): number => header?.revision ?? 0;

const rangeOf = ({ isPrefix }: Relocation, key: Bytes) => ({
  key,
  rangeEnd: isPrefix ? rangeEndOfPrefix(key) : noBytes,
});

const ifUnchanged = (key: Bytes, pair: KeyValue | undefined): Init<Compare> => ({
  key,
  target: CompareCompareTarget.MOD,
  modRevision: pair?.modRevision ?? 0,
});

/** Holds if no key of the range was created or updated after the revision. It does not notice deletions. */
const noPutAfter = (range: Init<Compare>, revision: number): Init<Compare> => ({
  ...range,
  target: CompareCompareTarget.MOD,
  result: CompareCompareResult.LESS,
  modRevision: revision + 1,
});

const putsOf = ({ key, source: { value, lease }, isKept }: Item): Init<RequestOp>[] =>
  isKept ? [] : [{ requestPut: { key, value, lease } }];

function batchTxn(job: Relocation, items: readonly Item[]): Init<TxnRequest> {
  const [first = noBytes, last = noBytes] = [items[0]?.source.key, items.at(-1)?.source.key];
  const deleted = job.kind === 'move' ? [{ key: first, rangeEnd: endOfKey(last) }] : [];
  return {
    compare: [...items.map(({ key }) => ({ key })), ...deleted].map(uncaching),
    success: items.map((item) => ({ requestTxn: keyTxn(job, item) })),
  };
}

function keyTxn({ kind }: Relocation, item: Item): Init<TxnRequest> {
  const { source, key, existing } = item;
  const deletion = kind === 'move' ? [{ requestDeleteRange: { key: source.key } }] : [];
  return {
    compare: [ifUnchanged(key, existing), ifUnchanged(source.key, source)],
    success: [...putsOf(item), ...deletion],
  };
}

function atomicTxn(job: Relocation, { items, revision }: Page): Init<TxnRequest> {
  const sources = rangeOf(job, job.from);
  const present = job.kind === 'move' ? items.map(({ source }) => ifUnchanged(source.key, source)) : [];
  const sourceCompares = [noPutAfter(sources, revision), ...present];
  // Fall back to a range comparison only at the limit, because writes to unrelated keys also make it fail.
  const destinationCompares =
    sourceCompares.length + items.length <= comparesMax
      ? items.map(({ key, existing }) => ifUnchanged(key, existing))
      : [noPutAfter(rangeOf(job, job.to), revision)];
  const deletion = job.kind === 'move' ? [{ requestDeleteRange: sources }] : [];
  return { compare: [...sourceCompares, ...destinationCompares], success: [...items.flatMap(putsOf), ...deletion] };
}

interface Cursor {
  readonly key: Bytes;
  readonly limit: number;
}

interface Page {
  readonly items: readonly Item[];
  /** The revision at which the source was read. The destination was read after it. */
  readonly revision: number;
  readonly next: Cursor | undefined;
}

/** The first page is small, because its values may be large. */
const firstPage = ({ from }: Relocation): Cursor => ({ key: from, limit: 8 });

function* readPage(job: Relocation, { key, limit }: Cursor, indexKeys: IndexKeys): Steps<Page> {
  const result = yield* read([{ requestRange: { ...rangeOf(job, job.from), key, limit } }]);
  const { kvs = [], more = false } = result.responses[0]?.responseRange ?? {};
  for (const source of kvs) indexKeys.add(source);
  const mapped = kvs.map((source) => ({ source, key: destinationOf(job, source.key) }));
  const existing = yield* lookUp(mapped.map(({ key }) => key));
  const found = mapped.map((item, i) => ({
    ...item,
    existing: existing[i],
    isOmitted: isOmitted(job, item.source, indexKeys),
    isDerived: indexKeys.has(item.source),
  }));
  const items = found.map((item) => ({
    ...item,
    isKept: item.isOmitted || (job.keepsNewer === true && isNewer(item)),
  }));
  const last = more ? kvs.at(-1) : undefined;
  const fitting = Math.floor((items.length * txnBytesMax) / items.reduce((bytes, item) => bytes + bytesOf(item), 1));
  const next = last && { key: endOfKey(last.key), limit: Math.max(1, Math.min(fitting, 4 * limit, batchKeysMax)) };
  return { items, revision: revisionOf(result), next };
}

function* countOf(job: Relocation, key: Bytes): Steps<Pick<Plan, 'keys' | 'revision'>> {
  const result = yield* read([{ requestRange: { ...rangeOf(job, key), countOnly: true } }]);
  return { keys: result.responses[0]?.responseRange?.count ?? 0, revision: revisionOf(result) };
}

/** The count includes the keys that the filter leaves out. It shows keys that a restore has brought back. */
function* hasNewKeys(job: Relocation, { revision, keys }: Plan): Steps<boolean> {
  const request = { ...rangeOf(job, job.from), minCreateRevision: revision + 1, keysOnly: true, limit: 1 };
  const { kvs = [], count = 0 } = (yield* read([{ requestRange: request }])).responses[0]?.responseRange ?? {};
  return kvs.length > 0 || count > keys;
}
