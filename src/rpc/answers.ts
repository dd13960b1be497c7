/**
 * What all services of a member share: the response header, one buffer to encode responses into, the way to refuse a
 * call, and the guard, which says what a caller may do.
 *
 * The buffer holds one response at a time. The transport copies it before the next one is encoded.
 */

import { responseBytesMax } from '../apply/outcome.js';
import { CallPermission } from '../auth/call-permission.js';
import type { Caller, Identity } from '../auth/caller.js';
import { methodDemands, type Requirement } from '../auth/demands.js';
import { type AuthError, allowAllGuard, type Guard } from '../auth/guard.js';
import type { LocalLogins } from '../auth/local-logins.js';
import type { Bytes } from '../base/bytes.js';
import { noMember } from '../base/ids.js';
import type { MemberApi } from '../member/ports/member-api.js';
import { type InternalLeases, noInternalLeases } from '../v2/internal-leases.js';
import { type ErrorName, errors } from '../wire/errors.js';
import { retryableMethods } from '../wire/grpc/repeatable.js';
import { type Call, grpcCode } from '../wire/grpc/service.js';
import { ResponseHeader } from '../wire/messages/response-header.js';
import { type DecodeFailure, unaryDecodeError } from '../wire/proto/failure.js';
import { Writer } from '../wire/proto/writer.js';

/**
 * A buffer that has grown beyond this is replaced after use, so that one big response does not occupy memory for good.
 */
const reusedBytesMax = 1 << 20;

export class Responder {
  readonly member: MemberApi;
  readonly guard: Guard;
  readonly internalLeases: InternalLeases;
  readonly header: ResponseHeader;
  readonly #localLogins: LocalLogins | undefined;
  #writer = new Writer(4096);

  constructor(
    member: MemberApi,
    guard: Guard = allowAllGuard,
    internalLeases = noInternalLeases,
    localLogins?: LocalLogins,
  ) {
    this.member = member;
    this.guard = guard;
    this.#localLogins = localLogins;
    this.internalLeases = internalLeases;
    this.header = new ResponseHeader(member.clusterId, member.memberId);
  }

  /** Returns the emptied buffer, and sets the header to `revision` and the current term. */
  startResponse(revision: number): Writer {
    if (this.#writer.bytes.length > reusedBytesMax) this.#writer = new Writer(4096);
    this.#writer.reset();
    this.header.revision = revision;
    this.header.term = this.member.term;
    return this.#writer;
  }

  /** Sends a response that consists of a header alone. */
  replyHeader(call: Call, revision: number): void {
    const writer = this.startResponse(revision);
    this.header.write(writer);
    call.reply(writer.bytes, 0, writer.at);
  }

  rejectIfNoLeader(call: Call): boolean {
    return rejectIfNoLeader(call, this.member);
  }

  /** Identifies the caller; undefined if the call was refused because its token is invalid. */
  callerOf(call: Call): Caller | undefined {
    const caller = this.guard.identify(call);
    if (typeof caller === 'string') return void reject(call, caller);
    // The connection's caller may have been replaced while the request waited.
    caller.usage ??= call.usage;
    return caller;
  }

  /**
   * Identifies the caller and checks a method's demand on it; undefined if the call was refused. If the demand is about
   * keys, this only checks that the caller is a user, and the method itself checks the keys.
   */
  requireCaller(call: Call, required: Requirement = methodDemands[call.path] ?? 'root'): Caller | undefined {
    const caller = this.#localLogins?.callerOf(call) ?? this.callerOf(call);
    if (caller === undefined || this.guard.allowsAll || required === 'token') return caller;
    const error = required === 'root' ? this.guard.root(caller) : this.guard.user(caller);
    return error === undefined ? caller : void reject(call, error);
  }

  /** Why the caller may not do what only root may; undefined if it may. */
  checkRoot(call: Call): AuthError {
    const caller = this.#localLogins?.callerOf(call) ?? this.guard.identify(call);
    return typeof caller === 'string' ? caller : this.guard.root(caller);
  }

  /** Why the caller may not read these keys; undefined if it may. */
  checkRead(call: Call, key: Bytes, rangeEnd: Bytes): AuthError {
    const caller = this.guard.identify(call);
    return typeof caller === 'string'
      ? caller
      : (this.guard.read(caller, key, rangeEnd) ?? this.checkAuthRevision(caller));
  }

  /**
   * Refuses to answer from this member's state if the caller's token is from another auth revision. The token may also be
   * newer, because this member has not applied the latest changes yet.
   */
  checkAuthRevision({ authRevision }: Identity): AuthError {
    const { allowsAll: isOpen, revision } = this.guard;
    return isOpen || authRevision === 0 || authRevision === revision ? undefined : 'authOldRevision';
  }

  /**
   * The caller's permission for as long as the call lasts; undefined if the call was refused. `authorize` asks the guard what
   * the call needs.
   */
  callPermission(call: Call, authorize: (caller: Caller) => AuthError): CallPermission | undefined {
    const caller = this.callerOf(call);
    if (caller === undefined) return undefined;
    const error = authorize(caller);
    if (error === undefined) return new CallPermission(this.guard, caller, authorize, this.guard.revision);
    reject(call, error);
    return undefined;
  }
}

export function reject(call: Call, name: ErrorName): void {
  const { code, text } = errors[name];
  if (call.usage !== undefined && (name === 'tooManyRequests' || name === 'tooManyWatchers')) call.usage.refused++;
  call.fail(code, text);
}

export function rejectMalformed(call: Call, failure: DecodeFailure): void {
  const { code, text } = unaryDecodeError(failure);
  call.fail(code, text);
}

/** The text is grpc-go's. */
export function rejectTooLarge(call: Call, bytes: number): void {
  const text = `grpc: trying to send message larger than max (${bytes} vs. ${responseBytesMax})`;
  call.fail(grpcCode.resourceExhausted, text);
}

/**
 * Refuses a call whose read index has failed before it proposed anything. Go's client repeats most reads after `timeout`,
 * but a write or `AuthStatus` only after a deadline error.
 */
export function rejectUnproposed(call: Call, error: ErrorName): void {
  const isRetriedByGo = retryableMethods.has(call.path) && call.path !== '/etcdserverpb.Auth/AuthStatus';
  if (error !== 'timeout' || isRetriedByGo) return reject(call, error);
  // A caller that requires a leader gets the same answer as its later calls. Our client repeats even a write after that.
  reject(call, call.metadata('hasleader') === 'true' ? 'noLeader' : 'contextDeadlineExceeded');
}

/** Refuses a call that requires a leader if there is none. Returns true if it was refused. */
export function rejectIfNoLeader(call: Call, member: Pick<MemberApi, 'leader' | 'expectsLeader'>): boolean {
  if (member.leader !== noMember || member.expectsLeader === true || call.metadata('hasleader') !== 'true')
    return false;
  reject(call, 'noLeader');
  return true;
}
