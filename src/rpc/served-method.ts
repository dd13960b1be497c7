/**
 * Adds admission checks to a gRPC method. Messages wait while a snapshot from the leader replaces the store, and while
 * this member has not yet applied the login that created the caller's token. Streams that require a leader end if there
 * is none. Each request is brought into canonical form, is counted for its client, and starts when that client's share
 * and the quotas allow.
 */

import type { Guard } from '../auth/guard.js';
import type { Bytes } from '../base/bytes.js';
import type { ErrorBoundary } from '../member/ports/error-boundary.js';
import { backgroundContext, type ReadWaiter } from '../member/ports/member-api.js';
import type { Mode } from '../member/ports/mode.js';
import type { AdmissionDecisions } from '../member/proposals/admission.js';
import type { Restorer } from '../member/snapshot/restorer.js';
import type { Call, Method } from '../wire/grpc/service.js';
import type { RequestFilter } from '../wire/messages/request-filter.js';
import type { FairShares } from './clients/fair-shares.js';
import type { Meter } from './clients/meter.js';
import type { QuotaGate } from './clients/quota-gate.js';
import type { Lane } from './clients/request-queue.js';
import type { WaitQueue } from './clients/wait-queue.js';
import type { LeaderMonitor } from './leader-monitor.js';
import { reject, rejectUnproposed } from './responder.js';

export interface ServedMethodDeps {
  readonly mode: Pick<Mode, 'current'>;
  readonly restorer: Pick<Restorer, 'afterInstall'>;
  /** Handles exceptions that the method throws, for example when it reads a corrupt value. */
  readonly boundary: Pick<ErrorBoundary, 'handleError'>;
  readonly leaderMonitor: LeaderMonitor;
  readonly queue: WaitQueue;
  readonly decisions: AdmissionDecisions;
  readonly filter?: RequestFilter | undefined;
  readonly meter: Meter;
  readonly shares: FairShares;
  readonly quotaGate?: QuotaGate | undefined;
  readonly guard: Pick<Guard, 'allowsAll' | 'loginIndex'>;
  readonly member: { readonly applied: number; readIndex(waiter: ReadWaiter): void };
}

export class ServedMethod implements Method {
  readonly kind: Method['kind'];
  readonly isLongLived: boolean;
  readonly #method: Method;
  /** Undefined for a method that is never delayed. */
  readonly #lane: Lane | undefined;
  readonly #deps: ServedMethodDeps;
  /** The queued deliveries, in order, of each call whose token is not known here yet. */
  readonly #awaitingLogin = new Map<Call, (() => void)[]>();

  constructor(method: Method, deps: ServedMethodDeps, lane?: Lane) {
    this.#lane = lane;
    this.kind = method.kind;
    this.isLongLived = method.isLongLived === true;
    this.#method = method;
    this.#deps = deps;
  }

  open(call: Call): void {
    if (this.kind === 'bidi') this.#deps.meter.clientOf(call);
    if (this.kind === 'unary' || this.#deps.leaderMonitor.admit(call, this.#method)) this.#method.open?.(call);
  }

  message(call: Call, bytes: Bytes, start: number, end: number): void {
    const { mode, guard } = this.#deps;
    const { duringInstall } = this.#method;
    const isInstalling = mode.current === 'restoring';
    if ((!isInstalling || duringInstall === 'serve') && (guard.allowsAll || !this.#mustAwaitLogin(call))) {
      return this.#start(call, bytes, start, end);
    }
    // Logins cannot be applied during a snapshot install. The Go client retries a login only on a deadline error.
    if (isInstalling && duringInstall !== undefined)
      return reject(call, this.kind === 'unary' ? 'contextDeadlineExceeded' : 'readInterrupted');
    const { queue, decisions, leaderMonitor } = this.#deps;
    if (this.kind === 'unary' && leaderMonitor.rejectIfNoLeader(call)) return;
    if (!queue.admits(call)) return reject(call, decisions.reject('queueFull', call.usage));
    decisions.record(isInstalling ? 'restoring' : 'loginNotApplied', call.usage);
    const copy = bytes.slice(start, end);
    const proceed = queue.awaitEvent(call, copy.length, () => call.ended || this.#start(call, copy, 0, copy.length));
    this.#whenReady(call, proceed);
  }

  halfClosed(call: Call): void {
    this.#whenReady(call, () => {
      if (!call.ended) this.#method.halfClosed?.(call);
    });
  }

  canceled(call: Call, byServer?: boolean): void {
    if (this.kind !== 'unary') this.#deps.leaderMonitor.remove(call);
    this.#method.canceled?.(call, byServer);
  }

  drained(call: Call): void {
    const { mode, boundary } = this.#deps;
    try {
      if (mode.current !== 'halted') this.#method.drained?.(call);
    } catch (cause) {
      boundary.handleError(cause);
    }
  }

  isBehind(call: Call): boolean {
    const { current } = this.#deps.mode;
    return current !== 'halted' && this.#method.isBehind?.(call) === true;
  }

  beforeEnd(call: Call): void {
    // During a snapshot install, the store's revision says nothing about what a watcher has been sent.
    if (this.#deps.mode.current === 'running') this.#method.beforeEnd?.(call);
  }

  /** Filters the request first, because the audit log and the quotas decode it too. */
  #start(call: Call, bytes: Bytes, start: number, end: number): void {
    const { filter, meter } = this.#deps;
    const filtered = filter?.apply(bytes, start, end);
    if (filtered === undefined) return this.#admit(call, bytes, start, end);
    if (filtered instanceof Uint8Array) return this.#admit(call, filtered, 0, filtered.length);
    meter.countBytes(call, end - start);
    call.fail(filtered.code, filtered.text);
  }

  #admit(call: Call, bytes: Bytes, start: number, end: number): void {
    const { meter, shares, quotaGate } = this.#deps;
    const usage = meter.count(call, bytes, start, end);
    const lane = this.#lane;
    if (shares.admit(usage, lane, call.receivedMs)) {
      const startedMs = shares.busyMs();
      if (quotaGate?.hasRules !== true || this.#isWithinQuotas(call, bytes.subarray(start, end)))
        this.#deliver(call, bytes, start, end);
      shares.charge(usage, lane, startedMs, call.ended ? 0 : end - start);
    } else if (lane !== undefined) this.#delay(call, lane, bytes.slice(start, end));
  }

  #delay(call: Call, lane: Lane, copy: Bytes): void {
    this.#deps.shares.delay(call, lane, copy.length, () => {
      if (this.#isWithinQuotas(call, copy)) this.#deliver(call, copy, 0, copy.length);
    });
  }

  #isWithinQuotas(call: Call, bytes: Bytes): boolean {
    const { mode, quotaGate } = this.#deps;
    return quotaGate?.hasRules !== true || mode.current === 'halted' || quotaGate.admit(call, bytes, this.#resume);
  }

  /** Makes a request await its turn after its quota wait, because many such waits expire in the same turn. */
  readonly #resume = (call: Call, copy: Bytes): void => {
    if (!call.ended)
      this.#deps.queue.awaitTurn(call, this.#lane ?? 'write', copy.length, () =>
        this.#deliver(call, copy, 0, copy.length),
      );
  };

  #deliver(call: Call, bytes: Bytes, start: number, end: number): void {
    const { mode, boundary } = this.#deps;
    try {
      if (mode.current !== 'halted') return this.#method.message(call, bytes, start, end);
    } catch (cause) {
      boundary.handleError(cause);
    }
    if (!call.ended) reject(call, this.#deps.decisions.reject('repair', call.usage));
  }

  /** True if the call's token comes from a login entry that this member has not applied yet. */
  #mustAwaitLogin(call: Call): boolean {
    return this.#awaitingLogin.has(call) || this.#deps.guard.loginIndex(call) > this.#deps.member.applied;
  }

  #whenReady(call: Call, deliver: () => void): void {
    const { mode, restorer } = this.#deps;
    if (mode.current === 'restoring' && this.#method.duringInstall === undefined)
      return restorer.afterInstall(() => this.#whenReady(call, deliver));
    const queue = this.#awaitingLogin.get(call);
    if (queue !== undefined) queue.push(deliver);
    else if (!call.ended && this.#mustAwaitLogin(call)) this.#awaitLogin(call, deliver);
    else deliver();
  }

  /**
   * Delays `deliver` until a read index confirms, by which time any real login has been applied. Waiting for the
   * token's own index could hang forever if the token is forged.
   */
  #awaitLogin(call: Call, deliver: () => void): void {
    const queue = [deliver];
    this.#awaitingLogin.set(call, queue);
    const release = () => {
      this.#awaitingLogin.delete(call);
      for (const next of queue) next();
    };
    this.#deps.member.readIndex({
      context: backgroundContext,
      confirmed: release,
      failed: (error) => {
        if (this.kind === 'unary') rejectUnproposed(call, error);
        else reject(call, error);
        release();
      },
    });
  }
}
