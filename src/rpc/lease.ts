/** `etcdserverpb.Lease`: grants, revokes, renews and lists leases, and tells their time to live. */

import { toBinary } from '@bufbuild/protobuf';
import { leaseRefusal } from '../apply/permissions.js';
import { leaseGrantCost } from '../apply/quota.js';
import { noBytes } from '../base/bytes.js';
import { type LeaseId, noLease } from '../base/ids.js';
import type { TaskQueue } from '../base/task-queue.js';
import { type Budget, cost, type Work } from '../base/work.js';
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
import type { Restoring } from '../member/snapshot/restoring.js';
import type { ErrorName } from '../wire/errors.js';
import type { Method } from '../wire/grpc/service.js';
import { writeLeaseTimeToLive } from '../wire/messages/lease-time-to-live.js';
import { Writer } from '../wire/proto/writer.js';
import type { Answers } from './answers.js';
import type { UserLimits } from './clients/user-limits.js';
import { generatedHeader, generatedMethod, unguardedMethod } from './generated-method.js';
import { KeepAliveMethod } from './lease-keep-alive.js';
import { checkLease } from './lease-permission.js';

export interface LeaseParts {
  readonly answers: Answers;
  readonly store: LeaseStore;
  readonly deadlines: Deadlines;
  readonly lessor: Lessor;
  readonly admission: Admission;
  readonly taskQueue: TaskQueue;
  readonly restoring: Pick<Restoring, 'phase'>;
  readonly renewers?: Renewers;
  readonly userLimits?: UserLimits | undefined;
  nextLeaseId(): LeaseId;
}

export function leaseMethods(parts: LeaseParts): [string, Method][] {
  const path = (name: string) => `/etcdserverpb.Lease/${name}`;
  return [
    [path('LeaseGrant'), grantMethod(parts)],
    [path('LeaseRevoke'), revokeMethod(parts)],
    [path('LeaseKeepAlive'), new KeepAliveMethod(parts)],
    [path('LeaseTimeToLive'), timeToLiveMethod(parts)],
    [path('LeaseLeases'), leasesMethod(parts)],
  ];
}

/** kube-apiserver keeps its own key alive by putting it with a new, short lease. */
const renewalTtlMax = 30n;

function grantMethod(parts: LeaseParts): Method {
  const { answers, admission } = parts;
  return unguardedMethod(answers, LeaseGrantRequestSchema, LeaseGrantResponseSchema, (request, reply) => {
    const reason = admission.admit(request.TTL <= renewalTtlMax ? 'update' : 'new', leaseGrantCost, reply.call.usage);
    if (reason !== undefined) return reply.refuse(reasons[reason]);
    if (reply.admitted() === undefined) return;
    if (answers.internalLeases.isReserved(request.ID as LeaseId, request.TTL)) return reply.refuse('leaseExists');
    if (request.ID === noLease) request.ID = parts.nextLeaseId();
    const bytes = toBinary(LeaseGrantRequestSchema, request);
    const answer = reply.whenApplied((outcome) => {
      const header = generatedHeader(answers, outcome.revision);
      if (outcome.kind !== 'leaseGrant') return;
      parts.renewers?.record(outcome.id, reply.call.usage?.name ?? '', reply.call.peer);
      reply.answer({ header, ID: outcome.id, TTL: BigInt(outcome.ttlSeconds) });
    });
    const waiter = parts.userLimits ? parts.userLimits.admitGrant(reply.call, request.ID as LeaseId, answer) : answer;
    if (waiter !== undefined) answers.member.propose(requestField.leaseGrant, bytes, 0, bytes.length, waiter);
  });
}

function revokeMethod({ answers }: LeaseParts): Method {
  return generatedMethod(answers, LeaseRevokeRequestSchema, LeaseRevokeResponseSchema, (request, reply) => {
    const id = request.ID as LeaseId;
    if (answers.internalLeases.has(id)) {
      if (!answers.internalLeases.isAbandoned(id)) return reply.refuse('leaseNotFound');
      if (reply.admitted('root') === undefined) return;
    }
    const bytes = toBinary(LeaseRevokeRequestSchema, request);
    reply.propose(requestField.leaseRevoke, bytes, ({ revision }) =>
      reply.answer({ header: generatedHeader(answers, revision) }),
    );
  });
}

const partBytes = 1 << 16;

function timeToLiveMethod(parts: LeaseParts): Method {
  const { answers, lessor } = parts;
  const { guard } = answers;
  return generatedMethod(
    answers,
    LeaseTimeToLiveRequestSchema,
    LeaseTimeToLiveResponseSchema,
    (request, reply, caller) => {
      const id = request.ID as LeaseId;
      const sought = answers.internalLeases.visible(id);
      const { revision } = guard;
      const ask = () =>
        lessor.timeToLive(sought, request.keys, {
          answered(found) {
            // Permissions may have changed while the leader was asked.
            if (request.keys && !guard.isOpen && guard.revision !== revision) return reply.refuse('authOldRevision');
            const writer = answers.begin(answers.member.revision);
            answers.header.write(writer);
            const isLarge = found.keys.length > partBytes;
            writeLeaseTimeToLive(writer, id, isLarge ? { ...found, keys: noBytes } : found);
            if (!isLarge) return reply.call.reply(writer.bytes, 0, writer.at);
            // The keys are the last fields, and are sent without another copy.
            reply.call.beginMessage(writer.at + found.keys.length);
            reply.call.sendPart(writer.copy());
            reply.call.sendPart(found.keys);
            reply.call.end();
          },
          failed: (error) => reply.refuse(error),
        });
      if (!request.keys) return ask();
      checkLease(parts, caller, { id: sought, access: 'read' }, (refusal) => {
        if (refusal === undefined) ask();
        else reply.refuse(refusal);
      });
    },
  );
}

function leasesMethod({ answers, store, deadlines, taskQueue }: LeaseParts): Method {
  return generatedMethod(answers, LeaseLeasesRequestSchema, LeaseLeasesResponseSchema, (_request, reply, caller) => {
    const { guard } = answers;
    const authRevision = guard.revision;
    // There may be a million leases, so they are encoded directly, without an object for each.
    function* list(budget: Budget): Work<{ readonly revision: number; readonly listed: Writer } | ErrorName> {
      const [{ revision }, listed] = [answers.member, new Writer()];
      for (const each of yield* deadlines.inOrder(budget)) {
        const id = each as LeaseId;
        if (answers.internalLeases.has(id)) continue;
        const slot = guard.isOpen ? -1 : store.slotOf(id);
        const refusal =
          slot < 0 ? undefined : yield* leaseRefusal({ guard, caller, leases: store, budget }, slot, 'read');
        if (refusal !== undefined) return refusal;
        writeLease(listed, id);
        budget.left -= cost.key;
        if (budget.left <= 0) yield;
      }
      return { revision, listed };
    }
    taskQueue.compute(
      list,
      (result) => {
        if (typeof result === 'string') return reply.refuse(result);
        if (guard.revision !== authRevision && reply.admitted() === undefined) return;
        const { revision, listed } = result;
        const writer = answers.begin(revision);
        answers.header.write(writer);
        writer.raw(listed.bytes, 0, listed.at);
        reply.call.reply(writer.bytes, 0, writer.at);
      },
      caller.usage,
    );
  });
}

/** Encodes one `LeaseStatus` of the field `leases`. Its id is never 0, and takes at most ten bytes. */
function writeLease(to: Writer, id: LeaseId): void {
  to.byte(0x12);
  const length = to.at;
  to.byte(0);
  to.byte(0x08);
  to.uint64(id);
  to.bytes[length] = to.at - length - 1;
}
