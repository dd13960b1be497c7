/** The methods of `etcdserverpb.Maintenance` that concern one member: alarms, status, defragmentation and hashes. */
import { toBinary } from '@bufbuild/protobuf';
import type { AlarmStore } from '../apply/alarm-store.js';
import type { Alarm } from '../apply/outcome.js';
import { noMember } from '../base/ids.js';
import { apiVersion } from '../base/version.js';
import type { Downgrade } from '../cluster/store.js';
import {
  AlarmRequest_AlarmAction as AlarmAction,
  AlarmRequestSchema,
  AlarmResponseSchema,
  AlarmType,
  DefragmentRequestSchema,
  DefragmentResponseSchema,
  HashKVRequestSchema,
  HashKVResponseSchema,
  HashRequestSchema,
  HashResponseSchema,
  type StatusRequest,
  StatusRequestSchema,
  StatusResponseSchema,
} from '../gen/etcdserverpb/rpc_pb.js';
import { type MemberApi, requestField } from '../member/ports/member-api.js';
import type { KvHasher } from '../repair/hashes/kv-hasher.js';
import { errors } from '../wire/errors.js';
import { grpcCode, type Method } from '../wire/grpc/service.js';
import { exactQuotaField } from '../wire/messages/status-request.js';
import { generatedHeader, generatedMethod, unguardedMethod } from './generated-method.js';
import type { Responder } from './responder.js';

/** What this service needs from the member, in addition to `MemberApi`. */
export interface StoreMaintenance extends KvHasher {
  readonly alarms: AlarmStore;
  readonly raftIndex: number;
  readonly appliedIndex: number;
  readonly quotaBytes: number;
  /** The quota to report if none is set, because alerts and scripts compare the database size with it. */
  estimatedQuotaBytes(): number;
  /** Version of the storage format; undefined until it is known. */
  readonly storageVersion: string | undefined;
  readonly isLearner: boolean;
  readonly downgrade: Downgrade;
  sizeBytes(): number;
  sizeInUseBytes(): number;
  /** Rewrites the value store without deleted data, while it still serves reads. `error` is a one-line reason. */
  defragment(done: (error: string | undefined) => void): void;
  hash(done: (hash: number) => void): void;
}

/** Notified when a defragmentation starts and ends. */
export interface DefragListener {
  defragStarted(): void;
  defragEnded(): void;
}

export function maintenanceMethods(
  responder: Responder,
  maintenance: StoreMaintenance,
  listener: DefragListener,
): [string, Method][] {
  const path = (name: string) => `/etcdserverpb.Maintenance/${name}`;
  return [
    [
      path('Alarm'),
      unguardedMethod(responder, AlarmRequestSchema, AlarmResponseSchema, (request, reply) => {
        if (reply.requireCaller(request.action === AlarmAction.GET ? 'user' : undefined) === undefined) return;
        if (AlarmAction[request.action] === undefined) return reply.reject('unknownAlarmAction');
        if (request.action === AlarmAction.ACTIVATE && AlarmType[request.alarm] === undefined)
          return reply.reject('unknownAlarmType');
        reply.propose(requestField.alarm, toBinary(AlarmRequestSchema, request), (outcome) => {
          const alarms = outcome.kind === 'alarm' ? outcome.alarms : [];
          reply.send({ header: generatedHeader(responder, outcome.revision), alarms: alarms.map(alarmMember) });
        });
      }),
    ],
    [
      path('Status'),
      generatedMethod(responder, StatusRequestSchema, StatusResponseSchema, (request, reply) =>
        reply.send(status(request, responder, maintenance)),
      ),
    ],
    [
      path('Defragment'),
      generatedMethod(responder, DefragmentRequestSchema, DefragmentResponseSchema, (_, reply) => {
        listener.defragStarted();
        maintenance.defragment((error) => {
          listener.defragEnded();
          if (error === undefined) reply.send({});
          else reply.call.fail(grpcCode.unknown, error);
        });
      }),
    ],
    [
      path('Hash'),
      generatedMethod(responder, HashRequestSchema, HashResponseSchema, (_, reply) => {
        maintenance.hash((hash) => reply.send({ header: generatedHeader(responder), hash }));
      }),
    ],
    [
      path('HashKV'),
      generatedMethod(responder, HashKVRequestSchema, HashKVResponseSchema, (request, reply) => {
        maintenance.hashKv(clamp(request.revision), (result) => {
          if (!result.ok) return reply.reject(result.error);
          reply.send({
            header: generatedHeader(responder, result.current),
            hash: result.hash,
            compactRevision: BigInt(result.compactRevision),
            // A negative revision hashes nothing, and is returned unchanged.
            hashRevision: request.revision < 0n ? request.revision : BigInt(result.revision),
          });
        });
      }),
    ],
  ];
}

function reportedQuota(request: StatusRequest, maintenance: StoreMaintenance): number {
  if (Number.isFinite(maintenance.quotaBytes)) return maintenance.quotaBytes;
  return request.$unknown?.some(({ no }) => no === exactQuotaField) ? -1 : maintenance.estimatedQuotaBytes();
}

function status(request: StatusRequest, responder: Responder, maintenance: StoreMaintenance) {
  const { member } = responder;
  return {
    header: generatedHeader(responder),
    version: apiVersion,
    storageVersion: maintenance.storageVersion ?? '',
    isLearner: maintenance.isLearner,
    dbSize: BigInt(maintenance.sizeBytes()),
    dbSizeInUse: BigInt(Math.floor(maintenance.sizeInUseBytes())),
    dbSizeQuota: BigInt(reportedQuota(request, maintenance)),
    leader: member.leader,
    raftIndex: BigInt(maintenance.raftIndex),
    raftAppliedIndex: BigInt(maintenance.appliedIndex),
    raftTerm: BigInt(member.term),
    errors: statusErrors(member, maintenance.alarms),
    downgradeInfo: maintenance.downgrade,
  };
}

/** Errors in etcd's format: `memberID:<decimal> alarm:NOSPACE `. An id of 0 is left out. */
function statusErrors(member: MemberApi, alarms: AlarmStore): string[] {
  const leaderErrors = member.leader === noMember ? [errors.noLeader.text] : [];
  const alarmErrors = alarms.list(AlarmType.NONE).map(({ memberId, alarm }) => {
    const prefix = memberId === noMember ? '' : `memberID:${memberId} `;
    return `${prefix}alarm:${AlarmType[alarm] ?? alarm}`;
  });
  return [...leaderErrors, ...alarmErrors];
}

const alarmMember = ({ memberId, alarm }: Alarm) => ({ memberID: memberId, alarm });

/** Clamps a revision to the safe integers. All revisions beyond them are equally far in the future or the past. */
function clamp(revision: bigint): number {
  const limit = BigInt(Number.MAX_SAFE_INTEGER);
  if (revision > limit) return Number.MAX_SAFE_INTEGER;
  return revision < -limit ? -Number.MAX_SAFE_INTEGER : Number(revision);
}
