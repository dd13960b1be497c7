/**
 * Lets a request pass, wait or fail by the rules of `--quotas-file`, just before its method sees it.
 *
 *     above a size    this member catches up with the leader, judges again, and only then refuses
 *     below a size    a member that lags catches up first, because its counts lack the writes that it has forwarded
 *     above a rate    the request waits for its turn, or is refused after half a second if its turn would come later
 *
 * An update passes after that half second instead, while the reserve for its kind lasts. A member cannot tell a leader's
 * claim from a flood of the same kind, so the operator can also exempt keys. A write that its caller may not make is not
 * judged by any prefix, and fails as it always does. So nobody learns another tenant's usage, or spends its rate.
 */

import type { Caller } from '../../auth/caller.js';
import type { Guard } from '../../auth/guard.js';
import { type Bytes, noBytes } from '../../base/bytes.js';
import { quotaText } from '../../diagnosis/quotas.js';
import { backgroundContext } from '../../member/ports/member-api.js';
import type { Verdicts } from '../../member/proposals/admission.js';
import { callBytes } from '../../member/proposals/writes-in-flight.js';
import type { Quotas, TenantLimit } from '../../quotas/quotas.js';
import { budgets, type Tenant } from '../../quotas/tenant.js';
import type { WriteGrowth } from '../../quotas/write-growth.js';
import { errors } from '../../wire/errors.js';
import type { Call } from '../../wire/grpc/service.js';
import type { RequestOp } from '../../wire/messages/txn-request.js';
import { type Answers, refuse, refuseUnproposed } from '../answers.js';
import { CallContext } from '../call-context.js';
import { hasOperation, limitedRequest, type RequestLimits } from './limited-requests.js';
import { userOf } from './user-limits.js';

const waitMsMax = 500;

/** Continues with a request that has waited. */
export type Resume = (call: Call, bytes: Bytes) => void;

export interface QuotaGateParts extends RequestLimits {
  readonly quotas: Quotas;
  readonly answers: Answers;
  readonly verdicts: Verdicts;
  /** The memory for waiting requests. Small writes may use up to twice as much, and refusals only half. */
  readonly waitingBytesMax: number;
}

interface Waiting {
  readonly call: Call;
  readonly untilMs: number;
  readonly heldBytes: number;
  readonly proceed: () => void;
}

export class QuotaGate {
  readonly #parts: QuotaGateParts;
  #waiting: Waiting[] = [];
  #heldBytes = 0;
  /** The keys that plain puts have used their reserve for since `#forgottenMs`. One busy key must not spend it all. */
  readonly #putKeys = new Set<string>();
  #forgottenMs = 0;
  #wroteMs = -Infinity;
  /** Since when this member has waited to hear that it is up to date. */
  #checkBeganMs = Infinity;
  #isChecking = false;

  constructor(parts: QuotaGateParts) {
    this.#parts = parts;
  }

  /** Returns true if the request may begin now. Otherwise it is refused, or is later passed to `resume`. */
  admits(call: Call, bytes: Bytes, resume: Resume, hasCaughtUp = false): boolean {
    const { quotas, answers } = this.#parts;
    const request = quotas.rules.length === 0 ? 'exempt' : limitedRequest(call.path, bytes, this.#parts);
    if (request === 'exempt' || (request === 'counted' && !quotas.hasUserRules)) return true;
    const { guard, member } = answers;
    const caller = guard.identify(call);
    if (typeof caller === 'string') return true;
    const isJudged =
      request !== 'counted' && (guard.isOpen || !hasOperation(request, (op) => isForbidden(op, guard, caller)));
    const growth = isJudged ? quotas.growthOf(request) : undefined;
    const full = growth && quotas.exceededSize(growth);
    if (full !== undefined) {
      const hasRoom = this.#hasRoom(growth?.isSmall ? 1.5 : 1);
      if (hasCaughtUp || member.readsNow || !hasRoom) this.#refusal(call, 'tenantSize', full)();
      else this.#catchUp(call, bytes.slice(), resume);
      return false;
    }
    if (growth !== undefined) this.#wroteMs = member.nowMs();
    const lags = !hasCaughtUp && this.#wroteMs - this.#checkBeganMs >= waitMsMax;
    if (growth !== undefined && lags && quotas.limitsSize(growth)) {
      if (this.#hasRoom(growth.isSmall ? 1.5 : 1)) this.#catchUp(call, bytes.slice(), resume);
      else refuse(call, this.#parts.verdicts.refuse('queueFull', call.usage));
      return false;
    }
    const user = quotas.hasUserRules ? userOf(quotas, guard, call, caller) : undefined;
    if (growth?.isExempt(user)) return true;
    const paced = quotas.pace(user, growth, this.#hasRoom(1) ? waitMsMax : 0);
    if (paced === 0) return true;
    if (typeof paced === 'number') this.#delay(call, bytes.slice(), paced, resume);
    else if (growth !== undefined && this.#usesReserve(user, growth))
      this.#delay(call, bytes.slice(), waitMsMax, resume);
    else this.#refuseSlowly(call, paced);
    return false;
  }

  #hasRoom(share: number): boolean {
    return this.#heldBytes < share * this.#parts.waitingBytesMax;
  }

  /** Checks in the background, so that the writes on a healthy member wait for nothing. */
  #checkLag(nowMs: number): void {
    // The checks go on after the last write, because one that overtook it would say nothing about it.
    if (this.#isChecking || (nowMs - this.#wroteMs > 2 * waitMsMax && this.#checkBeganMs === Infinity)) return;
    this.#isChecking = true;
    this.#checkBeganMs = Math.min(this.#checkBeganMs, nowMs);
    const ended = (isConfirmed: boolean) => {
      this.#isChecking = false;
      if (isConfirmed) this.#checkBeganMs = Infinity;
    };
    const { member } = this.#parts.answers;
    member.readIndex({ context: backgroundContext, confirmed: () => ended(true), failed: () => ended(false) });
  }

  /** The client may just have created the key, or made room, through another member. */
  #catchUp(call: Call, kept: Bytes, resume: Resume): void {
    const { answers } = this.#parts;
    if (answers.refusedWithoutLeader(call)) return;
    const heldBytes = kept.length + callBytes;
    this.#heldBytes += heldBytes;
    answers.member.readIndex({
      context: new CallContext(call),
      confirmed: () => {
        this.#heldBytes -= heldBytes;
        if (this.admits(call, kept, resume, true)) resume(call, kept);
      },
      failed: (error) => {
        this.#heldBytes -= heldBytes;
        refuseUnproposed(call, error);
      },
    });
  }

  /** Charges an update to its reserve. Returns false if it has none, or if that is spent. */
  #usesReserve(user: Tenant | undefined, growth: WriteGrowth): boolean {
    const { reserve, firstKey } = growth;
    if (reserve === undefined || !this.#hasRoom(2)) return false;
    const name = reserve === budgets.smallPut ? String.fromCharCode(...firstKey) : undefined;
    if (name !== undefined && this.#putKeys.has(name)) return false;
    if (typeof this.#parts.quotas.pace(user, growth, waitMsMax, reserve) !== 'number') return false;
    if (name !== undefined) this.#putKeys.add(name);
    return true;
  }

  #delay(call: Call, kept: Bytes, waitMs: number, resume: Resume): void {
    this.#parts.verdicts.record('tenantWait', call.usage);
    if (call.usage !== undefined) call.usage.delayed++;
    this.#wait(call, kept.length, waitMs, () => resume(call, kept));
  }

  /** The wait slows down a client that retries at once. */
  #refuseSlowly(call: Call, exceeded: TenantLimit): void {
    const send = this.#refusal(call, 'tenantRate', exceeded);
    if (this.#hasRoom(0.5)) this.#wait(call, 0, waitMsMax, send);
    else send();
  }

  /** Records a refusal, and returns the function that sends it. */
  #refusal(call: Call, reason: 'tenantSize' | 'tenantRate', exceeded: TenantLimit): () => void {
    const { quotas, verdicts } = this.#parts;
    const { code, text } = errors[verdicts.refuse(reason, call.usage)];
    quotas.recordExcess(exceeded);
    if (call.usage !== undefined) call.usage.refused++;
    const message = `${text}: ${quotaText(quotas.rowOf(exceeded))}`;
    return () => call.fail(code, message);
  }

  #wait(call: Call, bytes: number, waitMs: number, proceed: () => void): void {
    const heldBytes = bytes + callBytes;
    this.#heldBytes += heldBytes;
    this.#waiting.push({ call, heldBytes, proceed, untilMs: this.#parts.answers.member.nowMs() + waitMs });
  }

  tick(nowMs: number): void {
    this.#parts.quotas.tick(nowMs);
    this.#checkLag(nowMs);
    if (nowMs - this.#forgottenMs >= waitMsMax / 2) {
      this.#putKeys.clear();
      this.#forgottenMs = nowMs;
    }
    const due = this.#waiting.filter(({ untilMs }) => untilMs <= nowMs);
    this.#waiting = this.#waiting.filter(({ untilMs }) => untilMs > nowMs);
    for (const { heldBytes, proceed } of due) {
      this.#heldBytes -= heldBytes;
      proceed();
    }
  }

  stop(): void {
    for (const { call } of this.#waiting.splice(0)) refuse(call, 'stopped');
  }
}

/** Covers the keys whose state a verdict can reveal. */
function isForbidden(op: RequestOp, guard: Guard, caller: Caller): boolean {
  if (op.kind === 'txn') return op.compare.some(({ key, rangeEnd }) => guard.read(caller, key, rangeEnd) !== undefined);
  if (op.kind === 'put') return guard.write(caller, op.key, noBytes) !== undefined;
  return op.kind === 'deleteRange' && guard.write(caller, op.key, op.rangeEnd) !== undefined;
}
