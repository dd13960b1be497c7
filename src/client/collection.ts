/** A typed view of keys and values. The root client and each namespace are collections too. */
import { kvService } from '../gen/api.js';
import { abortableGenerator } from './abortable-iterator.js';
import type { CallOptions } from './caller.js';
import { type Attempt, conflict, untilCommitted } from './commit/attempt.js';
import { Commit } from './commit/plan.js';
import { Deadline } from './deadline.js';
import { expiringPut, type PendingPut } from './kv/expiring-put.js';
import { getMany, type NamedPairs } from './kv/get-many.js';
import { bytesOf, isOneKey, type Key, type KeyPattern, type KeyRange, type Keys } from './kv/keys.js';
import { checkLeaseOptions, keepsLease, type LeaseOptions } from './kv/lease-options.js';
import { KeyRef, RangeRef } from './kv/operation.js';
import { pagesOf } from './kv/pages.js';
import { Pair } from './kv/pair.js';
import { readRange } from './kv/read-range.js';
import {
  type AttachOptions,
  attachRequest,
  type DeleteOptions,
  type DeleteResult,
  deleteRequest,
  deleteResult,
  type FilterOptions,
  type Listing,
  type ListOptions,
  listing,
  type PutOptions,
  type PutResult,
  putRequest,
  putResult,
  type ReadOptions,
  rangeRequest,
  type TtlOptions,
} from './kv/requests.js';
import type { Space } from './kv/space.js';
import { Txn } from './kv/txn.js';
import { Mirror, type MirrorOptions } from './mirror.js';
import {
  checkAtOptions,
  checkCountOptions,
  checkFollowOptions,
  checkRangeOptions,
  checkUpdateOptions,
  rejectPrefixOption,
} from './mistyped-options.js';
import type { ClientParts } from './parts.js';
import type { Limits } from './time-limit.js';
import { follow, type Step } from './watch/follow.js';
import { Watch, type WatchOptions } from './watch/watch.js';

/** Options for `update`, `create` and `replace`. The key keeps its lease unless you pass `ttlSeconds`, `lease` or `ignoreLease: false`. */
export type UpdateOptions = LeaseOptions & Pick<PutOptions, 'previous'>;

type OptionalKeys<Options> = [] | [keys: Keys | KeyPattern, options?: Options | undefined];

/** Selects all keys for a call without arguments. An argument that is undefined by mistake is still rejected. */
const orAllKeys = <Options>(args: OptionalKeys<Options>): [Keys | KeyPattern, (Options | undefined)?] =>
  args.length === 0 ? [{ prefix: '' }] : args;

/**
 * Reads, writes and watches keys whose values have one type. `Written` is the type that `put` accepts, and `Read` is
 * the type that `get` returns. Without arguments, `list`, `range`, `count`, `watch`, `follow` and `mirror` cover all
 * of its keys. They also take a pattern, such as `{ glob: 'logs/**.json' }`.
 */
export class Collection<Written = string | Uint8Array, Read = Uint8Array> {
  protected readonly parts: ClientParts;
  protected readonly space: Space<Written, Read>;

  constructor(parts: ClientParts, space: Space<Written, Read>) {
    this.parts = parts;
    this.space = space;
  }

  /** Returns the key-value pair, or undefined if the key does not exist. */
  async get(key: Key, options: ReadOptions & CallOptions = {}): Promise<Pair<Read> | undefined> {
    const { pairs } = await this.list(key, options);
    return pairs[0];
  }

  /**
   * Reads any number of keys at a single revision. A long list takes several requests, and the call fails with
   * `compacted` if that revision is compacted meanwhile.
   *
   *     const { pairs: [ada, bob] } = await users.getMany(['ada', 'bob']);
   */
  getMany(keys: Iterable<Key>, options: ReadOptions & CallOptions = {}): Promise<NamedPairs<Read>> {
    return getMany(this.parts.caller, this.space, keys, options);
  }

  /**
   * Returns a range in a single response, optionally sorted and filtered. Use `range` for ranges that may be large.
   *
   *     const { pairs, revision } = await etcd.list({ prefix: 'jobs/' }, { sortBy: 'createRevision', limit: 10 });
   */
  list(): Promise<Listing<Read>>;
  list(keys: Keys | KeyPattern, options?: ListOptions & CallOptions): Promise<Listing<Read>>;
  async list(...args: OptionalKeys<ListOptions & CallOptions>): Promise<Listing<Read>> {
    const [keys, options = {}] = orAllKeys(args);
    const request = rangeRequest(this.space.filteredSpan(keys), options);
    const response = await readRange(this.parts.caller, request, options);
    return listing(this.space, response, response.header?.revision ?? 0);
  }

  /**
   * Iterates over a range of any size, in key order and at a single revision. Pairs are fetched in pages, so memory use
   * stays low.
   *
   *     for await (const { key, value } of etcd.range({ prefix: 'config/' })) ...
   */
  range(): AsyncGenerator<Pair<Read>, void, undefined>;
  range(keys: Keys | KeyPattern, options?: FilterOptions & CallOptions): AsyncGenerator<Pair<Read>, void, undefined>;
  async *range(...args: OptionalKeys<FilterOptions & CallOptions>): AsyncGenerator<Pair<Read>, void, undefined> {
    const [keys, options = {}] = orAllKeys(args);
    const request = rangeRequest(this.space.filteredSpan(keys), options);
    checkRangeOptions(options);
    for await (const { kvs } of pagesOf(this.parts.caller, request, options))
      for (const stored of kvs) yield this.space.pair(stored);
  }

  /** Returns the number of keys in a range. */
  count(): Promise<number>;
  count(keys: Keys | KeyPattern, options?: ReadOptions & CallOptions): Promise<number>;
  async count(...args: OptionalKeys<ReadOptions & CallOptions>): Promise<number> {
    const [keys, options = {}] = orAllKeys(args);
    checkCountOptions(options);
    const request = { ...rangeRequest(this.space.filteredSpan(keys), options), countOnly: true };
    const { count } = await readRange(this.parts.caller, request, options);
    return count;
  }

  /**
   * Writes a value, creating the key if necessary.
   *
   *     await etcd.put('sessions/ada', token, { ttlSeconds: 60 });
   */
  async put(key: Key, value: Written, options: PutOptions & TtlOptions & CallOptions = {}): Promise<PutResult<Read>> {
    const request = putRequest(this.space, this.space.span(key), value, options);
    const { ttlSeconds } = options;
    const response = await (ttlSeconds === undefined
      ? this.parts.caller.call(kvService.put, request, options)
      : expiringPut(this.parts, { ...request, ttlSeconds }, options));
    return putResult(this.space, response, response.header?.revision ?? 0);
  }

  /**
   * Writes a value only if the key does not exist. Resolves to undefined if it does.
   *
   *     if (await etcd.create('seats/12', 'ada')) console.log('yours');
   */
  async create(key: Key, value: Written, options?: UpdateOptions & CallOptions): Promise<PutResult<Read> | undefined> {
    checkUpdateOptions(options ?? {});
    return this.putAt(key, 0, this.planUpdate(key, undefined, value, options ?? {}), options ?? {});
  }

  /**
   * Writes a value only if its key has not been modified or deleted since you read the pair `old`. Resolves to
   * undefined otherwise. As with `update`, the key keeps its lease by default.
   *
   *     const old = await users.get('ada');
   *     if (old) await users.replace(old, { name: 'Ada Lovelace' });
   */
  async replace(
    old: { readonly key: Key; readonly modRevision: number },
    value: Written,
    options?: UpdateOptions & CallOptions,
  ): Promise<PutResult<Read> | undefined> {
    if (!(Number.isSafeInteger(old?.modRevision) && old.modRevision > 0))
      throw new TypeError('replace takes the pair that you have read, or its key and modRevision');
    checkUpdateOptions(options ?? {});
    const key = old instanceof Pair ? old.keyBytes : old.key;
    return this.putAt(key, old.modRevision, this.planUpdate(key, old, value, options ?? {}), options ?? {});
  }

  /** Sends a put if its key has this `modRevision`, which is 0 for a key that does not exist. @internal */
  async putAt(
    key: Key,
    modRevision: number,
    put: PendingPut,
    options: CallOptions,
  ): Promise<PutResult<Read> | undefined> {
    const ref = this.at(key);
    const txn = new Txn<[], []>(this.parts, [ref.modRevision.equals(modRevision)], [], []).then(ref.putting(put));
    return (await txn.commit(new Deadline(options).shared)).results[0];
  }

  /**
   * Attaches a key to another lease without changing its value. Pass undefined as `lease` to detach the key from its
   * lease. Rejects with `keyNotFound` if the key does not exist.
   *
   *     await etcd.attach('services/web/1', await etcd.lease(10));
   */
  async attach(
    key: Key,
    lease: PutOptions['lease'],
    options: AttachOptions & CallOptions = {},
  ): Promise<PutResult<Read>> {
    const request = attachRequest(this.space.span(key), lease, options);
    const response = await this.parts.caller.call(kvService.put, request, options);
    return putResult(this.space, response, response.header?.revision ?? 0);
  }

  /** Deletes a key or a range. Deleting a key that does not exist is not an error. */
  async delete(keys: Keys, options: DeleteOptions & CallOptions = {}): Promise<DeleteResult<Read>> {
    const request = deleteRequest(this.space.span(keys), options);
    const response = await this.parts.caller.call(kvService.deleteRange, request, options);
    return deleteResult(this.space, response, response.header?.revision ?? 0);
  }

  /**
   * Atomically updates a value. The client reads the key, passes the pair to your function `change`, and writes the
   * value that `change` returns. If another client changes the key in the meantime, `change` is called again with the
   * key's latest pair. If `change` returns undefined, nothing is written. The key keeps its lease, unless you pass
   * `ttlSeconds`, `lease` or `ignoreLease: false`. Stored fields that the schema does not know are kept too.
   *
   *     await users.update('ada', (old) => old && { ...old.value, name: 'Ada Lovelace' });
   */
  async update(
    key: Key,
    change: (old: Pair<Read> | undefined) => Written | undefined | Promise<Written | undefined>,
    options: UpdateOptions & CallOptions = {},
  ): Promise<PutResult<Read> | undefined> {
    checkUpdateOptions(options);
    checkLeaseOptions(options);
    const plan = async (pair: Pair<Read> | undefined) => {
      const old = pair && this.at(bytesOf(key)).forUpdate(pair);
      const value = await change(old);
      return value === undefined ? undefined : this.planUpdate(key, old, value, options);
    };
    return this.rewrite(key, plan, options);
  }

  /** Returns the put that replaces `old`, which is undefined if the key does not exist. @internal */
  planUpdate(key: Key, old: object | undefined, value: Written, options: UpdateOptions): PendingPut {
    checkLeaseOptions(options);
    const ignoreLease = keepsLease(old !== undefined, options);
    return this.at(bytesOf(key)).encodePut(
      value,
      { ...options, ignoreLease },
      old instanceof Pair ? old.replaced : undefined,
    );
  }

  /** Like `update`, but each attempt chooses its own put. `yieldMsMax` limits the wait for other writers. @internal */
  async rewrite(
    key: Key,
    plan: (old: Pair<Read> | undefined) => PendingPut | undefined | Promise<PendingPut | undefined>,
    options: CallOptions,
    yieldMsMax?: number,
  ): Promise<PutResult<Read> | undefined> {
    const ref = this.at(bytesOf(key));
    const run = async (attempt: Attempt) => {
      const old = await attempt.read(ref);
      const put = await attempt.callBack(() => plan(old));
      if (put === undefined) return undefined;
      const outcome = await new Commit({ conditions: [], success: [ref.putting(put)], failure: [] }).run(attempt);
      return outcome === conflict ? conflict : (outcome.results[0] as PutResult<Read>);
    };
    return untilCommitted(this.parts, options, run, yieldMsMax);
  }

  /** An object that all views of one client share, and no others. @internal */
  get clientId(): object {
    return this.parts;
  }

  /** Returns a reference to a key or range for use in transactions: `etcd.at('config/colour').version.equals(0)`. */
  at(key: Key): KeyRef<Written, Read>;
  at(range: KeyRange): RangeRef<Written, Read>;
  at(keys: Keys, unexpected?: unknown): KeyRef<Written, Read> | RangeRef<Written, Read> {
    checkAtOptions(unexpected);
    return isOneKey(keys) ? new KeyRef(this.space, keys) : new RangeRef(this.space, keys);
  }

  /**
   * Watches a key or a range, from now or from a given revision. The watch resumes automatically when members restart,
   * and never misses or repeats a change.
   *
   *     for await (const { type, key, pair } of etcd.watch({ prefix: 'config/' }, { signal })) ...
   */
  watch(): Watch<Read>;
  watch(keys: Keys | KeyPattern, options?: WatchOptions): Watch<Read>;
  watch(...args: OptionalKeys<WatchOptions>): Watch<Read> {
    const [keys, options = {}] = orAllKeys(args);
    return new Watch(this.parts.watches, this.space, keys, options);
  }

  /**
   * Yields the current contents of a range, followed by its changes. It first yields a `reset` marker, then a put for
   * each existing pair, and then a `current` marker to show that the contents are complete. After that, it yields the
   * changes as they happen. The sequence starts over with `reset` if a compaction removed changes before the client
   * received them, or if the cluster was restored from a backup. If you only want the range in a map, use `mirror`
   * instead.
   *
   * `timeoutMs` applies only until the first `current` marker.
   */
  follow(): AsyncIterableIterator<Step<Read>, undefined>;
  follow(keys: Keys | KeyPattern, limits?: Limits): AsyncIterableIterator<Step<Read>, undefined>;
  follow(...args: OptionalKeys<Limits>): AsyncIterableIterator<Step<Read>, undefined> {
    const [keys, limits = {}] = orAllKeys(args);
    checkFollowOptions(limits);
    rejectPrefixOption('follow', limits);
    return this.#follow(keys, limits, () => {});
  }

  #follow(keys: Keys | KeyPattern, { signal, timeoutMs }: Limits, onOpen: (watch: Watch<Read>) => void) {
    const { space, parts } = this;
    const watch = (options: WatchOptions) => {
      const watch = this.watch(keys, options);
      onOpen(watch);
      return watch;
    };
    const target = { caller: parts.caller, space, keys, watch, lastReset: () => parts.watches.lastReset };
    return abortableGenerator((signal) => follow(target, signal, timeoutMs), signal);
  }

  /**
   * Keeps an in-memory copy of a range: a read-only `Map` that updates automatically.
   *
   *     using config = etcd.mirror({ prefix: 'config/' });
   *     await config.ready;
   *     config.get('config/colour')?.text();
   *
   * Aborting `signal` closes the mirror. `timeoutMs` applies only to the wait for `ready`.
   */
  mirror(): Mirror<Read>;
  mirror(keys: Keys | KeyPattern, options?: MirrorOptions): Mirror<Read>;
  mirror(...args: OptionalKeys<MirrorOptions>): Mirror<Read> {
    const [keys, options = {}] = orAllKeys(args);
    checkFollowOptions(options);
    rejectPrefixOption('mirror', options);
    const lastError = () => this.parts.monitor.lastError;
    return new Mirror((onOpen) => this.#follow(keys, options, onOpen), options.signal, lastError, options.keepLastGood);
  }
}
