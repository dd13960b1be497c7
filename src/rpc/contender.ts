/**
 * One `Lock` or `Campaign` call, from its request until the caller holds the name.
 *
 * A caller acquires a name by owning the oldest key under it. The key is named after the caller's lease. Every other
 * caller waits for the deletion of the key that was created just before its own, so a release wakes only one of them.
 *
 *     name/694d7a2f   created at 5   holds the name
 *     name/694d7a31   created at 8   waits for the key above
 *     name/694d7a2c   created at 9   waits for the key above
 *
 * A canceled call deletes its key. But a retry with the same lease has the same key, and may have won the name at another
 * member long before this one notices the cancellation. etcd then deletes the key of the holder. Three rules prevent that:
 *
 * 1. A call that finds its key already there writes it again. A canceled call deletes the key only if its own write is
 *    still the last one.
 * 2. A call succeeds only if its own write is the last one at a time when the key is the oldest. So no earlier write
 *    leads to a deletion any more.
 * 3. A call that writes an existing key and finds it to be the oldest succeeds at once. So no later write leads to one either.
 *
 * As in etcd, a call that is canceled before it knows the result of its write leaves the key alone.
 */
import { type Bytes, equalBytes, noBytes } from '../base/bytes.js';
import { type LeaseId, noLease } from '../base/ids.js';
import { rangeEndOfPrefix } from '../base/keys/range-ends.js';
import {
  RangeRequest_SortOrder as SortOrder,
  RangeRequest_SortTarget as SortTarget,
} from '../gen/etcdserverpb/rpc_pb.js';
import type { ErrorName } from '../wire/errors.js';
import type { Call } from '../wire/grpc/service.js';
import {
  type Acquisition,
  createRevisionEquals,
  DeletionWaiter,
  firstKvAt,
  keyUnder,
  prefixOf,
  rejectWithBareError,
  type TxnInit,
  type TxnResult,
} from './acquisition.js';
import { BlockingCall } from './blocking-method.js';

/** The key with which a caller holds a name. */
export interface HeldKey {
  readonly key: Bytes;
  readonly lease: LeaseId;
  readonly createRevision: number;
  /** The revision of this call's last write. */
  readonly modRevision: number;
  /** The revision at which the key was seen to be the oldest. */
  readonly revision: number;
}

export interface Contest {
  readonly kind: 'lock' | 'election';
  readonly name: Bytes;
  readonly lease: LeaseId;
  /** The value of a candidate's key. */
  readonly value?: Bytes;
  encodeResponse(held: HeldKey): Bytes;
}

const keyLostErrors = { lock: 'sessionExpired', election: 'electionNotLeader' } as const;

export class Contender extends BlockingCall {
  readonly #acquisition: Acquisition;
  readonly #call: Call;
  readonly #contest: Contest;
  readonly #prefix: Bytes;
  #key: Bytes = noBytes;
  #lease = noLease;
  /** Set while the key waits for older keys to be deleted. Only then does a cancellation delete it. */
  #waiting: { readonly waiter: DeletionWaiter; readonly modRevision: number } | undefined = undefined;

  constructor(acquisition: Acquisition, call: Call, contest: Contest) {
    super();
    this.#acquisition = acquisition;
    this.#call = call;
    this.#contest = contest;
    this.#prefix = prefixOf(contest.name);
    acquisition.resolveLease(contest.lease, {
      done: (lease) => {
        this.#lease = lease;
        this.#key = keyUnder(this.#prefix, lease);
        this.#create();
      },
      failed: (error) => this.#reject(error),
    });
  }

  cancel(byServer: boolean): void {
    this.#acquisition.releaseWatch();
    const waiting = this.#waiting;
    this.#waiting = undefined;
    waiting?.waiter.cancel();
    if (waiting !== undefined && !byServer) this.#acquisition.withdraw(this.#key, waiting.modRevision);
  }

  /** Creates the key with etcd's transaction. It changes no existing key, because it may apply after the call has ended. */
  #create(): void {
    const { kind, value = noBytes } = this.#contest;
    const key = this.#key;
    const getOwner = kind === 'lock' ? [getOldest(this.#prefix)] : [];
    const request = {
      compare: [createRevisionEquals(key, 0)],
      success: [this.#put(value), ...getOwner],
      failure: [{ request: { case: 'requestRange', value: { key } } } as const, ...getOwner],
    };
    this.#txn(request, value, ({ response, revision }) => {
      const existing = response.succeeded ? undefined : firstKvAt(response, 0);
      if (existing !== undefined) {
        const isNewValue = kind === 'election' && !equalBytes(existing.value, value);
        // If an earlier call deletes the key first, this one joins the queue anew.
        this.#rewrite(existing.create, isNewValue ? value : undefined, () => this.#create());
      } else if (kind === 'lock' && firstKvAt(response, 1)?.create === revision) this.#respond(revision, revision);
      else this.#wait(revision, revision);
    });
  }

  /** Writes an existing key, which keeps its place in the queue. Without `value`, the key also keeps its value. */
  #rewrite(createRevision: number, value: Bytes | undefined, ifDeleted: () => void): void {
    const request = {
      compare: [createRevisionEquals(this.#key, createRevision)],
      success: [this.#put(value), getOldest(this.#prefix)],
    };
    this.#txn(request, value ?? noBytes, ({ response, revision }) => {
      if (!response.succeeded) ifDeleted();
      else if (firstKvAt(response, 1)?.create === createRevision) this.#respond(createRevision, revision);
      else this.#wait(createRevision, revision);
    });
  }

  #wait(createRevision: number, modRevision: number): void {
    const waiter = new DeletionWaiter(this.#acquisition, this.#prefix, createRevision - 1, {
      done: () => this.#confirm(createRevision, modRevision),
      failed: (error) => {
        this.#waiting = undefined;
        // Delete a lock's key, because a retry on another member would be denied too.
        if (error === 'permissionDenied' && this.#contest.kind === 'lock' && !this.#call.ended)
          this.#acquisition.withdraw(this.#key, modRevision);
        this.#reject(error);
      },
    });
    // The search may have ended at once.
    if (!waiter.isDone) this.#waiting = { waiter, modRevision };
  }

  /**
   * All older keys are deleted, but the caller's own key may be too. etcd's `Campaign` omits this check, and then tells
   * both this caller and the next one that they lead.
   */
  #confirm(createRevision: number, modRevision: number): void {
    if (this.#call.ended) return;
    this.#waiting = undefined;
    const rejectAsLost = () => this.#reject(keyLostErrors[this.#contest.kind]);
    const current = this.#acquisition.revisionsOf(this.#key);
    if (current?.create !== createRevision) rejectAsLost();
    else if (current.main === modRevision)
      this.#respond(createRevision, modRevision, this.#acquisition.deps.store.revision);
    // Keep the value. If this is the abandoned call, its retry may lead already, and have proclaimed a newer value.
    else this.#rewrite(createRevision, undefined, rejectAsLost);
  }

  #put(value: Bytes | undefined) {
    const content = value === undefined ? { ignoreValue: true } : { value };
    return { request: { case: 'requestPut', value: { key: this.#key, lease: this.#lease, ...content } } } as const;
  }

  #txn(request: TxnInit, value: Bytes, done: (result: TxnResult) => void): void {
    if (this.#call.ended) return;
    this.#acquisition.txn(request, this.#key.length + value.length, {
      done: (result) => this.#call.ended || done(result),
      failed: (error) => this.#reject(error),
    });
  }

  #respond(createRevision: number, modRevision: number, revision = modRevision): void {
    this.#acquisition.releaseWatch();
    const held = { key: this.#key, lease: this.#lease, createRevision, modRevision, revision };
    this.#call.reply(this.#contest.encodeResponse(held));
  }

  #reject(error: ErrorName): void {
    this.#acquisition.releaseWatch();
    rejectWithBareError(this.#call, error);
  }
}

/** Reads the key that holds the name. */
function getOldest(prefix: Bytes) {
  const order = { sortOrder: SortOrder.ASCEND, sortTarget: SortTarget.CREATE };
  const value = { key: prefix, rangeEnd: rangeEndOfPrefix(prefix), limit: 1n, ...order };
  return { request: { case: 'requestRange', value } } as const;
}
