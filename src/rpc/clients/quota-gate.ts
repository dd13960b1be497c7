/**
 * Lets a request pass, wait or fail by the rules of `--quotas-file`, just before its method sees it.
 *
 *     above a size    this member catches up with the leader, checks again, and only then rejects
 *     below a size    a member that lags catches up first, because its counts lack the writes that it has forwarded
 *     above a rate    the request waits for its turn, or is rejected after half a second if its turn would come later
 *
 * An update passes after that half second instead, while the reserve for its kind lasts. A member cannot tell a
 * leader's claim from a flood of the same kind, so the operator can also exempt keys. A write that its caller may not
 * make skips the prefix rules, and fails as usual. So nobody learns another tenant's usage, or spends its rate.
 */

import type { Caller } from '../../auth/caller.js';
import type { Guard } from '../../auth/guard.js';
import { type Bytes, noBytes } from '../../base/bytes.js';
import { quotaText } from '../../diagnosis/quotas.js';
import { backgroundContext } from '../../member/ports/member-api.js';
import type { AdmissionDecisions } from '../../member/proposals/admission.js';
import { callBytes } from '../../member/proposals/writes-in-flight.js';
import type { Quotas, TenantLimit } from '../../quotas/quotas.js';
import { budgets, type Tenant } from '../../quotas/tenant.js';
import type { WriteGrowth } from '../../quotas/write-growth.js';
import { errors } from '../../wire/errors.js';
import type { Call } from '../../wire/grpc/service.js';
import type { RequestOp } from '../../wire/messages/txn-request.js';
import { CallContext } from '../call-context.js';
import { type Responder, reject, rejectUnproposed } from '../responder.js';
import { classifyRequest, hasOperation, type RequestLimits } from './limited-requests.js';
import { userOf } from './user-limits.js';

const waitMsMax = 500;

/** Continues with a request that has waited. */
export type Resume = (call: Call, bytes: Bytes) => void;

export interface QuotaGateDeps extends RequestLimits {
  readonly quotas: Quotas;
  readonly responder: Responder;
  readonly decisions: AdmissionDecisions;
  /** The memory for waiting requests. Small writes may use up to twice as much, and rejections only half. */
  readonly waitingBytesMax: number;
}

interface DelayedCall {
  readonly call: Call;
  readonly untilMs: number;
  readonly heldBytes: number;
  readonly proceed: () => void;
}

export class QuotaGate {
  readonly #deps: QuotaGateDeps;
  #waiting: DelayedCall[] = [];
  #heldBytes = 0;
  /** The keys that plain puts have used their reserve for since `#clearedMs`. One busy key must not spend it all. */
  readonly #putKeys = new Set<string>();
  #clearedMs = 0;
  #lastWriteMs = -Infinity;
  /** When this member started to wait for a read index that confirms that it is up to date. */
  #checkStartedMs = Infinity;
  #isChecking = false;

  constructor(deps: QuotaGateDeps) {
    this.#deps = deps;
  }

  /** Returns true if the request may start now. Otherwise it is rejected, or is later passed to `resume`. */
  admits(call: Call, bytes: Bytes, resume: Resume, hasCaughtUp = false): boolean {
    const { quotas, responder } = this.#deps;
    const request = quotas.rules.length === 0 ? 'exempt' : classifyRequest(call.path, bytes, this.#deps);
    if (request === 'exempt' || (request === 'counted' && !quotas.hasUserRules)) return true;
    const { guard, member } = responder;
    const caller = guard.identify(call);
    if (typeof caller === 'string') return true;
    const checksPrefixes =
      request !== 'counted' && (guard.allowsAll || !hasOperation(request, (op) => isForbidden(op, guard, caller)));
    const growth = checksPrefixes ? quotas.growthOf(request) : undefined;
    const overSize = growth && quotas.exceededSize(growth);
    if (overSize !== undefined) {
      const hasCapacity = this.#hasCapacity(growth?.isSmall ? 1.5 : 1);
      if (hasCaughtUp || member.canReadLocally || !hasCapacity) this.#prepareRejection(call, 'tenantSize', overSize)();
      else this.#catchUp(call, bytes.slice(), resume);
      return false;
    }
    if (growth !== undefined) this.#lastWriteMs = member.nowMs();
    const lags = !hasCaughtUp && this.#lastWriteMs - this.#checkStartedMs >= waitMsMax;
    if (growth !== undefined && lags && quotas.limitsSize(growth)) {
      if (this.#hasCapacity(growth.isSmall ? 1.5 : 1)) this.#catchUp(call, bytes.slice(), resume);
      else reject(call, this.#deps.decisions.reject('queueFull', call.usage));
      return false;
    }
    const user = quotas.hasUserRules ? userOf(quotas, guard, call, caller) : undefined;
    if (growth?.isExempt(user)) return true;
    const throttled = quotas.throttle(user, growth, this.#hasCapacity(1) ? waitMsMax : 0);
    if (throttled === 0) return true;
    if (typeof throttled === 'number') this.#delay(call, bytes.slice(), throttled, resume);
    else if (growth !== undefined && this.#usesReserve(user, growth))
      this.#delay(call, bytes.slice(), waitMsMax, resume);
    else this.#rejectSlowly(call, throttled);
    return false;
  }

  #hasCapacity(share: number): boolean {
    return this.#heldBytes < share * this.#deps.waitingBytesMax;
  }

  /** Checks in the background, so that the writes on a healthy member wait for nothing. */
  #checkLag(nowMs: number): void {
    // The checks continue after the last write, because one that overtook it would say nothing about it.
    if (this.#isChecking || (nowMs - this.#lastWriteMs > 2 * waitMsMax && this.#checkStartedMs === Infinity)) return;
    this.#isChecking = true;
    this.#checkStartedMs = Math.min(this.#checkStartedMs, nowMs);
    const onDone = (isConfirmed: boolean) => {
      this.#isChecking = false;
      if (isConfirmed) this.#checkStartedMs = Infinity;
    };
    const { member } = this.#deps.responder;
    member.readIndex({ context: backgroundContext, confirmed: () => onDone(true), failed: () => onDone(false) });
  }

  /** The client may just have created the key, or freed space, through another member. */
  #catchUp(call: Call, copy: Bytes, resume: Resume): void {
    const { responder } = this.#deps;
    if (responder.rejectIfNoLeader(call)) return;
    const heldBytes = copy.length + callBytes;
    this.#heldBytes += heldBytes;
    responder.member.readIndex({
      context: new CallContext(call),
      confirmed: () => {
        this.#heldBytes -= heldBytes;
        if (this.admits(call, copy, resume, true)) resume(call, copy);
      },
      failed: (error) => {
        this.#heldBytes -= heldBytes;
        rejectUnproposed(call, error);
      },
    });
  }

  /** Charges an update to its reserve. Returns false if it has none, or if that is spent. */
  #usesReserve(user: Tenant | undefined, growth: WriteGrowth): boolean {
    const { reserve, firstKey } = growth;
    if (reserve === undefined || !this.#hasCapacity(2)) return false;
    const name = reserve === budgets.smallPut ? String.fromCharCode(...firstKey) : undefined;
    if (name !== undefined && this.#putKeys.has(name)) return false;
    if (typeof this.#deps.quotas.throttle(user, growth, waitMsMax, reserve) !== 'number') return false;
    if (name !== undefined) this.#putKeys.add(name);
    return true;
  }

  #delay(call: Call, copy: Bytes, waitMs: number, resume: Resume): void {
    this.#deps.decisions.record('tenantWait', call.usage);
    if (call.usage !== undefined) call.usage.delayed++;
    this.#wait(call, copy.length, waitMs, () => resume(call, copy));
  }

  /** The wait slows down a client that retries at once. */
  #rejectSlowly(call: Call, exceeded: TenantLimit): void {
    const send = this.#prepareRejection(call, 'tenantRate', exceeded);
    if (this.#hasCapacity(0.5)) this.#wait(call, 0, waitMsMax, send);
    else send();
  }

  /** Records a rejection, and returns the function that sends it. */
  #prepareRejection(call: Call, reason: 'tenantSize' | 'tenantRate', exceeded: TenantLimit): () => void {
    const { quotas, decisions } = this.#deps;
    const { code, text } = errors[decisions.reject(reason, call.usage)];
    quotas.recordExcess(exceeded);
    if (call.usage !== undefined) call.usage.refused++;
    const message = `${text}: ${quotaText(quotas.rowOf(exceeded))}`;
    return () => call.fail(code, message);
  }

  #wait(call: Call, bytes: number, waitMs: number, proceed: () => void): void {
    const heldBytes = bytes + callBytes;
    this.#heldBytes += heldBytes;
    this.#waiting.push({ call, heldBytes, proceed, untilMs: this.#deps.responder.member.nowMs() + waitMs });
  }

  tick(nowMs: number): void {
    this.#deps.quotas.tick(nowMs);
    this.#checkLag(nowMs);
    if (nowMs - this.#clearedMs >= waitMsMax / 2) {
      this.#putKeys.clear();
      this.#clearedMs = nowMs;
    }
    const due = this.#waiting.filter(({ untilMs }) => untilMs <= nowMs);
    this.#waiting = this.#waiting.filter(({ untilMs }) => untilMs > nowMs);
    for (const { heldBytes, proceed } of due) {
      this.#heldBytes -= heldBytes;
      proceed();
    }
  }

  stop(): void {
    for (const { call } of this.#waiting.splice(0)) reject(call, 'stopped');
  }
}

/** Covers the keys whose state a quota decision can reveal. */
function isForbidden(op: RequestOp, guard: Guard, caller: Caller): boolean {
  if (op.kind === 'txn') return op.compare.some(({ key, rangeEnd }) => guard.read(caller, key, rangeEnd) !== undefined);
  if (op.kind === 'put') return guard.write(caller, op.key, noBytes) !== undefined;
  return op.kind === 'deleteRange' && guard.write(caller, op.key, op.rangeEnd) !== undefined;
}
