/**
 * `v3electionpb.Election`: each candidate puts a key with its value below the election's name. The oldest such key is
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
  type AcquisitionParts,
  createdAt,
  DeletionsWait,
  foundBy,
  keyUnder,
  prefixOf,
  refuseBare,
  type Step,
  type Txn,
} from './acquisition.js';
import { BlockingCall, BlockingMethod } from './blocking-method.js';
import { leaderResponse, Observer } from './election-observer.js';
import { generatedHeader, unguardedMethod } from './generated-method.js';

export function electionMethods(parts: AcquisitionParts): [string, Method][] {
  const { answers } = parts;
  const path = (name: string) => `/v3electionpb.Election/${name}`;
  return [
    [
      path('Campaign'),
      new BlockingMethod('unary', answers, CampaignRequestSchema, (call, { name, lease, value }) => {
        const acquisition = Acquisition.of(parts, call);
        if (!acquisition?.countAsWatch()) return undefined;
        return new Campaign(acquisition, call, { name, value, lease: lease as LeaseId });
      }),
    ],
    [path('Proclaim'), proclaimMethod(parts)],
    [path('Leader'), leaderMethod(parts)],
    [
      path('Observe'),
      new BlockingMethod('serverStream', answers, LeaderRequestSchema, (call, { name }) => {
        // As in etcd, the stream of a caller who may not read just ends.
        const acquisition = Acquisition.of(parts, call, () => call.end());
        return acquisition?.countAsWatch() ? new Observer(acquisition, call, prefixOf(name)) : undefined;
      }),
    ],
    [path('Resign'), resignMethod(parts)],
  ];
}

/** Puts a new value, if the key is still the one that was elected. */
function proclaim(acquisition: Acquisition, leader: ElectedKey<number | bigint>, value: Bytes, step: Step<Txn>): void {
  const { key, revision, lease } = leader;
  const success = [{ request: { case: 'requestPut', value: { key, value, lease } } } as const];
  acquisition.txn({ compare: [createdAt(key, revision)], success }, key.length + value.length, {
    done: (txn) => (txn.response.succeeded ? step.done(txn) : step.failed('electionNotLeader')),
    failed: (error) => step.failed(error),
  });
}

/** Deletes the key, if it is still the one that was elected. */
function resign(acquisition: Acquisition, key: Bytes, revision: number | bigint, step: Step<Txn>): void {
  const success = [{ request: { case: 'requestDeleteRange', value: { key } } } as const];
  acquisition.txn({ compare: [createdAt(key, revision)], success }, 0, step);
}

/** A client's revision stays a `bigint`, because rounding it to a number can take it out of the range of an int64. */
type ElectedKey<Revision = number> = { readonly key: Bytes; readonly revision: Revision; readonly lease: LeaseId };

/** Why the leader key in a request cannot be used; undefined if it can. */
function refusalOf(leader: LeaderKey | undefined): ErrorName | undefined {
  if (leader === undefined) return 'leaderFieldMissing';
  return leader.key.length === 0 ? 'emptyKey' : undefined;
}

function proclaimMethod(parts: AcquisitionParts): Method {
  const { answers } = parts;
  return unguardedMethod(answers, ProclaimRequestSchema, ProclaimResponseSchema, ({ leader, value }, reply) => {
    const { call } = reply;
    const failed = (error: ErrorName) => refuseBare(call, error);
    const error = refusalOf(leader);
    if (leader === undefined || error !== undefined) {
      failed(error ?? 'leaderFieldMissing');
      return;
    }
    const acquisition = Acquisition.of(parts, call);
    acquisition?.lease(leader.lease as LeaseId, {
      done: (lease) =>
        proclaim(acquisition, { key: leader.key, revision: leader.rev, lease }, value, {
          done: ({ revision }) => reply.answer({ header: generatedHeader(answers, revision) }),
          failed,
        }),
      failed,
    });
  });
}

function resignMethod(parts: AcquisitionParts): Method {
  const { answers } = parts;
  return unguardedMethod(answers, ResignRequestSchema, ResignResponseSchema, ({ leader }, reply) => {
    const { call } = reply;
    const error = refusalOf(leader);
    if (leader === undefined || error !== undefined) {
      refuseBare(call, error ?? 'leaderFieldMissing');
      return;
    }
    const acquisition = Acquisition.of(parts, call);
    if (acquisition === undefined) return;
    resign(acquisition, leader.key, leader.rev, {
      done: ({ revision }) => reply.answer({ header: generatedHeader(answers, revision) }),
      failed: (refused) => refuseBare(call, refused),
    });
  });
}

function leaderMethod(parts: AcquisitionParts): Method {
  const { answers } = parts;
  return unguardedMethod(answers, LeaderRequestSchema, LeaderResponseSchema, ({ name }, { call }) => {
    const prefix = prefixOf(name);
    const acquisition = Acquisition.of(parts, call);
    acquisition?.firstCreated(prefix, {
      done: ({ found, revision }) => {
        if (found === undefined) refuseBare(call, 'electionNoLeader');
        else call.reply(leaderResponse(answers, revision, found.kv));
      },
      failed: (error) => refuseBare(call, error),
    });
  });
}

/** One call of `Campaign`, from its request until the caller leads. */
class Campaign extends BlockingCall {
  readonly #acquisition: Acquisition;
  readonly #call: Call;
  readonly #name: Bytes;
  readonly #value: Bytes;
  #elected: ElectedKey = { key: noBytes, revision: 0, lease: 0n as LeaseId };
  /** The revision for the response's header: that of the transaction that put the key. */
  #entered = 0;
  /** Set while the caller's key waits for older keys to be deleted. */
  #wait: DeletionsWait | undefined = undefined;

  constructor(acquisition: Acquisition, call: Call, wanted: { name: Bytes; value: Bytes; lease: LeaseId }) {
    super();
    this.#acquisition = acquisition;
    this.#call = call;
    this.#name = wanted.name;
    this.#value = wanted.value;
    acquisition.lease(wanted.lease, {
      done: (lease) => this.#enter(lease),
      failed: (error) => this.#refuse(error),
    });
  }

  cancel(byServer: boolean): void {
    this.#acquisition.uncount();
    this.#wait?.cancel();
    if (this.#wait !== undefined && !byServer) this.#resign();
  }

  #enter(lease: LeaseId): void {
    if (this.#call.ended) return;
    const key = keyUnder(prefixOf(this.#name), lease);
    const request = {
      compare: [createdAt(key, 0)],
      success: [{ request: { case: 'requestPut', value: { key, value: this.#value, lease } } } as const],
      failure: [{ request: { case: 'requestRange', value: { key } } } as const],
    };
    this.#acquisition.txn(request, key.length + this.#value.length, {
      done: (txn) => this.#hasEntered(key, lease, txn),
      failed: (error) => this.#refuse(error),
    });
  }

  #hasEntered(key: Bytes, lease: LeaseId, { response, revision }: Txn): void {
    if (this.#call.ended) return;
    this.#entered = revision;
    const before = response.succeeded ? undefined : foundBy(response, 0);
    this.#elected = { key, lease, revision: before?.create ?? revision };
    if (before === undefined || equalBytes(before.value, this.#value)) {
      this.#awaitTurn();
      return;
    }
    proclaim(this.#acquisition, this.#elected, this.#value, {
      done: () => this.#awaitTurn(),
      failed: (error) => this.#refuse(error),
    });
  }

  #awaitTurn(): void {
    if (this.#call.ended) return;
    this.#wait = new DeletionsWait(this.#acquisition, prefixOf(this.#name), this.#elected.revision - 1, {
      done: () => this.#answer(),
      failed: (error) => this.#refuse(error),
    });
  }

  #answer(): void {
    const { key, revision, lease } = this.#elected;
    // etcd omits this check, and then tells both this caller and the next one that they lead.
    if (!this.#acquisition.isQueued(key, revision)) return this.#refuse('electionNotLeader');
    const header = generatedHeader(this.#acquisition.parts.answers, this.#entered);
    const leader = { name: this.#name, key, rev: BigInt(revision), lease };
    this.#acquisition.uncount();
    this.#call.reply(toBinary(CampaignResponseSchema, create(CampaignResponseSchema, { header, leader })));
  }

  #refuse(error: ErrorName): void {
    this.#acquisition.uncount();
    refuseBare(this.#call, error);
  }

  #resign(): void {
    const { key, revision } = this.#elected;
    resign(this.#acquisition.outliveCall(), key, revision, { done: () => {}, failed: () => {} });
  }
}
