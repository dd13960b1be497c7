/**
 * Methods that are not on a hot path. Their messages use the generated codecs.
 *
 * Such a method is a function that takes a decoded request and responds now or later. This module does the rest: it
 * decodes the request, rejects it if necessary, checks permissions, and encodes the response.
 */
import { create, type DescMessage, type MessageInitShape, type MessageShape, toBinary } from '@bufbuild/protobuf';
import type { Outcome } from '../apply/outcome.js';
import type { Caller } from '../auth/caller.js';
import { methodDemands, type Requirement } from '../auth/demands.js';
import type { ProposalWaiter, RequestField } from '../member/ports/member-api.js';
import type { ErrorName } from '../wire/errors.js';
import type { Call, Method } from '../wire/grpc/service.js';
import { decodeGenerated } from '../wire/messages/generated.js';
import { CallContext } from './call-context.js';
import { type Responder, reject, rejectMalformed, rejectUnproposed } from './responder.js';

/** Responds to one call, or rejects it. */
export class Reply<Response extends DescMessage> extends CallContext {
  #needsRoot = false;

  constructor(
    call: Call,
    private readonly responder: Responder,
    private readonly schema: Response,
  ) {
    super(call);
  }

  /** Returns the caller if it meets the requirement, which defaults to the method's own. Otherwise rejects the call. */
  requireCaller(required: Requirement = methodDemands[this.call.path] ?? 'root'): Caller | undefined {
    const caller = this.responder.requireCaller(this.call, required);
    if (caller !== undefined) this.caller = caller;
    this.#needsRoot = required === 'root';
    return caller;
  }

  /** Rechecks root. Apply never checks the token, and skips the role check too for member and version changes. */
  override authorize(): ErrorName | undefined {
    return this.#needsRoot ? this.responder.checkRoot(this.call) : undefined;
  }

  /** Runs `then` once this member's state is current, or rejects the call. */
  afterReadIndex(then: () => void): void {
    const failed = (error: ErrorName) => rejectUnproposed(this.call, error);
    this.responder.member.readIndex({ context: this, confirmed: then, failed });
  }

  /** Returns a waiter that calls `onApplied` on success, and rejects the call on failure. */
  proposalWaiter(onApplied: (outcome: Outcome) => void): ProposalWaiter {
    const applied = (outcome: Outcome) =>
      outcome.kind === 'rejected' ? this.reject(outcome.error) : onApplied(outcome);
    return { context: this, applied, failed: (error) => this.reject(error) };
  }

  propose(field: RequestField, bytes: Uint8Array, onApplied: (outcome: Outcome) => void): void {
    this.responder.member.propose(field, bytes, 0, bytes.length, this.proposalWaiter(onApplied));
  }

  send(response: MessageInitShape<Response>): void {
    this.call.reply(toBinary(this.schema, create(this.schema, response)));
  }

  reject(error: ErrorName): void {
    reject(this.call, error);
  }
}

export function generatedMethod<Request extends DescMessage, Response extends DescMessage>(
  responder: Responder,
  request: Request,
  response: Response,
  handle: (request: MessageShape<Request>, reply: Reply<Response>, caller: Caller) => void,
): Method {
  return unguardedMethod(responder, request, response, (message, reply) => {
    const caller = reply.requireCaller();
    if (caller !== undefined) handle(message, reply, caller);
  });
}

/**
 * Like `generatedMethod`, but without the permission check. `handle` must check permissions itself, because another
 * check comes first or the requirement depends on the request.
 */
export function unguardedMethod<Request extends DescMessage, Response extends DescMessage>(
  responder: Responder,
  request: Request,
  response: Response,
  handle: (request: MessageShape<Request>, reply: Reply<Response>) => void,
): Method {
  return {
    kind: 'unary',
    message(call, bytes, start, end) {
      if (responder.rejectIfNoLeader(call)) return;
      const decoded = decodeGenerated(request, bytes, start, end);
      if (!decoded.ok) return rejectMalformed(call, decoded.failure);
      responder.afterV2Login(call, () => handle(decoded.message, new Reply(call, responder, response)));
    },
  };
}

/** A header for the generated codecs. `revision` 0 leaves the field out, as in responses of the cluster service. */
export function generatedHeader({ member }: Responder, revision = member.revision) {
  return {
    clusterId: member.clusterId,
    memberId: member.memberId,
    revision: BigInt(revision),
    raftTerm: BigInt(member.term),
  };
}
