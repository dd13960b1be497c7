/** `v3lockpb.Lock`: distributed locks. The holder owns a leased key under the lock's name. */

import { create, toBinary } from '@bufbuild/protobuf';
import { type Bytes, noBytes } from '../base/bytes.js';
import type { LeaseId } from '../base/ids.js';
import { rangeEndOfPrefix } from '../base/keys/range-ends.js';
import {
  RangeRequest_SortOrder as SortOrder,
  RangeRequest_SortTarget as SortTarget,
} from '../gen/etcdserverpb/rpc_pb.js';
import {
  LockRequestSchema,
  LockResponseSchema,
  UnlockRequestSchema,
  UnlockResponseSchema,
} from '../gen/v3lockpb/v3lock_pb.js';
import type { ErrorName } from '../wire/errors.js';
import type { Call, Method } from '../wire/grpc/service.js';
import {
  Acquisition,
  type AcquisitionDeps,
  createRevisionEquals,
  DeletionWaiter,
  firstKvAt,
  keyUnder,
  prefixOf,
  rejectWithBareError,
  type TxnResult,
} from './acquisition.js';
import { BlockingCall, BlockingMethod } from './blocking-method.js';
import { generatedHeader, unguardedMethod } from './generated-method.js';

export function lockMethods(deps: AcquisitionDeps): [string, Method][] {
  return [
    [
      '/v3lockpb.Lock/Lock',
      new BlockingMethod('unary', deps.responder, LockRequestSchema, (call, { name, lease }) => {
        const acquisition = Acquisition.of(deps, call);
        return acquisition?.countAsWatch() ? new Lock(acquisition, call, name, lease as LeaseId) : undefined;
      }),
    ],
    ['/v3lockpb.Lock/Unlock', unlockMethod(deps)],
  ];
}

function unlockMethod(deps: AcquisitionDeps): Method {
  const { responder } = deps;
  return unguardedMethod(responder, UnlockRequestSchema, UnlockResponseSchema, ({ key }, reply) => {
    const { call } = reply;
    if (key.length === 0) {
      rejectWithBareError(call, 'emptyKey');
      return;
    }
    Acquisition.of(deps, call)?.deleteKey(key, {
      done: (revision) => reply.send({ header: generatedHeader(responder, revision) }),
      failed: (error) => rejectWithBareError(call, error),
    });
  });
}

/** One call of `Lock`, from its request until the caller holds the lock. */
class Lock extends BlockingCall {
  readonly #acquisition: Acquisition;
  readonly #call: Call;
  readonly #prefix: Bytes;
  #key: Bytes = noBytes;
  /** Set while the caller's key waits for older keys to be deleted. */
  #waiter: DeletionWaiter | undefined = undefined;

  constructor(acquisition: Acquisition, call: Call, name: Bytes, lease: LeaseId) {
    super();
    this.#acquisition = acquisition;
    this.#call = call;
    this.#prefix = prefixOf(name);
    acquisition.resolveLease(lease, {
      done: (granted) => this.#acquire(granted),
      failed: (error) => this.#reject(error),
    });
  }

  cancel(byServer: boolean): void {
    this.#acquisition.releaseWatch();
    this.#waiter?.cancel();
    if (this.#waiter !== undefined && !byServer) this.#release();
  }

  #acquire(lease: LeaseId): void {
    if (this.#call.ended) return;
    const key = keyUnder(this.#prefix, lease);
    this.#key = key;
    const owner = {
      key: this.#prefix,
      rangeEnd: rangeEndOfPrefix(this.#prefix),
      limit: 1n,
      sortOrder: SortOrder.ASCEND,
      sortTarget: SortTarget.CREATE,
    };
    const getOwner = { request: { case: 'requestRange', value: owner } } as const;
    this.#acquisition.txn(
      {
        compare: [createRevisionEquals(key, 0)],
        success: [{ request: { case: 'requestPut', value: { key, lease } } }, getOwner],
        failure: [{ request: { case: 'requestRange', value: { key } } }, getOwner],
      },
      key.length,
      { done: (txn) => this.#onKeyPut(txn), failed: (error) => this.#reject(error) },
    );
  }

  #onKeyPut({ response, revision }: TxnResult): void {
    if (this.#call.ended) return;
    const created = response.succeeded ? revision : (firstKvAt(response, 0)?.create ?? 0);
    if (firstKvAt(response, 1)?.create === created) {
      this.#respond(revision);
      return;
    }
    this.#waiter = new DeletionWaiter(this.#acquisition, this.#prefix, created - 1, {
      done: () => this.#confirm(created),
      failed: (error) => this.#waitFailed(error),
    });
  }

  /** All older keys are deleted. Now makes sure that the caller's own key has not been deleted in the meantime. */
  #confirm(created: number): void {
    this.#acquisition.read(
      { key: this.#key, end: noBytes },
      {
        done: (revision) => {
          if (this.#call.ended) return;
          if (!this.#acquisition.isQueued(this.#key, created)) this.#reject('sessionExpired');
          else this.#respond(revision);
        },
        failed: (error) => this.#waitFailed(error),
      },
    );
  }

  #waitFailed(error: ErrorName): void {
    // Delete the key, because a retry on another member would be denied too.
    if (error === 'permissionDenied' && !this.#call.ended) this.#release();
    this.#reject(error);
  }

  #release(): void {
    this.#acquisition.outliveCall().deleteKey(this.#key, { done: () => {}, failed: () => {} });
  }

  #respond(revision: number): void {
    const header = generatedHeader(this.#acquisition.deps.responder, revision);
    this.#acquisition.releaseWatch();
    this.#call.reply(toBinary(LockResponseSchema, create(LockResponseSchema, { header, key: this.#key })));
  }

  #reject(error: ErrorName): void {
    this.#acquisition.releaseWatch();
    rejectWithBareError(this.#call, error);
  }
}
