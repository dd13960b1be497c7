/**
 * The steps that the Lock and Election services share: transactions, searches and waits, with the caller's permissions.
 * In etcd, a client inside the server takes these steps. `contender.ts` has the protocol that is built from them.
 */

import { create, fromBinary, type MessageInitShape, toBinary } from '@bufbuild/protobuf';
import type { Outcome } from '../apply/outcome.js';
import { keyOverheadBytes } from '../apply/quota.js';
import { type RequestField, requestField } from '../apply/request-field.js';
import { CallPermission } from '../auth/call-permission.js';
import type { Caller } from '../auth/caller.js';
import { type Bytes, concatBytes, utf8 } from '../base/bytes.js';
import { check } from '../base/check.js';
import { type LeaseId, noLease } from '../base/ids.js';
import { endOfKey, rangeEndOfPrefix } from '../base/keys/range-ends.js';
import type { TaskQueue } from '../base/tasks/task-queue.js';
import type { Budget, Work } from '../base/tasks/work.js';
import {
  Compare_CompareResult as CompareResult,
  type CompareSchema,
  Compare_CompareTarget as CompareTarget,
  DeleteRangeRequestSchema,
  LeaseGrantRequestSchema,
  TxnRequestSchema,
  type TxnResponse,
  TxnResponseSchema,
} from '../gen/etcdserverpb/rpc_pb.js';
import { backgroundContext, type ProposalWaiter } from '../member/ports/member-api.js';
import { type Admission, reasons } from '../member/proposals/admission.js';
import { KeyState, type KeyVisitor } from '../mvcc/key-index.js';
import { atOneRevision } from '../mvcc/one-revision.js';
import type { Store } from '../mvcc/store.js';
import type { WatchHub } from '../mvcc/watch/hub.js';
import { variantBit, type WatchSink, type WatchStream } from '../mvcc/watch/watcher.js';
import { bareError, type ErrorName, errors } from '../wire/errors.js';
import type { Call } from '../wire/grpc/service.js';
import { CallContext } from './call-context.js';
import { type UserLimits, WatchCount } from './clients/user-limits.js';
import { readFullBody } from './deferred-ranges.js';
import type { Responder } from './responder.js';

/** The TTL of a lease that the server grants itself and never renews: the default of `concurrency.NewSession`. */
const sessionTtlSeconds = 60n;

export interface AcquisitionDeps {
  readonly responder: Responder;
  readonly store: Store;
  readonly hub: WatchHub;
  readonly admission: Admission;
  readonly taskQueue: TaskQueue;
  readonly userLimits?: UserLimits | undefined;
  nextLeaseId(): LeaseId;
}

/** Callbacks of a step. Exactly one is called, in this turn or a later one. */
export interface Callbacks<T> {
  done(result: T): void;
  failed(error: ErrorName): void;
}

export type TxnResult = { readonly response: TxnResponse; readonly revision: number };
/** The revision that a search read at, and the key that it found, with its encoded `KeyValue`. */
export type SearchResult = {
  readonly revision: number;
  readonly found: { readonly key: Bytes; readonly kv: Bytes } | undefined;
};
type KeyRange = { readonly key: Bytes; readonly end: Bytes };
/** Ranks a key by its create revision. The search picks the lowest rank, and skips keys ranked `Infinity`. */
type Rank = (created: number) => number;
export type TxnInit = MessageInitShape<typeof TxnRequestSchema>;
type ProposalOptions = { readonly newLease?: LeaseId; readonly outlivesCall?: boolean };

export function prefixOf(name: Bytes): Bytes {
  return concatBytes([name, utf8('/')]);
}

/** The key of one caller. A negative lease is written with its sign, as Go prints it. */
export function keyUnder(prefix: Bytes, lease: LeaseId): Bytes {
  return concatBytes([prefix, utf8(lease.toString(16))]);
}

export function rejectWithBareError(call: Call, error: ErrorName): void {
  const { code, text } = bareError(error);
  call.fail(code, text);
}

/** A compare that holds if `key` was created at `revision`; with revision 0, if the key does not exist. */
export function createRevisionEquals(key: Bytes, revision: number | bigint): MessageInitShape<typeof CompareSchema> {
  const targetUnion = { case: 'createRevision', value: BigInt(revision) } as const;
  return { key, target: CompareTarget.CREATE, result: CompareResult.EQUAL, targetUnion };
}

/** The first key found by the range at `index` of a transaction. */
export function firstKvAt(response: TxnResponse, index: number): { create: number; value: Bytes } | undefined {
  const result = response.responses[index]?.response;
  check(result?.case === 'responseRange', 'a range in a transaction has a range as its response');
  const kv = result.value.kvs[0];
  return kv === undefined ? undefined : { create: Number(kv.createRevision), value: kv.value };
}

/** Runs the KV and lease requests of one Lock or Election call, with the caller's permissions. */
export class Acquisition {
  readonly deps: AcquisitionDeps;
  /** The caller's identity at the start of the call. Users and permissions may change before a later step runs. */
  readonly #caller: Caller;
  readonly #call: Call;
  readonly #watchCount = new WatchCount();

  constructor(deps: AcquisitionDeps, caller: Caller, call: Call) {
    this.deps = deps;
    this.#caller = caller;
    this.#call = call;
  }

  /** The caller's permission to read these keys, for as long as the call lasts. */
  permission(key: Bytes, end: Bytes): CallPermission {
    const { guard } = this.deps.responder;
    return new CallPermission(guard, this.#caller, (caller) => guard.checkRead(caller, key, end));
  }

  /**
   * Counts the call as a watch until `releaseWatch`, or rejects it and returns false. A lock checks this before it puts
   * its key, because after a later rejection the key could neither stay nor be safely deleted.
   */
  countAsWatch(): boolean {
    const error = this.deps.userLimits?.checkWatchLimit(this.#call, this.#caller, this.#watchCount);
    if (error === undefined) return true;
    this.releaseWatch();
    this.#call.fail(errors.quotaExceeded.code, error);
    return false;
  }

  releaseWatch(): void {
    this.#watchCount.moveTo(undefined);
  }

  /** Authenticates the caller and creates its `Acquisition`. Returns undefined if the call was rejected. */
  static of(
    deps: AcquisitionDeps,
    call: Call,
    onError = (error: ErrorName) => rejectWithBareError(call, error),
  ): Acquisition | undefined {
    const { guard } = deps.responder;
    const caller = guard.identify(call);
    if (typeof caller === 'string') onError(caller);
    // Later steps refresh the caller's auth revision, so the first step must not accept an old token.
    else if (caller.username !== '' && caller.authRevision < guard.revision) onError('authOldRevision');
    else return new Acquisition(deps, caller, call);
    return undefined;
  }

  /** Passes the caller's lease to `callbacks`, or grants a new one if the request has none. */
  resolveLease(requested: LeaseId, callbacks: Callbacks<LeaseId>): void {
    if (this.deps.responder.internalLeases.has(requested)) return callbacks.failed('leaseNotFound');
    if (requested !== noLease) {
      callbacks.done(requested);
      return;
    }
    const error = this.deps.responder.guard.checkUser(this.#caller);
    if (error !== undefined) return callbacks.failed(error);
    const ID = this.deps.nextLeaseId();
    const request = create(LeaseGrantRequestSchema, { ID, TTL: sessionTtlSeconds });
    const granted: Callbacks<Outcome> = { done: () => callbacks.done(ID), failed: (error) => callbacks.failed(error) };
    this.#propose(requestField.leaseGrant, toBinary(LeaseGrantRequestSchema, request), granted, { newLease: ID });
  }

  /** Proposes a transaction. `putBytes` is the size of the key and value that it puts. */
  txn(request: TxnInit, putBytes: number, callbacks: Callbacks<TxnResult>): void {
    const reason = this.deps.admission.admit('new', putBytes > 0 ? keyOverheadBytes + putBytes : 0, this.#call.usage);
    if (reason !== undefined) return callbacks.failed(reasons[reason]);
    this.#propose(requestField.txn, toBinary(TxnRequestSchema, create(TxnRequestSchema, request)), {
      done: (outcome) => {
        if (outcome.kind !== 'txn' && outcome.kind !== 'largeRead') return;
        callbacks.done({
          response: fromBinary(TxnResponseSchema, readFullBody(this.deps.store, outcome.body)),
          revision: outcome.revision,
        });
      },
      failed: (error) => callbacks.failed(error),
    });
  }

  /** Deletes `key`, and passes the resulting revision to `callbacks`. */
  deleteKey(key: Bytes, callbacks: Callbacks<number>): void {
    const request = toBinary(DeleteRangeRequestSchema, create(DeleteRangeRequestSchema, { key }));
    this.#propose(requestField.deleteRange, request, {
      done: (outcome) => callbacks.done(outcome.revision),
      failed: (error) => callbacks.failed(error),
    });
  }

  /** Deletes the key of a call that has given up, unless the key was written after `modRevision`. */
  withdraw(key: Bytes, modRevision: number): void {
    const targetUnion = { case: 'modRevision', value: BigInt(modRevision) } as const;
    const request = create(TxnRequestSchema, {
      compare: [{ key, target: CompareTarget.MOD, result: CompareResult.EQUAL, targetUnion }],
      success: [{ request: { case: 'requestDeleteRange', value: { key } } }],
    });
    const ignored = { done() {}, failed() {} };
    this.#propose(requestField.txn, toBinary(TxnRequestSchema, request), ignored, { outlivesCall: true });
  }

  /**
   * Waits for a linearizable read index, and checks that the caller may read these keys. Reports the store's revision.
   */
  read({ key, end }: KeyRange, callbacks: Callbacks<number>, permission = this.permission(key, end)): void {
    const { responder, store } = this.deps;
    // Use a background context, because a canceled call deletes its key only after the transport has ended it.
    const context = { ...backgroundContext, authorize: () => permission.error };
    const confirmed = () => callbacks.done(store.revision);
    responder.member.readIndex({ context, confirmed, failed: (error) => callbacks.failed(error) });
  }

  /** The revisions at which a key was created and last written, or undefined if it does not exist. */
  revisionsOf(key: Bytes): Pick<KeyState, 'create' | 'main'> | undefined {
    const { store } = this.deps;
    const state = new KeyState();
    return store.index.findAt(key, store.revision, state) ? state : undefined;
  }

  /** Finds the live key under `prefix` that was created first. */
  firstCreated(prefix: Bytes, callbacks: Callbacks<SearchResult>): void {
    this.#search(prefix, (created) => created, callbacks);
  }

  /** Finds the live key under `prefix` that was created last, but not after `createMax`. */
  lastCreated(prefix: Bytes, createMax: number, callbacks: Callbacks<SearchResult>): void {
    this.#search(prefix, (created) => (created > createMax ? Number.POSITIVE_INFINITY : -created), callbacks);
  }

  /** A linearizable search. There may be a million keys, deleted ones included, so it runs in slices. */
  #search(prefix: Bytes, rankOf: Rank, callbacks: Callbacks<SearchResult>): void {
    const { store, taskQueue } = this.deps;
    const range = { key: prefix, end: rangeEndOfPrefix(prefix) };
    const search = (budget: Budget) =>
      atOneRevision(store, (revision) => this.#findMin(range, rankOf, revision, budget));
    const permission = this.permission(range.key, range.end);
    const onResult = (result: SearchResult) => {
      const { error } = permission;
      if (error === undefined) callbacks.done(result);
      else callbacks.failed(error);
    };
    const start = () => this.#call.ended || taskQueue.compute(search, onResult);
    this.read(range, { done: start, failed: (error) => callbacks.failed(error) }, permission);
  }

  *#findMin({ key: prefix, end }: KeyRange, rankOf: Rank, revision: number, budget: Budget): Work<SearchResult> {
    const { store } = this.deps;
    let lowest = Number.POSITIVE_INFINITY;
    let best: { readonly key: Bytes; readonly main: number; readonly sub: number } | undefined;
    const visit: KeyVisitor = (key, { create, main, sub }) => {
      if (rankOf(create) >= lowest) return true;
      lowest = rankOf(create);
      best = { key: key.slice(), main, sub };
      return true;
    };
    for (let next: Bytes | undefined = prefix; next !== undefined;) {
      next = store.visitSome(next, end, revision, visit, budget);
      if (next !== undefined && budget.left <= 0) yield;
    }
    return { revision, found: best && { key: best.key, kv: store.getStored(best.main, best.sub).slice() } };
  }

  #propose(field: RequestField, bytes: Bytes, callbacks: Callbacks<Outcome>, options: ProposalOptions = {}): void {
    const { newLease, outlivesCall = false } = options;
    const { member, guard } = this.deps.responder;
    const caller = guard.refresh(this.#caller);
    if (typeof caller === 'string') return callbacks.failed(caller);
    const call = this.#call;
    const waiter: ProposalWaiter = {
      context: outlivesCall ? { ...backgroundContext, caller, span: call.span } : new CallContext(call, caller),
      applied: (outcome) => (outcome.kind === 'rejected' ? callbacks.failed(outcome.error) : callbacks.done(outcome)),
      failed: (error) => callbacks.failed(error),
    };
    const { userLimits } = this.deps;
    const admitted = userLimits && newLease ? userLimits.admitGrant(call, newLease, waiter) : waiter;
    if (admitted === undefined) callbacks.failed('quotaExceeded');
    else member.propose(field, bytes, 0, bytes.length, admitted);
  }
}

/** Waits until every key under a prefix that was created at or before a given revision is deleted. */
export class DeletionWaiter implements WatchSink {
  readonly writable = true;
  readonly #acquisition: Acquisition;
  readonly #prefix: Bytes;
  readonly #createMax: number;
  readonly #callbacks: Callbacks<void>;
  readonly #stream: WatchStream;
  #isDone = false;

  constructor(acquisition: Acquisition, prefix: Bytes, createMax: number, callbacks: Callbacks<void>) {
    this.#acquisition = acquisition;
    this.#prefix = prefix;
    this.#createMax = createMax;
    this.#callbacks = callbacks;
    this.#stream = acquisition.deps.hub.open(this);
    this.#findPredecessor();
  }

  get isDone(): boolean {
    return this.#isDone;
  }

  cancel(): void {
    if (this.#isDone) return;
    this.#isDone = true;
    this.#acquisition.deps.hub.close(this.#stream);
  }

  #findPredecessor(): void {
    this.#acquisition.lastCreated(this.#prefix, this.#createMax, {
      done: ({ found, revision }) => {
        if (this.#isDone) return;
        if (found !== undefined) return this.#watch(found.key, revision + 1);
        this.cancel();
        this.#callbacks.done();
      },
      failed: (error) => this.#fail(error),
    });
  }

  #watch(key: Bytes, startRevision: number): void {
    const { noPut } = variantBit;
    const range = { key, end: endOfKey(key), startRevision };
    this.#acquisition.deps.hub.watch(this.#stream, {
      ...range,
      id: 0,
      variant: noPut,
      progressNotify: false,
      fragment: false,
    });
  }

  /** The watch filters out puts, so this event is the deletion. */
  events(): void {
    const { hub } = this.#acquisition.deps;
    for (const id of [...this.#stream.watchers.keys()]) hub.cancel(this.#stream, id);
    this.#findPredecessor();
  }

  /** Searches again, because the compaction may have dropped the delete event. */
  compacted(): void {
    this.events();
  }

  #fail(error: ErrorName): void {
    if (this.#isDone) return;
    this.cancel();
    this.#callbacks.failed(error);
  }
}
