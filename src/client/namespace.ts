/** A key prefix with the full API: reads, writes, watches, leases, locks and elections. */
import { checkNoOptions } from '../base/call-options.js';
import type { CallOptions } from './caller.js';
import type { ClientEvents, ClientListener, ConnectionState, Monitor } from './channel/monitor.js';
import { channelDefaults } from './channel/options.js';
import { Collection } from './collection.js';
import { type Derivation, derivedOperation } from './commit/derived-operation.js';
import type { EtcdError } from './errors.js';
import { type CollectionOptions, IndexedCollection } from './indexes/indexed-collection.js';
import { jsonCodec, type StandardSchema } from './kv/codec.js';
import type { Key } from './kv/keys.js';
import type { Operation } from './kv/operation.js';
import { runStm, type Stm, type StmOptions } from './kv/stm.js';
import type { IfStorable } from './kv/storable.js';
import { Txn } from './kv/txn.js';
import type { Lease } from './lease/lease.js';
import { Leases } from './lease/leases.js';
import { Election } from './lock/election.js';
import { Lock } from './lock/lock.js';
import { type LockOptions, WaitQueue } from './lock/wait-queue.js';
import { checkCollectionOptions } from './mistyped-options.js';

/**
 * A view of the keys under one prefix. It also offers transactions, leases, locks and elections. A client is itself a
 * namespace.
 */
export class Namespace extends Collection {
  /** Returns a view that adds `prefix` to every key: `etcd.namespace('app/').get('x')` reads `app/x`. */
  namespace(prefix: Key): Namespace;
  namespace(prefix: Key, unexpected: object = {}): Namespace {
    checkNoOptions(unexpected);
    return new Namespace(this.parts, this.space.inner(prefix, this.space.codec));
  }

  /**
   * Returns a typed view of the keys under `prefix`, whose values are stored as JSON. A schema (Zod, Valibot, ArkType
   * or any other Standard Schema) validates values on both writes and reads.
   *
   *     const users = etcd.collection('users/', z.object({ name: z.string() }));
   *     await users.put('ada', { name: 'Ada' });
   *     (await users.get('ada'))?.value.name;
   *
   * Without a schema, the result has the type `never` if JSON would not preserve the values, for example because they
   * contain a `Date`, a `Map` or a `bigint`.
   */
  collection<Written, Read = Written>(prefix: Key, schema?: undefined): IfStorable<Read, Collection<Written, Read>>;
  collection<Written, Read = Written>(
    prefix: Key,
    schema: StandardSchema<Written, Read> | undefined,
  ): Collection<Written, Read>;
  /**
   * Returns a collection with indexes. `prefix` must not be empty. The indexes of `users/` are stored under
   * `users#index/`, so your user needs permission for that prefix too.
   *
   *     const users = etcd.collection('users/', User, { indexes: { email: { by: (user) => user.email, unique: true } } });
   */
  collection<Written, Read = Written, Name extends string = string>(
    prefix: Key,
    schema: StandardSchema<Written, Read>,
    options: CollectionOptions<Read, Name>,
  ): IndexedCollection<Written, Read, Name>;
  collection<Value, Name extends string = string>(
    prefix: Key,
    schema: undefined,
    options: CollectionOptions<Value, Name>,
  ): IfStorable<Value, IndexedCollection<Value, Value, Name>>;
  collection<Written, Read>(
    prefix: Key,
    schema?: StandardSchema<Written, Read>,
    options?: CollectionOptions<Read, string>,
  ): Collection<Written, Read> {
    if (schema !== undefined && typeof schema?.['~standard']?.validate !== 'function')
      throw new TypeError('the second argument of collection must be a Standard Schema or undefined');
    const space = this.space.inner(prefix, jsonCodec(schema));
    if (options === undefined) return new Collection(this.parts, space);
    checkCollectionOptions(options);
    if (typeof options?.indexes !== 'object') throw new TypeError('the options of collection must be { indexes }');
    // The indexes are stored beside the prefix, which would then be outside this namespace.
    if (prefix.length === 0) throw new TypeError('the prefix of an indexed collection must not be empty');
    return new IndexedCollection(this.parts, space, options.indexes);
  }

  /** Starts a transaction: `etcd.txn().if(...).then(...).else(...).commit()`. */
  txn(): Txn;
  txn(unexpected: object = {}): Txn {
    checkNoOptions(unexpected);
    return new Txn(this.parts, [], [], []);
  }

  /**
   * Runs a callback whose reads and writes take effect atomically (software transactional memory). If another client
   * makes a conflicting change in the meantime, the callback is run again, so it should have no other side effects.
   *
   *     const accounts = etcd.collection<number>('accounts/');
   *     await etcd.stm(async (stm) => {
   *       const balance = (await stm.get(accounts.at('ada'))) ?? 0;
   *       stm.put(accounts.at('ada'), balance - 10);
   *     });
   */
  stm<Result>(change: (stm: Stm) => Promise<Result> | Result, options: StmOptions = {}): Promise<Result> {
    return runStm(this.parts, change, options);
  }

  /** Manages leases by ID. To grant a lease and keep it alive, use `lease`. */
  get leases(): Leases {
    return new Leases(this.parts, this.space);
  }

  /**
   * Grants a lease and keeps it alive until it is revoked or this process exits. The attached keys are deleted when the
   * lease is revoked, or at most `ttlSeconds` after the process exits.
   *
   *     await using lease = await etcd.lease(10);
   *     await etcd.put('services/web/1', address, { lease });
   */
  lease(ttlSeconds: number, options: { readonly id?: bigint } & CallOptions = {}): Promise<Lease> {
    return this.leases.grantAndKeepAlive(ttlSeconds, options);
  }

  /**
   * Acquires a cluster-wide exclusive lock, waiting if necessary. The call also keeps waiting while the cluster is
   * unreachable.
   *
   *     await using lock = await etcd.lock('jobs/42', { signal });
   *
   * A lock named `jobs` keeps its keys under `jobs/`, one for the holder and one for each waiter. Any key that is
   * directly under that prefix and has a lease is treated as a holder or waiter. Keys that have another slash after the
   * prefix are ignored, so this client treats the locks `jobs` and `jobs/42` as independent. etcd's Go client does not:
   * when it locks `jobs`, it also waits for the holder of `jobs/42`.
   */
  async lock(name: string, options: LockOptions = {}): Promise<Lock> {
    return new Lock(await new WaitQueue(this, name).wait('', options));
  }

  /** Acquires a lock if it has no holder and no waiters. Otherwise resolves to undefined immediately. */
  async tryLock(name: string, options: LockOptions = {}): Promise<Lock | undefined> {
    const acquired = await new WaitQueue(this, name).tryAcquire('', options);
    return acquired && new Lock(acquired);
  }

  /** Returns the election with this name, to campaign in or to observe. */
  election(name: string): Election;
  election(name: string, unexpected: object = {}): Election {
    checkNoOptions(unexpected);
    return new Election(this, name);
  }

  /** Returns an operation that each commit plans anew. @internal */
  derived<Input, Result>(derivation: Derivation<Input>, like?: Operation<unknown>): Operation<Result> {
    return derivedOperation(derivation, like);
  }

  /** Makes `close` wait, up to the default request timeout, for work that must not be interrupted. @internal */
  finishBeforeClose(work: Promise<unknown>): void {
    this.parts.keeper.removals.add(work, channelDefaults.requestTimeoutMs);
  }

  /** The client's default timeout, for a recipe's write that takes several calls. @internal */
  get requestTimeoutMs(): number {
    return this.parts.requestTimeoutMs;
  }

  /** Whether the client is connected to a member. */
  get state(): ConnectionState {
    return this.parts.monitor.state;
  }

  /**
   * The error that is preventing the client from connecting or logging in, or is causing a retry. It is cleared when
   * the cluster responds again.
   */
  get lastError(): EtcdError | undefined {
    return this.parts.monitor.lastError;
  }

  /** The client's events, for recipes. All namespaces of one client return the same object. @internal */
  get monitor(): Monitor {
    return this.parts.monitor;
  }

  /**
   * Adds a listener for one of the client's events: `state`, `connect`, `disconnect`, `connectError`, `retry`, `login`,
   * `loginError`, `historyReset` or `close`. All namespaces of a client share its events.
   *
   *     etcd.on('disconnect', ({ endpoint, reason }) => console.warn(endpoint, reason));
   */
  on<Name extends keyof ClientEvents>(name: Name, listener: ClientListener<Name>): this {
    this.parts.monitor.on(name, listener);
    return this;
  }

  /** Adds a one-time listener. */
  once<Name extends keyof ClientEvents>(name: Name, listener: ClientListener<Name>): this {
    this.parts.monitor.once(name, listener);
    return this;
  }

  /** Removes a listener. */
  off<Name extends keyof ClientEvents>(name: Name, listener: ClientListener<Name>): this {
    this.parts.monitor.off(name, listener);
    return this;
  }

  /** An alias of `off`. The functions `once` and `on` from `node:events` need a method with this name. */
  removeListener<Name extends keyof ClientEvents>(name: Name, listener: ClientListener<Name>): this {
    return this.off(name, listener);
  }
}
