/**
 * `etcdserverpb.Lease/LeaseKeepAlive`: a stream of keep-alive requests. Each is answered before the next one is read.
 *
 * The header of a response has the revision from before the renewal. Otherwise a lease that was revoked at revision 3
 * could appear alive at revision 4.
 */
import type { Bytes } from '../base/bytes.js';
import type { LeaseId } from '../base/ids.js';
import type { RenewWaiter } from '../lease/lessor.js';
import { type ErrorName, errors } from '../wire/errors.js';
import type { Call, Method } from '../wire/grpc/service.js';
import { LeaseKeepAliveRequest, writeLeaseKeepAliveResponse } from '../wire/messages/lease-keep-alive.js';
import { decodeFailure, streamRefusal } from '../wire/proto/failure.js';
import type { Span } from '../wire/traces/span.js';
import type { LeaseParts } from './lease.js';
import { checkLease } from './lease-permission.js';

/** One client's stream, and the waiter for its current renewal. */
class KeepAliveStream implements RenewWaiter {
  isWaiting = false;
  isHalfClosed = false;
  id: LeaseId = 0n as LeaseId;
  /** The span of the current renewal, if the call is traced. */
  span: Span | undefined = undefined;
  revision = 0;

  constructor(
    readonly call: Call,
    readonly parts: LeaseParts,
  ) {}

  /** A caller may renew a lease only if it may write all keys that are attached to it. */
  authorize(id: LeaseId): void {
    const { answers } = this.parts;
    const caller = answers.admitted(this.call);
    if (caller === undefined) return;
    this.isWaiting = true;
    checkLease(this.parts, caller, { id, access: 'write' }, (refusal) => {
      if (refusal === undefined) this.begin(id);
      else this.failed(refusal);
    });
    if (this.isWaiting) this.call.pause();
  }

  begin(id: LeaseId): void {
    this.id = id;
    this.revision = this.parts.answers.front.revision;
    this.isWaiting = true;
    this.parts.lessor.renew(this.parts.answers.internalLeases.visible(id), this);
    // The next request is read only after this one is answered and the client has room for more.
    if (this.isWaiting || !this.call.writable) this.call.pause();
  }

  renewed(ttlSeconds: number): void {
    this.isWaiting = false;
    this.span?.end();
    const { answers } = this.parts;
    const writer = answers.begin(this.revision);
    writeLeaseKeepAliveResponse(writer, answers.header, this.id, ttlSeconds);
    this.call.send(writer.bytes, 0, writer.at);
    this.advance();
  }

  failed(error: ErrorName): void {
    this.isWaiting = false;
    const { code, text } = errors[error];
    this.call.fail(code, text);
  }

  advance(): void {
    if (this.isWaiting || !this.call.writable) return;
    if (this.isHalfClosed) this.call.end();
    else this.call.resume();
  }
}

export class KeepAliveMethod implements Method {
  readonly kind = 'bidi';
  readonly standing = true;
  readonly #parts: LeaseParts;
  readonly #request = new LeaseKeepAliveRequest();

  constructor(parts: LeaseParts) {
    this.#parts = parts;
  }

  open(call: Call): void {
    if (!this.#parts.answers.refusedWithoutLeader(call)) call.state = new KeepAliveStream(call, this.#parts);
  }

  message(call: Call, bytes: Bytes, start: number, end: number): void {
    const stream = call.state;
    if (!(stream instanceof KeepAliveStream)) return;
    const failure = this.#request.decode(bytes, start, end);
    if (failure !== decodeFailure.none) {
      const { code, text } = streamRefusal(failure);
      call.fail(code, text);
      return;
    }
    const { id } = this.#request;
    stream.span = call.span?.child('lease_renew', { id });
    if (this.#parts.answers.guard.isOpen) stream.begin(id);
    else stream.authorize(id);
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
