/** `etcdserverpb.Lease`: grants, revokes, renews and lists leases, and reports their time to live. */

import { toBinary } from '@bufbuild/protobuf';
import { authorizeLease } from '../apply/permissions.js';
import { leaseGrantCost } from '../apply/quota.js';
import { noBytes } from '../base/bytes.js';
import { type LeaseId, noLease } from '../base/ids.js';
import type { TaskQueue } from '../base/tasks/task-queue.js';
import { type Budget, cost, type Work } from '../base/tasks/work.js';
import {
  LeaseGrantRequestSchema,
  LeaseGrantResponseSchema,
  LeaseLeasesRequestSchema,
  LeaseLeasesResponseSchema,
  LeaseRevokeRequestSchema,
  LeaseRevokeResponseSchema,
  LeaseTimeToLiveRequestSchema,
  LeaseTimeToLiveResponseSchema,
} from '../gen/etcdserverpb/rpc_pb.js';
import type { Deadlines } from '../lease/deadlines.js';
import type { Lessor } from '../lease/lessor.js';
import type { Renewers } from '../lease/renewers.js';
import type { LeaseStore } from '../lease/store.js';
import { requestField } from '../member/ports/member-api.js';
import { type Admission, reasons } from '../member/proposals/admission.js';
import type { Restorer } from '../member/snapshot/restorer.js';
import type { ErrorName } from '../wire/errors.js';
import type { Method } from '../wire/grpc/service.js';
import { writeLeaseTimeToLive } from '../wire/messages/lease-time-to-live.js';
import { Writer } from '../wire/proto/writer.js';
import type { UserLimits } from './clients/user-limits.js';
import { generatedHeader, generatedMethod, unguardedMethod } from './generated-method.js';
import { whenReserved } from './large-response.js';
import { KeepAliveMethod } from './lease-keep-alive.js';
import { checkLeasePermission } from './lease-permission.js';
import type { Responder } from './responder.js';

export interface LeaseDeps {
  readonly responder: Responder;
  readonly store: LeaseStore;
  readonly deadlines: Deadlines;
  readonly lessor: Lessor;
  readonly admission: Admission;
  readonly taskQueue: TaskQueue;
  readonly restorer: Pick<Restorer, 'phase'>;
  readonly renewers?: Renewers;
  readonly userLimits?: UserLimits | undefined;
  nextLeaseId(): LeaseId;
}

export function leaseMethods(deps: LeaseDeps): [string, Method][] {
  const path = (name: string) => `/etcdserverpb.Lease/${name}`;
  return [
    [path('LeaseGrant'), grantMethod(deps)],
    [path('LeaseRevoke'), revokeMethod(deps)],
    [path('LeaseKeepAlive'), new KeepAliveMethod(deps)],
    [path('LeaseTimeToLive'), timeToLiveMethod(deps)],
    [path('LeaseLeases'), leasesMethod(deps)],
  ];
}

/** Grants up to this TTL are admitted as updates, because kube-apiserver refreshes its key with a new short lease. */
const renewalTtlMax = 30n;

function grantMethod(deps: LeaseDeps): Method {
  const { responder, admission } = deps;
  return unguardedMethod(responder, LeaseGrantRequestSchema, LeaseGrantResponseSchema, (request, reply) => {
    const reason = admission.admit(request.TTL <= renewalTtlMax ? 'update' : 'new', leaseGrantCost, reply.call.usage);
    if (reason !== undefined) return reply.reject(reasons[reason]);
    if (reply.requireCaller() === undefined) return;
    if (responder.internalLeases.isReserved(request.ID as LeaseId, request.TTL)) return reply.reject('leaseExists');
    if (request.ID === noLease) request.ID = deps.nextLeaseId();
    const bytes = toBinary(LeaseGrantRequestSchema, request);
    const applied = reply.proposalWaiter((outcome) => {
      const header = generatedHeader(responder, outcome.revision);
      if (outcome.kind !== 'leaseGrant') return;
      deps.renewers?.record(outcome.id, reply.call.usage?.name ?? '', reply.call.peer);
      reply.send({ header, ID: outcome.id, TTL: BigInt(outcome.ttlSeconds) });
    });
    const waiter = deps.userLimits ? deps.userLimits.admitGrant(reply.call, request.ID as LeaseId, applied) : applied;
    if (waiter !== undefined) responder.member.propose(requestField.leaseGrant, bytes, 0, bytes.length, waiter);
  });
}

function revokeMethod({ responder }: LeaseDeps): Method {
  return generatedMethod(responder, LeaseRevokeRequestSchema, LeaseRevokeResponseSchema, (request, reply) => {
    const id = request.ID as LeaseId;
    if (responder.internalLeases.has(id)) {
      if (!responder.internalLeases.isAbandoned(id)) return reply.reject('leaseNotFound');
      if (reply.requireCaller('root') === undefined) return;
    }
    const bytes = toBinary(LeaseRevokeRequestSchema, request);
    reply.propose(requestField.leaseRevoke, bytes, ({ revision }) =>
      reply.send({ header: generatedHeader(responder, revision) }),
    );
  });
}

const partBytes = 1 << 16;
/** The memory that a listing takes for each lease while it is sorted and encoded. */
const listedLeaseBytes = 48;

/** Estimates the memory for encoding a lease's keys, from a few of them. The buffer may be twice their size. */
function encodingBytesOf(store: LeaseStore, id: LeaseId): number {
  const slot = store.slotOf(id);
  if (slot < 0) return 0;
  const { keys } = store.sampleKeysOf(slot, 0, 8);
  return 2 * store.keyCountOf(slot) * Math.max(0, ...keys.map(({ length }) => length + 4));
}

function timeToLiveMethod(deps: LeaseDeps): Method {
  const { responder, lessor } = deps;
  const { guard } = responder;
  return generatedMethod(
    responder,
    LeaseTimeToLiveRequestSchema,
    LeaseTimeToLiveResponseSchema,
    (request, reply, caller) => {
      const id = request.ID as LeaseId;
      const visibleId = responder.internalLeases.maskInternal(id);
      const { revision } = guard;
      const lookUp = () =>
        lessor.timeToLive(visibleId, request.keys, {
          resolved(result) {
            // Permissions may have changed during the request to the leader.
            if (request.keys && !guard.allowsAll && guard.revision !== revision) return reply.reject('authOldRevision');
            const writer = responder.startResponse(responder.member.revision);
            responder.header.write(writer);
            const isLarge = result.keys.length > partBytes;
            writeLeaseTimeToLive(writer, id, isLarge ? { ...result, keys: noBytes } : result);
            if (!isLarge) return reply.call.reply(writer.bytes, 0, writer.at);
            if (!reply.call.memory.hold(result.keys.length, true)) return reply.reject('transitFull');
            // The keys are the last fields, and are sent without another copy.
            reply.call.beginMessage(writer.at + result.keys.length);
            reply.call.sendPart(writer.copy());
            reply.call.sendPart(result.keys);
            reply.call.end();
          },
          failed: (error) => reply.reject(error),
        });
      if (!request.keys) return lookUp();
      checkLeasePermission(deps, caller, { id: visibleId, access: 'read' }, (error) => {
        if (error !== undefined) return reply.reject(error);
        whenReserved(reply.call, encodingBytesOf(deps.store, visibleId), deps.taskQueue, lookUp);
      });
    },
  );
}

type Listed = { readonly revision: number; readonly encoded: Writer } | ErrorName;

function leasesMethod({ responder, store, deadlines, taskQueue }: LeaseDeps): Method {
  return generatedMethod(responder, LeaseLeasesRequestSchema, LeaseLeasesResponseSchema, (_request, reply, caller) => {
    const { guard } = responder;
    const authRevision = guard.revision;
    // There may be a million leases, so they are encoded directly, without an object for each.
    function* list(budget: Budget): Work<Listed> {
      const [{ revision }, encoded] = [responder.member, new Writer()];
      for (const each of yield* deadlines.sortedByExpiry(budget)) {
        const id = each as LeaseId;
        if (responder.internalLeases.has(id)) continue;
        const slot = guard.allowsAll ? -1 : store.slotOf(id);
        const error =
          slot < 0 ? undefined : yield* authorizeLease({ guard, caller, leases: store, budget }, slot, 'read');
        if (error !== undefined) return error;
        writeLease(encoded, id);
        budget.left -= cost.key;
        if (budget.left <= 0) yield;
        if (reply.call.ended) break;
      }
      return { revision, encoded };
    }
    const send = (result: Listed) => {
      if (typeof result === 'string') return reply.reject(result);
      if (guard.revision !== authRevision && reply.requireCaller() === undefined) return;
      const { revision, encoded } = result;
      const writer = responder.startResponse(revision);
      responder.header.write(writer);
      writer.raw(encoded.bytes, 0, encoded.at);
      // Only the response lasts while its client reads.
      reply.call.memory.hold(writer.at, true);
      reply.call.reply(writer.bytes, 0, writer.at);
    };
    whenReserved(reply.call, listedLeaseBytes * store.size, taskQueue, () =>
      taskQueue.compute(list, send, caller.usage),
    );
  });
}

/** Encodes one `LeaseStatus` of the field `leases`. Its id is never 0, and takes at most ten bytes. */
function writeLease(to: Writer, id: LeaseId): void {
  to.byte(0x12);
  const lengthAt = to.at;
  to.byte(0);
  to.byte(0x08);
  to.uint64(id);
  to.bytes[lengthAt] = to.at - lengthAt - 1;
}
