/**
 * What all services of a member share: the response header, one buffer to encode responses into, the functions that
 * reject a call, and the guard, which checks permissions.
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
import type { V2RootAccess } from '../v2/root-access.js';
import { type ErrorName, errors } from '../wire/errors.js';
import { retryableMethods } from '../wire/grpc/retryable-methods.js';
import { type Call, grpcCode } from '../wire/grpc/service.js';
import { ResponseHeader } from '../wire/messages/response-header.js';
import { type DecodeFailure, unaryDecodeError } from '../wire/proto/failure.js';
import { Writer } from '../wire/proto/writer.js';

/**
 * A larger buffer is replaced after use, so that one big response does not hold memory forever. A buffer grows by
 * doubling, so this is twice the largest value that a member accepts by default, and its key.
 */
const reusedBytesMax = 3.25 * 2 ** 20;

export class Responder {
  readonly member: MemberApi;
  readonly guard: Guard;
  readonly internalLeases: InternalLeases;
  readonly header: ResponseHeader;
  readonly #localLogins: LocalLogins | undefined;
  readonly #v2Root: V2RootAccess | undefined;
  #writer = new Writer(4096);

  constructor(
    member: MemberApi,
    guard: Guard = allowAllGuard,
    internalLeases = noInternalLeases,
    { localLogins, v2Root }: { readonly localLogins?: LocalLogins; readonly v2Root?: V2RootAccess } = {},
  ) {
    this.member = member;
    this.guard = guard;
    this.#localLogins = localLogins;
    this.#v2Root = v2Root;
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

  /** Identifies the caller; undefined if the call was rejected because its token is invalid. */
  callerOf(call: Call): Caller | undefined {
    const caller = this.guard.identify(call);
    if (typeof caller === 'string') return void reject(call, caller);
    // The cached `Caller` may be a new one, without usage counters, if it was replaced while the request waited.
    caller.usage ??= call.usage;
    return caller;
  }

  /**
   * Returns the caller if it meets the requirement, and otherwise rejects the call. For a requirement on keys, this
   * only checks that the caller is a user, and the method itself checks the keys.
   */
  requireCaller(call: Call, required: Requirement = methodDemands[call.path] ?? 'root'): Caller | undefined {
    const caller = this.#localLogins?.callerOf(call) ?? this.callerOf(call);
    if (caller === undefined || required === 'token') return caller;
    if (this.guard.allowsAll && required !== 'root') return caller;
    const error = required === 'root' ? this.#checkRoot(call, caller) : this.guard.checkUser(caller);
    return error === undefined ? caller : void reject(call, error);
  }

  /** Returns an error unless the caller has the role root. */
  checkRoot(call: Call): AuthError {
    const caller = this.#localLogins?.callerOf(call) ?? this.guard.identify(call);
    return typeof caller === 'string' ? caller : this.#checkRoot(call, caller);
  }

  #checkRoot(call: Call, caller: Caller): AuthError {
    return this.guard.allowsAll ? this.checkV2Root(call) : this.guard.checkRoot(caller);
  }

  /** Returns an error if the method needs v2's root now, and `afterV2Login` has not found the caller to be it. */
  checkV2Root(call: Call): AuthError {
    return this.#v2Root?.protects(call.path) === true ? this.#v2Root.check(call) : undefined;
  }

  /** Runs `then` once the caller's v2 password has been checked, or at once if the method needs none. */
  afterV2Login(call: Call, then: () => void): void {
    if (this.#v2Root?.protects(call.path) !== true) return then();
    this.#v2Root.verify(call, call, (error) => {
      if (call.ended) return;
      // The method decides on other errors, because some of its requests need no root.
      if (error === 'tooManyRequests') reject(call, error);
      else then();
    });
  }

  /** Returns an error unless the caller may read these keys. */
  checkRead(call: Call, key: Bytes, rangeEnd: Bytes): AuthError {
    const caller = this.guard.identify(call);
    return typeof caller === 'string'
      ? caller
      : (this.guard.checkRead(caller, key, rangeEnd) ?? this.checkAuthRevision(caller));
  }

  /**
   * Returns an error if the caller's token is from another auth revision. The token may also be newer, because this
   * member has not applied the latest changes yet.
   */
  checkAuthRevision({ authRevision }: Identity): AuthError {
    const { allowsAll, revision } = this.guard;
    return allowsAll || authRevision === 0 || authRevision === revision ? undefined : 'authOldRevision';
  }

  /** Runs `authorize` now and after each auth change during the call. Returns undefined if the call was rejected. */
  authorizeCall(call: Call, authorize: (caller: Caller) => AuthError): CallPermission | undefined {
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
 * Rejects a call whose read index failed before anything was proposed, with an error that clients retry. The Go client
 * retries most reads after `timeout`, but retries writes and `AuthStatus` only after a deadline error.
 */
export function rejectUnproposed(call: Call, error: ErrorName): void {
  const isRetriedByGo = retryableMethods.has(call.path) && call.path !== '/etcdserverpb.Auth/AuthStatus';
  if (error !== 'timeout' || isRetriedByGo) return reject(call, error);
  // Require-leader calls get `noLeader`, as their retries would. Our client retries even writes after `noLeader`.
  reject(call, call.metadata('hasleader') === 'true' ? 'noLeader' : 'contextDeadlineExceeded');
}

/** Rejects a call that requires a leader if there is none. Returns true if it was rejected. */
export function rejectIfNoLeader(call: Call, member: Pick<MemberApi, 'leader' | 'expectsLeader'>): boolean {
  if (member.leader !== noMember || member.expectsLeader === true || call.metadata('hasleader') !== 'true')
    return false;
  reject(call, 'noLeader');
  return true;
}
