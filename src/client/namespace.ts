/** A part of the key space with all that one can do in it. */
import type { CallOptions } from './caller.js';
import type { ClientEvents, ClientListener, ConnectionState } from './channel/monitor.js';
import { Collection } from './collection.js';
import type { EtcdError } from './errors.js';
import { jsonCodec, type StandardSchema } from './kv/codec.js';
import type { Key } from './kv/keys.js';
import { runStm, type Stm, type StmOptions } from './kv/stm.js';
import { Txn } from './kv/txn.js';
import type { Lease } from './lease/lease.js';
import { Leases } from './lease/leases.js';
import { Election } from './lock/election.js';
import { Lock } from './lock/lock.js';
import { type LockOptions, WaitQueue } from './lock/wait-queue.js';

export class Namespace extends Collection {
  /** The keys that begin with `prefix`, by the rest of their names: `etcd.namespace('app/').get('x')` reads `app/x`. */
  namespace(prefix: Key): Namespace {
    return new Namespace(this.parts, this.space.inner(prefix, this.space.codec));
  }

  /**
   * The keys that begin with `prefix`, by the rest of their names, with values of one type. They are stored as JSON. A
   * schema (Zod, Valibot, ArkType or any other Standard Schema) checks them when they are written and when they are read.
   *
   *     const users = etcd.collection('users/', z.object({ name: z.string() }));
   *     await users.put('ada', { name: 'Ada' });
   *     (await users.get('ada'))?.value.name;
   */
  collection<Written, Read = Written>(prefix: Key, schema?: StandardSchema<Written, Read>): Collection<Written, Read> {
    return new Collection(this.parts, this.space.inner(prefix, jsonCodec(schema)));
  }

  /** Begins a transaction: `etcd.txn().if(...).then(...).else(...).commit()`. */
  txn(): Txn {
    return new Txn(this.parts.caller, [], [], []);
  }

  /**
   * Runs code that reads and writes keys as if nobody else did. If somebody has interfered, it is run again, so it should
   * do nothing but read, think and write.
   *
   *     const accounts = etcd.collection<number>('accounts/');
   *     await etcd.stm(async (stm) => {
   *       const balance = (await stm.get(accounts.at('ada'))) ?? 0;
   *       stm.put(accounts.at('ada'), balance - 10);
   *     });
   */
  stm<Result>(change: (stm: Stm) => Promise<Result> | Result, options: StmOptions = {}): Promise<Result> {
    return runStm(() => this.txn(), change, options);
  }

  /** Leases by their ids. `lease` grants one and keeps it alive. */
  get leases(): Leases {
    return new Leases(this.parts, this.space);
  }

  /**
   * Grants a lease and keeps it alive until it is revoked or this process ends. The keys that are put with it are deleted
   * at most `ttlSeconds` later.
   *
   *     await using lease = await etcd.lease(10);
   *     await etcd.put('services/web/1', address, { lease });
   */
  lease(ttlSeconds: number, options: { readonly id?: bigint } & CallOptions = {}): Promise<Lease> {
    return this.leases.grantAndKeepAlive(ttlSeconds, options);
  }

  /**
   * Waits for a lock that one process in the whole cluster holds at a time.
   *
   *     await using lock = await etcd.lock('jobs/42', { signal });
   *
   * The locks `jobs` and `jobs/42` are independent, but a Go program that locks `jobs` waits for both. Any other key
   * directly below `jobs/` that has a lease counts as a holder of `jobs`. While the cluster cannot be reached, this waits.
   */
  async lock(name: string, options: LockOptions = {}): Promise<Lock> {
    return new Lock(await new WaitQueue(this, name).wait('', options));
  }

  /** Takes a lock if nobody holds it or waits for it. Otherwise resolves to undefined at once. */
  async tryLock(name: string, options: LockOptions = {}): Promise<Lock | undefined> {
    const acquired = await new WaitQueue(this, name).tryAcquire('', options);
    return acquired && new Lock(acquired);
  }

  /** Names an election, to take part in it or to watch it. */
  election(name: string): Election {
    return new Election(this, name);
  }

  /** Whether the client is connected to a member. */
  get state(): ConnectionState {
    return this.parts.monitor.state;
  }

  /** Why the client cannot connect or log in, or is repeating a call. Undefined once the cluster has answered again. */
  get lastError(): EtcdError | undefined {
    return this.parts.monitor.lastError;
  }

  /**
   * Listens for one of the `ClientEvents`. All namespaces of a client share them.
   *
   *     etcd.on('disconnect', ({ endpoint, reason }) => console.warn(endpoint, reason));
   */
  on<Name extends keyof ClientEvents>(name: Name, listener: ClientListener<Name>): this {
    this.parts.monitor.on(name, listener);
    return this;
  }

  /** Listens for the next event with this name. */
  once<Name extends keyof ClientEvents>(name: Name, listener: ClientListener<Name>): this {
    this.parts.monitor.once(name, listener);
    return this;
  }

  /** Removes a listener. */
  off<Name extends keyof ClientEvents>(name: Name, listener: ClientListener<Name>): this {
    this.parts.monitor.off(name, listener);
    return this;
  }

  /** The same as `off`, under the name that `once` and `on` of `node:events` call. */
  removeListener<Name extends keyof ClientEvents>(name: Name, listener: ClientListener<Name>): this {
    return this.off(name, listener);
  }
}
