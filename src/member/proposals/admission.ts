/**
 * Admission control: decides whether a member accepts, delays or rejects a write. Each delay and rejection is counted
 * under its reason in `quorate_admission_verdicts_total`, and is logged at the level `debug`.
 *
 * A write is checked on its connection, when it arrives, when it is decoded, and when it is proposed. It can then still
 * stall on its way to a commit. `reasons` lists what can stop it at each of these points. `base/memory-plan.ts`
 * has the limits in bytes, and `docs/how-to/monitoring.md` says what to do about each reason.
 *
 * These rejections are decided elsewhere, and are not counted here:
 *
 * - The request is invalid or not permitted, was sent to a learner, or asks for a leader where there is none.
 * - The member is stopping, or too many passwords wait to be hashed.
 * - The entry is committed, and every member gives it the same error when it applies it, as in etcd. Under NOSPACE or
 *   CORRUPT, a put then changes nothing (`apply/state-machine.ts`). If writes in flight together exceed the quota, the
 *   last ones are stored and still get "database space exceeded" (`apply/kv-applier.ts`).
 */
import { keyOverheadBytes } from '../../apply/quota.js';
import { type RequestField, requestField } from '../../apply/request-field.js';
import type { Logger } from '../../base/logger.js';
import type { ServerCounters } from '../../base/metrics/counters.js';
import type { Usage } from '../../base/metrics/usage.js';
import type { Store } from '../../mvcc/store.js';
import type { ErrorName } from '../../wire/errors.js';
import type { RequestOp } from '../../wire/messages/txn-request.js';
import type { ResourceMonitor } from '../resources/resource-monitor.js';
import { copiedBytes, createsKey } from './growth.js';
import type { InFlight, WritesInFlight } from './writes-in-flight.js';

/** Each reason makes a request wait, or rejects it with an error. */
export const reasons = {
  // Before the request reaches its handler. These apply to reads too.
  /** The member checks or repairs its data. Open calls get this error, and `http/repair.ts` breaks connections. */
  repair: 'stopped',
  /** A large request or response waits for its turn in the budget for bytes in transit (`wire/transit/budget.ts`). */
  transitWait: 'wait',
  /** That budget has no room even to wait, or the client has stalled while others wait. gRPC may reset the stream instead. */
  transitFull: 'transitFull',

  // On arrival. These concern reads too. They wait in `rpc/clients/wait-queue.ts`, as do those that quotas delay.
  /** A snapshot from the leader is replacing the store. */
  restoring: 'wait',
  /** This member has not applied the login that created the caller's token. */
  loginNotApplied: 'wait',
  /** The client has used its share of this turn, or has its share of writes in flight. */
  clientShare: 'wait',
  /** The queue of waiting requests has reached its memory limit. */
  queueFull: 'tooManyRequests',
  /** The write has waited for its client's share for a full request timeout. */
  queueTimeout: 'tooManyRequests',

  // By the rules of `--quotas-file`, in `rpc/clients/quota-gate.ts`.
  /** A prefix would exceed its live bytes or its number of keys. */
  tenantSize: 'quotaExceeded',
  /** A prefix or a user is above its rate. */
  tenantWait: 'wait',
  /** A prefix or a user is so far above its rate that a short wait would not help. */
  tenantRate: 'rateExceeded',

  // Once it is decoded: `Admission.admit`.
  /** NOSPACE is raised. It may have been disarmed through another member, so this one catches up first. */
  alarmCheck: 'wait',
  /** NOSPACE is still raised. The entry would be rejected when applied, but would take space on a full disk. */
  alarm: 'noSpace',
  /** The voters are low on memory or disk space (`../resources/pressure.ts` has the rule), and the write adds something new. */
  lowResources: 'noSpace',
  /** The database would exceed `--quota-backend-bytes`. */
  quota: 'noSpace',
  /** This member's disk has no space, and the cluster cannot do without the member. */
  disk: 'noSpace',

  // When it is proposed: `admitProposal`, and then `proposer.ts`.
  /** Too many committed entries wait to be applied. */
  applyLag: 'tooManyRequests',
  /** This member's pending writes are at their limit. */
  writesInFlight: 'tooManyRequests',
  /** The log entry would exceed `--max-request-bytes`. */
  tooLarge: 'requestTooLarge',
  /** The value store lags behind the log, so the write is held back until its next commit. */
  storeLag: 'wait',

  // On the leader, which counts the writes that followers forward too. If these stalls last, clients see timeouts.
  /** The leader's own disk is far behind, so it commits nothing more for now: see `Inbox.#isBacklogged`. */
  leaderBacklog: 'wait',
  /** Uncommitted entries fill their memory. The leader offers its own writes again, but a forwarded one is lost. */
  uncommittedEntries: 'wait',
} as const satisfies Record<string, ErrorName | 'wait'>;

type Reason = keyof typeof reasons;
export type RejectionReason = { [Name in Reason]: (typeof reasons)[Name] extends 'wait' ? never : Name }[Reason];

/** Counts and logs delays and rejections. */
export class AdmissionDecisions {
  readonly #counts: Map<string, number>;
  readonly #log: Logger;

  constructor(counters: ServerCounters, log: Logger) {
    this.#counts = counters.admissionDecisions;
    this.#log = log;
  }

  record(reason: Reason, client?: Usage): void {
    this.#counts.set(reason, (this.#counts.get(reason) ?? 0) + 1);
    if (!this.#log.debugEnabled) return;
    const message = reasons[reason] === 'wait' ? 'delayed a request' : 'refused a request';
    this.#log.debug(message, { reason, client: client?.name });
  }

  /** Records a rejection, and returns the error for the client. */
  reject(reason: RejectionReason, client?: Usage): ErrorName {
    this.record(reason, client);
    return reasons[reason];
  }
}

/**
 * Classifies writes other than valid KV puts and txns. An `update` may use the reserve that `resources/pressure.ts`
 * keeps. As in etcd, the quota does not limit `auth`, and is checked even for an `invalid` request.
 */
export type WriteKind = 'new' | 'update' | 'auth' | 'invalid';

export interface AdmissionDeps {
  readonly store: Pick<Store, 'index' | 'values'>;
  readonly kv: { hasSpace(cost: number): boolean };
  readonly alarms: { readonly noSpace: boolean };
  readonly resources: Pick<ResourceMonitor, 'checkGrowthBlocked' | 'onOutOfSpace'>;
}

export class Admission {
  readonly #deps: AdmissionDeps;

  constructor(
    deps: AdmissionDeps,
    readonly decisions: AdmissionDecisions,
  ) {
    this.#deps = deps;
  }

  /**
   * Checks a write that may add `cost` bytes: see `apply/quota.ts`. Returns undefined to accept it, and otherwise the
   * reason. After `alarmCheck`, the caller catches up with the leader and calls `afterAlarmCheck`.
   */
  admit(write: WriteKind, cost: number, client?: Usage): RejectionReason | undefined;
  admit(write: WriteKind | RequestOp, cost: number, client?: Usage): RejectionReason | 'alarmCheck' | undefined;
  admit(write: WriteKind | RequestOp, cost: number, client?: Usage): RejectionReason | 'alarmCheck' | undefined {
    const reason = cost === 0 ? undefined : this.#check(write, cost);
    if (reason !== undefined) this.decisions.record(reason, client);
    return reason;
  }

  /** Returns the error if NOSPACE is still raised, or undefined if the write must be checked again. */
  afterAlarmCheck(client?: Usage): ErrorName | undefined {
    return this.#deps.alarms.noSpace ? this.decisions.reject('alarm', client) : undefined;
  }

  #check(write: WriteKind | RequestOp, cost: number): RejectionReason | 'alarmCheck' | undefined {
    const { store, alarms, resources } = this.#deps;
    if (write === 'invalid') return this.#checkQuota(cost);
    if (write === 'auth') return resources.checkGrowthBlocked(cost) ? 'lowResources' : undefined;
    if (typeof write === 'string') {
      if (resources.checkGrowthBlocked(cost) && write === 'new') return 'lowResources';
      return this.#checkQuota(cost) ?? this.#checkDisk(cost);
    }
    if (alarms.noSpace) return this.#checkQuota(cost) ?? 'alarmCheck';
    if (resources.checkGrowthBlocked(cost) && createsKey(write, store.index)) return 'lowResources';
    return this.#checkQuota(cost) ?? this.#checkDisk(cost) ?? this.#checkIgnoreValue(write);
  }

  #checkQuota(cost: number): 'quota' | undefined {
    if (this.#deps.kv.hasSpace(cost)) return undefined;
    this.#deps.resources.onOutOfSpace('quota');
    return 'quota';
  }

  #checkDisk(cost: number): 'disk' | undefined {
    // Replace the quota's per-key overhead with the much smaller header size on disk.
    if (this.#deps.store.values.space?.admits(Math.max(cost - keyOverheadBytes, 0) + 32) !== false) return undefined;
    this.#deps.resources.onOutOfSpace('disk');
    return 'disk';
  }

  /** Checks disk space for the values that `ignore_value` rewrites, which would otherwise pile up in memory. */
  #checkIgnoreValue(write: RequestOp): 'disk' | undefined {
    const { index, values } = this.#deps.store;
    const bytes = copiedBytes(write, index);
    // Halve the size: `admits` charges each byte to both the WAL and the values, but these bytes skip the WAL.
    return bytes > 0 && values.space?.admits(bytes / 2) === false ? 'disk' : undefined;
  }
}

/** Source: etcd `maxGapBetweenApplyAndCommitIndex`. */
const applyGapMax = 5000;
/** A client with fewer bytes than this in flight is still admitted when the member is at its limit. */
const smallShareBytes = 64 << 10;

const urgentFields: ReadonlySet<RequestField> = new Set([
  requestField.leaseRevoke,
  requestField.leaseCheckpoint,
  requestField.alarm,
  requestField.compaction,
  requestField.clusterVersionSet,
  requestField.clusterMemberAttrSet,
  requestField.downgradeInfoSet,
]);

/**
 * Returns the in-flight pool to charge a proposal to, or the reason to reject it. An overloaded member fails fast
 * instead of timing out, which bounds its memory.
 *
 * At a limit, clients with more than a small share are rejected, and at twice the limit all are. Client lease requests
 * and `urgentFields` have their own pools, so other load never blocks them.
 */
export function admitProposal(
  writes: WritesInFlight,
  field: RequestField,
  applyGap: number,
  client?: Usage,
): InFlight | RejectionReason {
  const { ordinary, leases, urgent, bytesMax } = writes;
  // A revocation without a client is the member's own, as for an expired lease, and counts as urgent.
  const isClientRevocation = field === requestField.leaseRevoke && client !== undefined;
  if (field === requestField.leaseGrant || isClientRevocation)
    return leases.bytes < bytesMax || isSmallShare(leases, bytesMax, client?.leaseBytes) ? leases : 'writesInFlight';
  if (urgentFields.has(field)) return urgent.bytes < bytesMax ? urgent : 'writesInFlight';
  if (applyGap <= applyGapMax && ordinary.bytes < writes.limitBytes) return ordinary;
  // A login has no client yet, and bcrypt limits its rate.
  if (isSmallShare(ordinary, bytesMax, field === requestField.authenticate ? 0 : client?.writeBytes)) return ordinary;
  return applyGap > applyGapMax ? 'applyLag' : 'writesInFlight';
}

function isSmallShare(pool: InFlight, bytesMax: number, heldBytes = smallShareBytes): boolean {
  return heldBytes < smallShareBytes && pool.bytes < 2 * bytesMax;
}
