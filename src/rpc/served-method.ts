/**
 * Wraps a method for a member of a cluster. Messages wait while a snapshot from the leader replaces the store, and while
 * this member has not yet applied the login that created the caller's token. Streams that require a leader end if there
 * is none. Each request is counted for its client, and begins when that client's share and the quotas allow.
 */

import type { Guard } from '../auth/guard.js';
import type { Bytes } from '../base/bytes.js';
import type { Boundary } from '../member/lifecycle/boundary.js';
import { backgroundContext, type ReadWaiter } from '../member/ports/member-api.js';
import type { Mode } from '../member/ports/mode.js';
import type { Verdicts } from '../member/proposals/admission.js';
import type { Restoring } from '../member/snapshot/restoring.js';
import type { Call, Method } from '../wire/grpc/service.js';
import { refuse, refuseUnproposed } from './answers.js';
import type { FairShares } from './clients/fair-shares.js';
import type { Meter } from './clients/meter.js';
import type { QuotaGate } from './clients/quota-gate.js';
import type { Lane } from './clients/request-queue.js';
import type { LeaderWatch } from './leader-watch.js';

/** Estimated memory of a waiting message, in addition to its bytes. */
const messageBytes = 500;

export interface ServedMethodParts {
  readonly mode: Pick<Mode, 'current'>;
  readonly restoring: Pick<Restoring, 'whenWhole'>;
  /** Told of exceptions, because a request may find damaged values. */
  readonly boundary: Pick<Boundary, 'caught'>;
  readonly leaders: LeaderWatch;
  /** The memory that the waiting messages of all methods take. Beyond the limit, messages are refused. */
  readonly waiting: { bytes: number; readonly bytesMax: number };
  readonly verdicts: Verdicts;
  readonly meter: Meter;
  readonly shares: FairShares;
  readonly quotaGate?: QuotaGate | undefined;
  readonly guard: Pick<Guard, 'isOpen' | 'loginEntry'>;
  readonly member: { readonly applied: number; readIndex(waiter: ReadWaiter): void };
}

export class ServedMethod implements Method {
  readonly kind: Method['kind'];
  readonly isLongLived: boolean;
  readonly #method: Method;
  /** Undefined for a method that is never delayed. */
  readonly #lane: Lane | undefined;
  readonly #parts: ServedMethodParts;
  /** What each call whose token is not known yet still has to deliver, in order. */
  readonly #early = new Map<Call, (() => void)[]>();

  constructor(method: Method, parts: ServedMethodParts, lane?: Lane) {
    this.#lane = lane;
    this.kind = method.kind;
    this.isLongLived = method.isLongLived === true;
    this.#method = method;
    this.#parts = parts;
  }

  open(call: Call): void {
    if (this.kind === 'bidi') this.#parts.meter.clientOf(call);
    if (this.kind === 'unary' || this.#parts.leaders.admit(call, this.#method)) this.#method.open?.(call);
  }

  message(call: Call, bytes: Bytes, start: number, end: number): void {
    const { mode, guard } = this.#parts;
    const { duringInstall } = this.#method;
    const isInstalling = mode.current === 'restoring';
    if ((!isInstalling || duringInstall === 'serve') && (guard.isOpen || !this.#isEarly(call))) {
      return this.#begin(call, bytes, start, end);
    }
    // No login is applied before the installation has ended. Go's client repeats a login only after a deadline error.
    if (isInstalling && duringInstall !== undefined)
      return refuse(call, this.kind === 'unary' ? 'contextDeadlineExceeded' : 'readInterrupted');
    const { waiting, verdicts, leaders } = this.#parts;
    if (this.kind === 'unary' && leaders.refuses(call)) return;
    const held = end - start + messageBytes;
    if (waiting.bytes + held > waiting.bytesMax) return refuse(call, verdicts.refuse('queueFull', call.usage));
    verdicts.record(isInstalling ? 'restoring' : 'loginNotApplied', call.usage);
    waiting.bytes += held;
    const kept = bytes.slice(start, end);
    this.#later(call, () => {
      waiting.bytes -= held;
      if (!call.ended) this.#begin(call, kept, 0, kept.length);
    });
  }

  halfClosed(call: Call): void {
    this.#later(call, () => {
      if (!call.ended) this.#method.halfClosed?.(call);
    });
  }

  canceled(call: Call, byServer?: boolean): void {
    if (this.kind !== 'unary') this.#parts.leaders.forget(call);
    this.#method.canceled?.(call, byServer);
  }

  drained(call: Call): void {
    const { mode, boundary } = this.#parts;
    try {
      if (mode.current !== 'halted') this.#method.drained?.(call);
    } catch (cause) {
      boundary.caught(cause);
    }
  }

  #begin(call: Call, bytes: Bytes, start: number, end: number): void {
    const { meter, shares, quotaGate } = this.#parts;
    const usage = meter.count(call, bytes, start, end);
    const lane = this.#lane;
    if (shares.arrived(usage, lane, call.receivedMs)) {
      const beganMs = shares.busyMs();
      if (quotaGate === undefined || this.#isWithinQuotas(call, bytes.subarray(start, end)))
        this.#deliver(call, bytes, start, end);
      shares.charge(usage, lane, beganMs, call.ended ? 0 : end - start);
    } else if (lane !== undefined) this.#delay(call, lane, bytes.slice(start, end));
  }

  #delay(call: Call, lane: Lane, kept: Bytes): void {
    this.#parts.shares.delay(call, lane, kept.length, () => {
      if (this.#isWithinQuotas(call, kept)) this.#deliver(call, kept, 0, kept.length);
    });
  }

  #isWithinQuotas(call: Call, bytes: Bytes): boolean {
    const { mode, quotaGate } = this.#parts;
    return quotaGate === undefined || mode.current === 'halted' || quotaGate.admits(call, bytes, this.#resume);
  }

  /** Many waits for a quota end in the same turn, so the requests queue for their client's share again. */
  readonly #resume = (call: Call, kept: Bytes): void => {
    if (!call.ended)
      this.#parts.shares.enqueue(call, this.#lane ?? 'write', kept.length, () =>
        this.#deliver(call, kept, 0, kept.length),
      );
  };

  #deliver(call: Call, bytes: Bytes, start: number, end: number): void {
    const { mode, boundary } = this.#parts;
    try {
      if (mode.current !== 'halted') return this.#method.message(call, bytes, start, end);
    } catch (cause) {
      boundary.caught(cause);
    }
    if (!call.ended) refuse(call, this.#parts.verdicts.refuse('repair', call.usage));
  }

  /** Another member may have applied the caller's login before this one. */
  #isEarly(call: Call): boolean {
    return this.#early.has(call) || this.#parts.guard.loginEntry(call) > this.#parts.member.applied;
  }

  #later(call: Call, deliver: () => void): void {
    const { mode, restoring } = this.#parts;
    if (mode.current === 'restoring' && this.#method.duringInstall === undefined)
      return restoring.whenWhole(() => this.#later(call, deliver));
    const queue = this.#early.get(call);
    if (queue !== undefined) queue.push(deliver);
    else if (!call.ended && this.#isEarly(call)) this.#awaitLogin(call, deliver);
    else deliver();
  }

  /**
   * A read index is enough: the login was committed before its token was sent. The index in a made-up token may never be
   * reached, so it is not waited for.
   */
  #awaitLogin(call: Call, deliver: () => void): void {
    const queue = [deliver];
    this.#early.set(call, queue);
    const release = () => {
      this.#early.delete(call);
      for (const next of queue) next();
    };
    this.#parts.member.readIndex({
      context: backgroundContext,
      confirmed: release,
      failed: (error) => {
        if (this.kind === 'unary') refuseUnproposed(call, error);
        else refuse(call, error);
        release();
      },
    });
  }
}
