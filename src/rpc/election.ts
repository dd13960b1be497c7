/**
 * `v3electionpb.Election`: each candidate puts a key with its value under the election's name. The oldest such key is
 * the leader's.
 */
import { create, toBinary } from '@bufbuild/protobuf';
import { type Bytes, equalBytes, noBytes } from '../base/bytes.js';
import type { LeaseId } from '../base/ids.js';
import {
  CampaignRequestSchema,
  CampaignResponseSchema,
  type LeaderKey,
  LeaderRequestSchema,
  LeaderResponseSchema,
  ProclaimRequestSchema,
  ProclaimResponseSchema,
  ResignRequestSchema,
  ResignResponseSchema,
} from '../gen/v3electionpb/v3election_pb.js';
import type { ErrorName } from '../wire/errors.js';
import type { Call, Method } from '../wire/grpc/service.js';
import {
  Acquisition,
  type AcquisitionDeps,
  type Callbacks,
  createRevisionEquals,
  DeletionWaiter,
  firstKvAt,
  keyUnder,
  prefixOf,
  rejectWithBareError,
  type TxnResult,
} from './acquisition.js';
import { BlockingCall, BlockingMethod } from './blocking-method.js';
import { leaderResponse, Observer } from './election-observer.js';
import { generatedHeader, unguardedMethod } from './generated-method.js';

export function electionMethods(deps: AcquisitionDeps): [string, Method][] {
  const { responder } = deps;
  const path = (name: string) => `/v3electionpb.Election/${name}`;
  return [
    [
      path('Campaign'),
      new BlockingMethod('unary', responder, CampaignRequestSchema, (call, { name, lease, value }) => {
        const acquisition = Acquisition.of(deps, call);
        if (!acquisition?.countAsWatch()) return undefined;
        return new Campaign(acquisition, call, { name, value, lease: lease as LeaseId });
      }),
    ],
    [path('Proclaim'), proclaimMethod(deps)],
    [path('Leader'), leaderMethod(deps)],
    [
      path('Observe'),
      new BlockingMethod('serverStream', responder, LeaderRequestSchema, (call, { name }) => {
        // As in etcd, the stream of a caller who may not read just ends.
        const acquisition = Acquisition.of(deps, call, () => call.end());
        return acquisition?.countAsWatch() ? new Observer(acquisition, call, prefixOf(name)) : undefined;
      }),
    ],
    [path('Resign'), resignMethod(deps)],
  ];
}

/** Puts a new value, if the key is still the one that was elected. */
function proclaim(
  acquisition: Acquisition,
  leader: ElectedKey<number | bigint>,
  value: Bytes,
  callbacks: Callbacks<TxnResult>,
): void {
  const { key, revision, lease } = leader;
  const success = [{ request: { case: 'requestPut', value: { key, value, lease } } } as const];
  acquisition.txn({ compare: [createRevisionEquals(key, revision)], success }, key.length + value.length, {
    done: (txn) => (txn.response.succeeded ? callbacks.done(txn) : callbacks.failed('electionNotLeader')),
    failed: (error) => callbacks.failed(error),
  });
}

/** Deletes the key, if it is still the one that was elected. */
function resign(
  acquisition: Acquisition,
  key: Bytes,
  revision: number | bigint,
  callbacks: Callbacks<TxnResult>,
): void {
  const success = [{ request: { case: 'requestDeleteRange', value: { key } } } as const];
  acquisition.txn({ compare: [createRevisionEquals(key, revision)], success }, 0, callbacks);
}

/** A candidate's key. A revision from a client stays a `bigint`, because rounding it could overflow an int64. */
type ElectedKey<Revision = number> = { readonly key: Bytes; readonly revision: Revision; readonly lease: LeaseId };

function validateLeaderKey(leader: LeaderKey | undefined): ErrorName | undefined {
  if (leader === undefined) return 'leaderFieldMissing';
  return leader.key.length === 0 ? 'emptyKey' : undefined;
}

function proclaimMethod(deps: AcquisitionDeps): Method {
  const { responder } = deps;
  return unguardedMethod(responder, ProclaimRequestSchema, ProclaimResponseSchema, ({ leader, value }, reply) => {
    const { call } = reply;
    const failed = (error: ErrorName) => rejectWithBareError(call, error);
    const error = validateLeaderKey(leader);
    if (leader === undefined || error !== undefined) {
      failed(error ?? 'leaderFieldMissing');
      return;
    }
    const acquisition = Acquisition.of(deps, call);
    acquisition?.resolveLease(leader.lease as LeaseId, {
      done: (lease) =>
        proclaim(acquisition, { key: leader.key, revision: leader.rev, lease }, value, {
          done: ({ revision }) => reply.send({ header: generatedHeader(responder, revision) }),
          failed,
        }),
      failed,
    });
  });
}

function resignMethod(deps: AcquisitionDeps): Method {
  const { responder } = deps;
  return unguardedMethod(responder, ResignRequestSchema, ResignResponseSchema, ({ leader }, reply) => {
    const { call } = reply;
    const error = validateLeaderKey(leader);
    if (leader === undefined || error !== undefined) {
      rejectWithBareError(call, error ?? 'leaderFieldMissing');
      return;
    }
    const acquisition = Acquisition.of(deps, call);
    if (acquisition === undefined) return;
    resign(acquisition, leader.key, leader.rev, {
      done: ({ revision }) => reply.send({ header: generatedHeader(responder, revision) }),
      failed: (error) => rejectWithBareError(call, error),
    });
  });
}

function leaderMethod(deps: AcquisitionDeps): Method {
  const { responder } = deps;
  return unguardedMethod(responder, LeaderRequestSchema, LeaderResponseSchema, ({ name }, { call }) => {
    const prefix = prefixOf(name);
    const acquisition = Acquisition.of(deps, call);
    acquisition?.firstCreated(prefix, {
      done: ({ found, revision }) => {
        if (found === undefined) rejectWithBareError(call, 'electionNoLeader');
        else call.reply(leaderResponse(responder, revision, found.kv));
      },
      failed: (error) => rejectWithBareError(call, error),
    });
  });
}

/** One `Campaign` call, from its request until the caller is elected. */
class Campaign extends BlockingCall {
  readonly #acquisition: Acquisition;
  readonly #call: Call;
  readonly #name: Bytes;
  readonly #value: Bytes;
  #elected: ElectedKey = { key: noBytes, revision: 0, lease: 0n as LeaseId };
  /** The revision for the response's header: that of the transaction that put the key. */
  #putRevision = 0;
  /** Set while the caller's key waits for older keys to be deleted. */
  #waiter: DeletionWaiter | undefined = undefined;

  constructor(acquisition: Acquisition, call: Call, request: { name: Bytes; value: Bytes; lease: LeaseId }) {
    super();
    this.#acquisition = acquisition;
    this.#call = call;
    this.#name = request.name;
    this.#value = request.value;
    acquisition.resolveLease(request.lease, {
      done: (lease) => this.#putKey(lease),
      failed: (error) => this.#reject(error),
    });
  }

  cancel(byServer: boolean): void {
    this.#acquisition.releaseWatch();
    this.#waiter?.cancel();
    if (this.#waiter !== undefined && !byServer) this.#resign();
  }

  #putKey(lease: LeaseId): void {
    if (this.#call.ended) return;
    const key = keyUnder(prefixOf(this.#name), lease);
    const request = {
      compare: [createRevisionEquals(key, 0)],
      success: [{ request: { case: 'requestPut', value: { key, value: this.#value, lease } } } as const],
      failure: [{ request: { case: 'requestRange', value: { key } } } as const],
    };
    this.#acquisition.txn(request, key.length + this.#value.length, {
      done: (txn) => this.#onKeyPut(key, lease, txn),
      failed: (error) => this.#reject(error),
    });
  }

  #onKeyPut(key: Bytes, lease: LeaseId, { response, revision }: TxnResult): void {
    if (this.#call.ended) return;
    this.#putRevision = revision;
    const existing = response.succeeded ? undefined : firstKvAt(response, 0);
    this.#elected = { key, lease, revision: existing?.create ?? revision };
    if (existing === undefined || equalBytes(existing.value, this.#value)) {
      this.#awaitOlderKeys();
      return;
    }
    proclaim(this.#acquisition, this.#elected, this.#value, {
      done: () => this.#awaitOlderKeys(),
      failed: (error) => this.#reject(error),
    });
  }

  #awaitOlderKeys(): void {
    if (this.#call.ended) return;
    this.#waiter = new DeletionWaiter(this.#acquisition, prefixOf(this.#name), this.#elected.revision - 1, {
      done: () => this.#respond(),
      failed: (error) => this.#reject(error),
    });
  }

  #respond(): void {
    const { key, revision, lease } = this.#elected;
    // etcd omits this check, and then tells both this caller and the next one that they lead.
    if (!this.#acquisition.isQueued(key, revision)) return this.#reject('electionNotLeader');
    const header = generatedHeader(this.#acquisition.deps.responder, this.#putRevision);
    const leader = { name: this.#name, key, rev: BigInt(revision), lease };
    this.#acquisition.releaseWatch();
    this.#call.reply(toBinary(CampaignResponseSchema, create(CampaignResponseSchema, { header, leader })));
  }

  #reject(error: ErrorName): void {
    this.#acquisition.releaseWatch();
    rejectWithBareError(this.#call, error);
  }

  #resign(): void {
    const { key, revision } = this.#elected;
    resign(this.#acquisition.outliveCall(), key, revision, { done: () => {}, failed: () => {} });
  }
}
