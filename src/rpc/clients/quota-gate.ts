/**
 * Enforces the quota rules: admits, delays or rejects each request just before its handler runs.
 *
 *     above a size    this member catches up with the leader, checks again, and only then rejects
 *     below a size    a member that lags catches up first, because its counts lack the writes that it has forwarded
 *     above a rate    the request waits for its turn, or is rejected after half a second if its turn would come later
 *
 * A rate-limited update is admitted after that half second instead, while the rate reserve for its kind lasts. A leader
 * election's write looks like any other in a flood, so the operator can also exempt keys. Unauthorized writes skip the
 * prefix rules and fail as usual, so nobody can learn another tenant's usage or spend its rate.
 */

import type { Caller } from '../../auth/caller.js';
import type { Guard } from '../../auth/guard.js';
import { type Bytes, noBytes } from '../../base/bytes.js';
import { quotaText } from '../../diagnosis/quotas.js';
import { backgroundContext } from '../../member/ports/member-api.js';
import type { AdmissionDecisions } from '../../member/proposals/admission.js';
import type { Quotas, TenantLimit } from '../../quotas/quotas.js';
import { budgets, type Tenant } from '../../quotas/tenant.js';
import type { WriteGrowth } from '../../quotas/write-growth.js';
import { type ErrorName, errors } from '../../wire/errors.js';
import type { Call } from '../../wire/grpc/service.js';
import type { RequestOp } from '../../wire/messages/txn-request.js';
import { CallContext } from '../call-context.js';
import { type Responder, reject, rejectUnproposed } from '../responder.js';
import { classifyRequest, hasOperation, type RequestLimits } from './limited-requests.js';
import { userOf } from './user-limits.js';
import type { WaitQueue } from './wait-queue.js';

const waitMsMax = 500;

/** Continues with a request that has waited. */
export type Resume = (call: Call, bytes: Bytes) => void;

export interface QuotaGateDeps extends RequestLimits {
  readonly quotas: Quotas;
  readonly responder: Responder;
  readonly decisions: AdmissionDecisions;
  readonly queue: WaitQueue;
}

export class QuotaGate {
  readonly #deps: QuotaGateDeps;
  /** Keys whose puts have used the rate reserve since `#clearedMs`. Stops one hot key from draining the reserve. */
  readonly #reservePutKeys = new Set<string>();
  #clearedMs = 0;
  #lastWriteMs = -Infinity;
  /** When this member started to wait for a read index that confirms that it is up to date. */
  #lagCheckStartedMs = Infinity;
  #isCheckingLag = false;

  constructor(deps: QuotaGateDeps) {
    this.#deps = deps;
  }

  /** While this is false, requests need not pass the gate. */
  get hasRules(): boolean {
    return this.#deps.quotas.hasRules;
  }

  /** Returns true if the request may start now. Otherwise it is rejected, or is later passed to `resume`. */
  admit(call: Call, bytes: Bytes, resume: Resume, hasCaughtUp = false): boolean {
    const { quotas, responder } = this.#deps;
    const request = classifyRequest(call.path, bytes, this.#deps);
    if (request === 'exempt' || (request === 'counted' && !quotas.hasClientRules)) return true;
    const { guard, member } = responder;
    const caller = guard.identify(call);
    if (typeof caller === 'string') return true;
    const checksPrefixes =
      request !== 'counted' && (guard.allowsAll || !hasOperation(request, (op) => isForbidden(op, guard, caller)));
    const growth = checksPrefixes ? quotas.growthOf(request) : undefined;
    const overSize = growth && quotas.checkSizeLimit(growth);
    if (overSize !== undefined) {
      if (hasCaughtUp || member.canReadLocally || !this.#mayWait(call, growth))
        this.#prepareRejection(call, 'tenantSize', overSize)();
      else this.#catchUp(call, bytes.slice(), resume);
      return false;
    }
    if (growth !== undefined) this.#lastWriteMs = member.nowMs();
    const lags = !hasCaughtUp && this.#lastWriteMs - this.#lagCheckStartedMs >= waitMsMax;
    if (growth !== undefined && lags && quotas.growsLimitedTenant(growth)) {
      if (this.#mayWait(call, growth)) this.#catchUp(call, bytes.slice(), resume);
      else reject(call, this.#deps.decisions.reject('queueFull', call.usage));
      return false;
    }
    const user = quotas.hasUserRules ? userOf(quotas, guard, call, caller) : undefined;
    const clients = [user, quotas.address(call.peer)].filter((each) => each !== undefined);
    if (growth?.isExempt(clients)) return true;
    const throttled = quotas.throttle(clients, growth, this.#mayWait(call) ? waitMsMax : 0);
    if (throttled === 0) return true;
    if (typeof throttled === 'number') this.#delay(call, bytes.slice(), throttled, resume);
    else if (growth !== undefined && this.#tryUseReserve(clients, growth))
      this.#delay(call, bytes.slice(), waitMsMax, resume);
    else this.#rejectSlowly(call, throttled);
    return false;
  }

  /** Small writes, such as those of a leader election, may wait even if their client has a flood waiting. */
  #mayWait(call: Call, growth?: WriteGrowth): boolean {
    return growth?.isSmall === true ? this.#deps.queue.isBelow(2) : this.#deps.queue.admits(call);
  }

  /** Measures this member's lag with a background read index, so that writes on a healthy member never wait. */
  #checkLag(nowMs: number): void {
    // Keep checking for a while after the last write, because an earlier read index may have overtaken that write.
    if (this.#isCheckingLag || (nowMs - this.#lastWriteMs > 2 * waitMsMax && this.#lagCheckStartedMs === Infinity))
      return;
    this.#isCheckingLag = true;
    this.#lagCheckStartedMs = Math.min(this.#lagCheckStartedMs, nowMs);
    const onDone = (isConfirmed: boolean) => {
      this.#isCheckingLag = false;
      if (isConfirmed) this.#lagCheckStartedMs = Infinity;
    };
    const { member } = this.#deps.responder;
    member.readIndex({ context: backgroundContext, confirmed: () => onDone(true), failed: () => onDone(false) });
  }

  /** Rechecks after a read index, because the client may have created the key or freed space via another member. */
  #catchUp(call: Call, copy: Bytes, resume: Resume): void {
    const { responder } = this.#deps;
    if (responder.rejectIfNoLeader(call)) return;
    const proceed = this.#deps.queue.awaitEvent(call, copy.length, (error?: ErrorName) => {
      if (error !== undefined) rejectUnproposed(call, error);
      else if (this.admit(call, copy, resume, true)) resume(call, copy);
    });
    responder.member.readIndex({ context: new CallContext(call), confirmed: () => proceed(), failed: proceed });
  }

  /** Charges an update to the rate reserve for its kind. Returns false if there is none or it is exhausted. */
  #tryUseReserve(clients: readonly Tenant[], growth: WriteGrowth): boolean {
    const { reserveBudget, firstKey } = growth;
    if (reserveBudget === undefined || !this.#deps.queue.isBelow(2)) return false;
    const name = reserveBudget === budgets.smallPut ? String.fromCharCode(...firstKey) : undefined;
    if (name !== undefined && this.#reservePutKeys.has(name)) return false;
    if (typeof this.#deps.quotas.throttle(clients, growth, waitMsMax, reserveBudget) !== 'number') return false;
    if (name !== undefined) this.#reservePutKeys.add(name);
    return true;
  }

  #delay(call: Call, copy: Bytes, waitMs: number, resume: Resume): void {
    this.#deps.decisions.record('tenantWait', call.usage);
    if (call.usage !== undefined) call.usage.delayed++;
    this.#wait(call, copy.length, waitMs, () => resume(call, copy));
  }

  /** Rejects the call after a delay, to slow down clients that retry immediately. */
  #rejectSlowly(call: Call, exceeded: TenantLimit): void {
    const send = this.#prepareRejection(call, 'tenantRate', exceeded);
    if (this.#deps.queue.isBelow(0.5)) this.#wait(call, 0, waitMsMax, send);
    else send();
  }

  /** Records a rejection, and returns the function that sends it. */
  #prepareRejection(call: Call, reason: 'tenantSize' | 'tenantRate', exceeded: TenantLimit): () => void {
    const { quotas, decisions } = this.#deps;
    const { code, text } = errors[decisions.reject(reason, call.usage)];
    quotas.recordViolation(exceeded);
    if (call.usage !== undefined) call.usage.refused++;
    const message = `${text}: ${quotaText(quotas.rowOf(exceeded))}`;
    return () => call.fail(code, message);
  }

  #wait(call: Call, bytes: number, waitMs: number, proceed: () => void): void {
    this.#deps.queue.awaitTime(call, bytes, this.#deps.responder.member.nowMs() + waitMs, proceed);
  }

  tick(nowMs: number): void {
    this.#deps.quotas.tick(nowMs);
    this.#checkLag(nowMs);
    if (nowMs - this.#clearedMs >= waitMsMax / 2) {
      this.#reservePutKeys.clear();
      this.#clearedMs = nowMs;
    }
  }
}

/** True if the caller lacks permission for a key of `op` whose state a quota decision could reveal. */
function isForbidden(op: RequestOp, guard: Guard, caller: Caller): boolean {
  if (op.kind === 'txn')
    return op.compare.some(({ key, rangeEnd }) => guard.checkRead(caller, key, rangeEnd) !== undefined);
  if (op.kind === 'put') return guard.checkWrite(caller, op.key, noBytes) !== undefined;
  return op.kind === 'deleteRange' && guard.checkWrite(caller, op.key, op.rangeEnd) !== undefined;
}
