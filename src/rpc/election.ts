/**
 * `v3electionpb.Election`: each candidate puts a key with its value under the election's name. The oldest such key is
 * the leader's.
 */
import { create, toBinary } from '@bufbuild/protobuf';
import type { Bytes } from '../base/bytes.js';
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
import type { Method } from '../wire/grpc/service.js';
import {
  Acquisition,
  type AcquisitionDeps,
  createRevisionEquals,
  prefixOf,
  rejectWithBareError,
} from './acquisition.js';
import { BlockingMethod } from './blocking-method.js';
import { Contender, type HeldKey } from './contender.js';
import { leaderResponse, Observer } from './election-observer.js';
import { generatedHeader, unguardedMethod } from './generated-method.js';
import type { Responder } from './responder.js';

export function electionMethods(deps: AcquisitionDeps): [string, Method][] {
  const { responder } = deps;
  const path = (name: string) => `/v3electionpb.Election/${name}`;
  return [
    [
      path('Campaign'),
      new BlockingMethod('unary', responder, CampaignRequestSchema, (call, { name, lease, value }) => {
        const acquisition = Acquisition.of(deps, call);
        if (!acquisition?.countAsWatch()) return undefined;
        const encodeResponse = (held: HeldKey) => campaignResponse(responder, name, held);
        const contest = { kind: 'election', name, value, lease: lease as LeaseId, encodeResponse } as const;
        return new Contender(acquisition, call, contest);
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

/** As in etcd, the header has the revision at which the key was put. */
function campaignResponse(responder: Responder, name: Bytes, { key, lease, createRevision, modRevision }: HeldKey) {
  const header = generatedHeader(responder, modRevision);
  const leader = { name, key, rev: BigInt(createRevision), lease };
  return toBinary(CampaignResponseSchema, create(CampaignResponseSchema, { header, leader }));
}

function validateLeaderKey(leader: LeaderKey | undefined): ErrorName | undefined {
  if (leader === undefined) return 'leaderFieldMissing';
  return leader.key.length === 0 ? 'emptyKey' : undefined;
}

/** Puts a new value, if the key is still the one that was elected. */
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
      done(lease) {
        const { key, rev } = leader;
        const success = [{ request: { case: 'requestPut', value: { key, value, lease } } } as const];
        acquisition.txn({ compare: [createRevisionEquals(key, rev)], success }, key.length + value.length, {
          done: ({ response, revision }) =>
            response.succeeded
              ? reply.send({ header: generatedHeader(responder, revision) })
              : failed('electionNotLeader'),
          failed,
        });
      },
      failed,
    });
  });
}

/** Deletes the key, if it is still the one that was elected. */
function resignMethod(deps: AcquisitionDeps): Method {
  const { responder } = deps;
  return unguardedMethod(responder, ResignRequestSchema, ResignResponseSchema, ({ leader }, reply) => {
    const { call } = reply;
    const error = validateLeaderKey(leader);
    if (leader === undefined || error !== undefined) {
      rejectWithBareError(call, error ?? 'leaderFieldMissing');
      return;
    }
    const { key, rev } = leader;
    const success = [{ request: { case: 'requestDeleteRange', value: { key } } } as const];
    Acquisition.of(deps, call)?.txn({ compare: [createRevisionEquals(key, rev)], success }, 0, {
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
