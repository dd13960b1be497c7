/**
 * `etcdserverpb.Lease/LeaseKeepAlive`: a stream of keep-alive requests. The responses are sent in order, but the
 * renewals run concurrently. Otherwise a client of a follower could renew only one lease per round trip to the leader.
 *
 * The header of a response has the revision from before the renewal. Otherwise a lease that was revoked at revision 3
 * could appear alive at revision 4.
 *
 * Renewals continue while this member installs a snapshot, because a follower only forwards them to the leader.
 */
import type { Bytes } from '../base/bytes.js';
import type { LeaseId } from '../base/ids.js';
import type { RenewWaiter } from '../lease/lessor.js';
import { type ErrorName, errors } from '../wire/errors.js';
import type { Call, Method } from '../wire/grpc/service.js';
import { LeaseKeepAliveRequest, writeLeaseKeepAliveResponse } from '../wire/messages/lease-keep-alive.js';
import { decodeFailure, streamDecodeError } from '../wire/proto/failure.js';
import type { Span } from '../wire/traces/span.js';
import type { LeaseDeps } from './lease.js';
import { checkLeasePermission } from './lease-permission.js';

/**
 * Limits on pending renewals, per stream and in total. At a limit, a stream pauses until its renewals complete.
 * Unbatched renewals each need a connection to the leader, so more of them would only time out in a queue.
 */
const limits = { batched: { stream: 1024, all: 4096 }, single: { stream: 16, all: 128 } };
/**
 * Below this many pending renewals in total, the per-stream limit is ignored. Pausing a stream would grow its backlog,
 * because Go's client resends each pending renewal twice a second.
 */
const burstRenewalsMax = 96;

class Renewal implements RenewWaiter {
  revision = 0;
  /** The time to live in seconds, or an error. */
  result: number | ErrorName | undefined = undefined;

  constructor(
    readonly stream: KeepAliveStream,
    readonly id: LeaseId,
    readonly span: Span | undefined,
  ) {}

  renewed(ttlSeconds: number): void {
    this.span?.end();
    this.stream.settle(this, ttlSeconds);
  }

  failed(error: ErrorName): void {
    this.stream.settle(this, error);
  }
}

class KeepAliveStream {
  isHalfClosed = false;
  /** Oldest first. */
  readonly #pending: Renewal[] = [];
  /** True until the newest request passes its permission check. Later requests wait, because it may fail. */
  #awaitsAuthorization = false;

  constructor(
    readonly call: Call,
    readonly deps: LeaseDeps,
    readonly inFlight: { count: number },
  ) {}

  /** Queues a renewal. The caller needs write permission for all keys attached to the lease. */
  add(id: LeaseId): void {
    const { call, deps } = this;
    const renewal = new Renewal(this, id, call.span?.child('lease_renew', { id }));
    const { allowsAll } = deps.responder.guard;
    const caller = allowsAll ? undefined : deps.responder.requireCaller(call);
    if (!allowsAll && caller === undefined) return;
    this.#pending.push(renewal);
    this.inFlight.count++;
    if (caller === undefined) this.#start(renewal);
    else {
      this.#awaitsAuthorization = true;
      checkLeasePermission(deps, caller, { id, access: 'write' }, (error) => {
        if (error === undefined) this.#start(renewal);
        else renewal.failed(error);
      });
    }
    if (!this.#hasCapacity) call.pause();
  }

  #start(renewal: Renewal): void {
    const { responder, lessor, renewers, restorer } = this.deps;
    this.#awaitsAuthorization = false;
    renewal.revision = responder.member.revision;
    if (restorer.phase === 'loading') return lessor.renew(renewal.id, renewal);
    renewers?.record(renewal.id, this.call.usage?.name ?? '', this.call.peer);
    lessor.renew(responder.internalLeases.maskInternal(renewal.id), renewal);
  }

  get #hasCapacity(): boolean {
    const { length } = this.#pending;
    if (this.#awaitsAuthorization || !this.call.writable) return false;
    if (length === 0 || Math.max(length, this.inFlight.count) < burstRenewalsMax) return true;
    const { stream, all } = this.deps.lessor.lacksBatchRenewal ? limits.single : limits.batched;
    return length < stream && this.inFlight.count < all;
  }

  settle(renewal: Renewal, result: number | ErrorName): void {
    const { call, deps } = this;
    renewal.result = result;
    this.inFlight.count--;
    for (let next = this.#pending[0]; next?.result !== undefined && !call.ended; next = this.#pending[0]) {
      if (typeof next.result === 'string') return call.fail(errors[next.result].code, errors[next.result].text);
      this.#pending.shift();
      const writer = deps.responder.startResponse(next.revision);
      writeLeaseKeepAliveResponse(writer, deps.responder.header, next.id, next.result);
      call.send(writer.bytes, 0, writer.at);
    }
    this.advance();
  }

  advance(): void {
    if (!this.#hasCapacity) return;
    if (!this.isHalfClosed) this.call.resume();
    else if (this.#pending.length === 0) this.call.end();
  }
}

export class KeepAliveMethod implements Method {
  readonly kind = 'bidi';
  readonly isLongLived = true;
  readonly duringInstall = 'serve';
  readonly #deps: LeaseDeps;
  readonly #inFlight = { count: 0 };
  readonly #request = new LeaseKeepAliveRequest();

  constructor(deps: LeaseDeps) {
    this.#deps = deps;
  }

  open(call: Call): void {
    if (!this.#deps.responder.rejectIfNoLeader(call))
      call.state = new KeepAliveStream(call, this.#deps, this.#inFlight);
  }

  message(call: Call, bytes: Bytes, start: number, end: number): void {
    const stream = call.state;
    if (!(stream instanceof KeepAliveStream)) return;
    const failure = this.#request.decode(bytes, start, end);
    if (failure !== decodeFailure.none) {
      const { code, text } = streamDecodeError(failure);
      call.fail(code, text);
      return;
    }
    stream.add(this.#request.id);
  }

  halfClosed(call: Call): void {
    if (!(call.state instanceof KeepAliveStream)) return;
    call.state.isHalfClosed = true;
    call.state.advance();
  }

  drained(call: Call): void {
    if (call.state instanceof KeepAliveStream) call.state.advance();
  }
}
