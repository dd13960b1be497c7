/** Software transactional memory: optimistic transactions that are retried on conflict. */

import type { Bytes } from '../../base/bytes.js';
import { checkOneOf } from '../../base/option-checks.js';
import type { CallOptions } from '../caller.js';
import { type Attempt, conflict, untilCommitted } from '../commit/attempt.js';
import { Commit } from '../commit/plan.js';
import { EtcdError } from '../errors.js';
import { checkDeleteOptions, checkStmGetOptions, checkStmOptions, checkStmPutOptions } from '../mistyped-options.js';
import type { ClientParts } from '../parts.js';
import type { Replaced } from './codec.js';
import type { Comparison } from './comparison.js';
import type { PendingPut } from './expiring-put.js';
import type { LeaseOptions } from './lease-options.js';
import type { KeyRef } from './operation.js';
import type { Pair } from './pair.js';
import type { FilterOptions } from './requests.js';
import { Txn } from './txn.js';

/**
 * - `serializable`: all reads see one revision. The transaction commits only if none of the keys that it read or wrote
 *   has changed since that revision.
 * - `repeatableReads`: the transaction commits only if each key that it read is unchanged since that read. Keys may be
 *   read at different revisions, so the callback may see an inconsistent state. In that case, the commit fails and the
 *   callback is run again.
 */
export type Isolation = 'serializable' | 'repeatableReads';

/** Options for `stm`. */
export interface StmOptions extends CallOptions {
  /** Default: `serializable`. */
  readonly isolation?: Isolation | undefined;
}

type AnyRef = KeyRef<never, unknown>;

/** Reads and writes are tracked by `id`, which a range lacks. */
function checkIsKey(ref: Pick<AnyRef, 'id'>): void {
  if (typeof ref?.id !== 'string')
    throw new TypeError("an stm takes references to single keys, such as etcd.at('key'): use txn for a range");
}

interface Write {
  /** Undefined for a deletion. */
  readonly put: PendingPut | undefined;
  /** What later reads in the same transaction find. */
  readonly pair: Pair<unknown> | undefined;
  readonly ref: AnyRef;
  /** The lease that the key has after this write. Undefined if it keeps the one that it had before the transaction. */
  readonly lease: LeaseOptions | undefined;
}

/** A pair as one collection decodes it. A callback may read a key both with and without its schema. */
interface View {
  readonly source: Pair<unknown>;
  readonly codec: object;
  readonly pair: Pair<unknown>;
}

/**
 * The handle through which an `stm` callback reads and writes. Refer to keys with `etcd.at(key)`, or with a
 * collection's `at`.
 */
export class Stm {
  readonly #attempt: Attempt;
  readonly #options: StmOptions & LeaseOptions;
  readonly #isSerializable: boolean;
  readonly #reads = new Map<string, { readonly pair: Pair<unknown> | undefined; readonly unchanged: Comparison }>();
  readonly #writes = new Map<string, Write>();
  /** The copies of each key's pairs that `get` has decoded, with the newest last. */
  readonly #views = new Map<string, View[]>();
  /** The revision of the first read. With `serializable`, later reads wait for it and use the same revision. */
  #firstRevision: Promise<number> | undefined;

  constructor(attempt: Attempt, options: StmOptions) {
    this.#attempt = attempt;
    this.#options = options;
    this.#isSerializable = options.isolation !== 'repeatableReads';
  }

  #getAll(refs: readonly AnyRef[], options: FilterOptions) {
    const { parts, deadline, contender } = this.#attempt;
    for (const { id } of refs) contender.beforeRead(id);
    const gets = refs.map((ref) => ref.get(options));
    return new Txn<typeof gets, []>(parts, [], gets, []).commit(deadline.remaining());
  }

  /**
   * Returns the value of a key, or undefined if it does not exist. Earlier writes in the same transaction are visible.
   */
  get<Read>(ref: KeyRef<never, Read>): Promise<Read | undefined>;
  async get<Read>(ref: KeyRef<never, Read>, options: object = {}): Promise<Read | undefined> {
    checkIsKey(ref);
    checkStmGetOptions(options);
    const { pair } = this.#writes.get(ref.id) ?? this.#reads.get(ref.id) ?? (await this.#read(ref));
    if (pair === undefined) return undefined;
    const views = this.#views.get(ref.id) ?? [];
    let view = views.find(({ source, codec }) => source === pair && codec === ref.codec);
    if (view === undefined) {
      view = { source: pair, codec: ref.codec, pair: ref.forUpdate(pair) };
      this.#views.set(ref.id, [...views, view]);
    }
    return view.pair.value as Read;
  }

  /** Describes what a put replaces. Its value may come from any earlier `get` of the key. */
  #replaced(keyId: string): Replaced | undefined {
    const { pair } = this.#writes.get(keyId) ?? this.#reads.get(keyId) ?? {};
    if (pair === undefined) return undefined;
    const seen = (this.#views.get(keyId) ?? []).map((view) => view.pair.replaced);
    const seenOutput = seen.findLast((each) => each.seenOutput)?.seenOutput;
    return { valueBytes: pair.valueBytes, keyId, seenOutput, hasSeenInput: seen.some((each) => each.hasSeenInput) };
  }

  async #read(ref: AnyRef) {
    const revision = this.#isSerializable && this.#firstRevision !== undefined ? await this.#firstRevision : undefined;
    const reading = this.#getAll([ref], { revision });
    if (this.#firstRevision === undefined) {
      this.#firstRevision = reading.then((done) => done.revision);
      // Avoid an unhandled rejection. The `await` below throws the same error.
      this.#firstRevision.catch(() => {});
    }
    const [pair] = (await reading).results;
    // If reads of one key overlap, keep the first result, because the callback may have used its value.
    const read = this.#reads.get(ref.id) ?? { pair, unchanged: ref.modRevision.equals(pair?.modRevision ?? 0) };
    this.#reads.set(ref.id, read);
    return read;
  }

  /** Writes a value. The key keeps its lease, unless you pass `ttlSeconds`, `lease` or `ignoreLease: false`. */
  put<Written, Read>(ref: KeyRef<Written, Read>, value: Written, options: LeaseOptions = {}): void {
    checkIsKey(ref);
    checkStmPutOptions(options);
    const { ttlSeconds, lease: id, ignoreLease } = options;
    const choosesLease = ttlSeconds !== undefined || id !== undefined || ignoreLease === false;
    const lease = choosesLease ? { ttlSeconds, lease: id, ignoreLease } : this.#writes.get(ref.id)?.lease;
    const shared = this.#options;
    if (lease === undefined && (shared.ttlSeconds ?? shared.lease) !== undefined)
      throw new TypeError("stm has no options 'ttlSeconds' and 'lease': pass them to each put");
    const detaches = (ignoreLease ?? shared.ignoreLease) === false;
    const put = ref.encodePut(value, lease ?? {}, this.#replaced(ref.id));
    const unstored = { version: 0, createRevision: 0, modRevision: 0, lease: 0n };
    const write = { ref, put, pair: ref.pairOf({ ...unstored, key: ref.fullKey, value: put.value as Bytes }) };
    this.#writes.set(ref.id, { ...write, lease: lease ?? (detaches ? {} : undefined) });
  }

  delete(ref: AnyRef): void;
  delete(ref: AnyRef, options: object = {}): void {
    checkIsKey(ref);
    checkDeleteOptions(options);
    this.#writes.set(ref.id, { ref, put: undefined, pair: undefined, lease: {} });
  }

  /** @internal */
  async commit(): Promise<boolean> {
    const writes = [...this.#writes.values()];
    const first = await this.#firstRevision;
    const revision = this.#isSerializable ? first : undefined;
    // etcd rejects `ignoreLease` for a new key, so a put that keeps the lease must know whether its key exists.
    const unread = writes.filter(({ ref, lease }) => lease === undefined && !this.#reads.has(ref.id));
    const found = await this.#modRevisionsOf(unread, revision);
    const conditions = [...this.#reads.values()].map(({ unchanged }) => unchanged);
    const { contender } = this.#attempt;
    for (const [id, { pair }] of this.#reads) contender.observe(id, pair?.modRevision ?? 0);
    for (const { ref } of writes) {
      const seen = found.get(ref.id);
      if (!this.#reads.has(ref.id)) contender.observe(ref.id, seen ?? revision ?? 0);
      if (revision !== undefined)
        conditions.push(seen === undefined ? ref.modRevision.lessThan(revision + 1) : ref.modRevision.equals(seen));
      else if (seen !== undefined) conditions.push(seen === 0 ? ref.version.equals(0) : ref.version.greaterThan(0));
    }
    const success = writes.map(({ ref, put, lease }) => {
      if (put === undefined) return ref.delete();
      const exists = found.get(ref.id) || this.#reads.get(ref.id)?.pair;
      return ref.putting(lease === undefined && exists ? { ...put, ignoreLease: true } : put);
    });
    const outcome = await new Commit({ conditions, success, failure: [] }).run(this.#attempt);
    return outcome !== conflict && outcome.succeeded;
  }

  /** Maps each key to its `modRevision`, or to 0 if it does not exist. */
  async #modRevisionsOf(writes: readonly Write[], revision: number | undefined): Promise<Map<string, number>> {
    if (writes.length === 0) return new Map();
    const { results } = await this.#getAll(
      writes.map(({ ref }) => ref),
      { revision, keysOnly: true },
    );
    return new Map(writes.map(({ ref }, at) => [ref.id, results[at]?.modRevision ?? 0]));
  }
}

/** Reruns `change` until it commits without a conflict. */
export async function runStm<Result>(
  parts: ClientParts,
  change: (stm: Stm) => Promise<Result> | Result,
  options: StmOptions,
): Promise<Result> {
  checkStmOptions(options);
  checkOneOf('isolation', options.isolation ?? 'serializable', ['serializable', 'repeatableReads']);
  return untilCommitted(parts, options, async (attempt) => {
    const stm = new Stm(attempt, options);
    try {
      const result = await attempt.callBack(() => change(stm));
      return (await stm.commit()) ? result : conflict;
    } catch (cause) {
      // Retry if the first read's revision was compacted during the attempt.
      if (cause instanceof EtcdError && cause.is('compacted')) return conflict;
      throw cause;
    }
  });
}
