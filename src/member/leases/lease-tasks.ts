/**
 * The leader's background work on leases: it revokes expired ones and, if the feature gate LeaseCheckpoint is on,
 * records the remaining time of long ones.
 *
 * Both go through raft like a client's request, but only while this member leads. The clock of a deposed leader says
 * nothing about leases that the next leader has extended.
 */
import { create, toBinary } from '@bufbuild/protobuf';
import { requestField } from '../../apply/request-field.js';
import type { Guard } from '../../auth/guard.js';
import { type Bytes, noBytes } from '../../base/bytes.js';
import { idToPaddedHex, type LeaseId } from '../../base/ids.js';
import type { Logger } from '../../base/logger.js';
import { LeaseCheckpointRequestSchema, LeaseRevokeRequestSchema } from '../../gen/etcdserverpb/rpc_pb.js';
import { Checkpointer, type LeaseCheckpoint } from '../../lease/checkpointer.js';
import type { Deadlines } from '../../lease/deadlines.js';
import { LeaseExpirer } from '../../lease/expiry.js';
import type { LeaseStore } from '../../lease/store.js';
import { errors } from '../../wire/errors.js';
import { Leadership, type LeadershipMember, type LeadershipTimes } from '../leadership/leadership.js';
import type { LocalMember } from '../local/local-member.js';
import { backgroundContext, type ProposalWaiter, type ReadWaiter } from '../ports/member-api.js';
import { PendingRevocations, type UnappliedLog } from './pending-revocations.js';

export interface LeaseTaskDeps {
  readonly guard: Guard;
  readonly member: LeadershipMember &
    Pick<LocalMember, 'memberId' | 'applied' | 'propose' | 'proposeAsLeader' | 'findOutdated'>;
  readonly raftLog: UnappliedLog;
  readonly log: Logger;
  readonly leases: LeaseStore;
  readonly deadlines: Deadlines;
  readonly times: LeadershipTimes;
  /** Interval at which the remaining time of a lease is recorded; 0 for never. */
  readonly checkpointMs: number;
}

export class LeaseTasks {
  readonly #deps: LeaseTaskDeps;
  readonly leadership: Leadership;
  readonly revocations: PendingRevocations;
  readonly expiry: LeaseExpirer;
  readonly #checkpointer: Checkpointer | undefined;
  #isConfirming = false;
  #isStopped = false;
  /**
   * Sequence numbers of the last proposed and the last settled checkpoint batch. A batch is settled once it has been
   * applied, or can no longer be.
   */
  #checkpointsProposed = 0;
  #checkpointsSettled = 0;
  /** Number of expired leases revoked by this member since the start. */
  expired = 0;

  constructor(deps: LeaseTaskDeps) {
    this.#deps = deps;
    const { member, leases: store, deadlines, times, checkpointMs: intervalMs } = deps;
    this.leadership = new Leadership(member, times);
    this.revocations = new PendingRevocations(member, deps.raftLog);
    this.expiry = new LeaseExpirer(deadlines, {
      revoke: (id) => this.#revoke(id),
      keyCountOf: (id) => store.keyCountOf(store.slotOf(id)),
    });
    const isExpired = (id: LeaseId) => deadlines.isLeader && store.has(id) && deadlines.isExpired(store.slotOf(id));
    member.findOutdated = (queued) => this.revocations.findOutdated(queued, isExpired);
    if (intervalMs === 0) return;
    const propose = (checkpoints: readonly LeaseCheckpoint[]) => this.#submitCheckpoints(checkpoints);
    this.#checkpointer = new Checkpointer({ store, deadlines, intervalMs, propose });
  }

  /** Whether the remaining time of leases is recorded. A renewal must then clear the record. */
  get checkpoints(): boolean {
    return this.#checkpointer !== undefined;
  }

  tick(nowMs: number): void {
    this.leadership.tick();
    const { deadlines, leases } = this.#deps;
    if (!deadlines.isLeader || leases.size === 0) return;
    if (!this.leadership.isConfirmed) return this.#confirmAndRun(nowMs);
    this.#run(nowMs);
  }

  /** Whether a checkpoint may still be applied, which would record a wrong time for a lease renewed meanwhile. */
  get hasPendingCheckpoint(): boolean {
    return this.#checkpointsProposed > this.#checkpointsSettled;
  }

  /** Whether a lease with this TTL gets checkpoints. If not, its renewals need not wait for a pending one. */
  isCheckpointed(ttlSeconds: number): boolean {
    return ttlSeconds * 1000 > this.#deps.checkpointMs;
  }

  /** Clears the checkpoint of a renewed lease, which has its full time again. */
  clearCheckpoint(id: LeaseId, waiter: Omit<ReadWaiter, 'context'>): void {
    const before = this.#checkpointsProposed;
    this.#proposeCheckpoint([{ id, remainingSeconds: 0 }], {
      applied: () => {
        this.#settle(before);
        waiter.confirmed();
      },
      failed: (error) => waiter.failed(error),
    });
  }

  /**
   * Proposes a batch. After a failure it stays pending until a later entry is applied, because it may still commit. If
   * it is lost, the next interval records the remaining time again.
   */
  #submitCheckpoints(checkpoints: readonly LeaseCheckpoint[]): void {
    const number = ++this.#checkpointsProposed;
    this.#proposeCheckpoint(checkpoints, { applied: () => this.#settle(number), failed: () => {} });
  }

  #settle(number: number): void {
    this.#checkpointsSettled = Math.max(this.#checkpointsSettled, number);
  }

  /**
   * Stops expiring leases. A stopping leader ends the keep-alive streams at once, and then waits for other calls. It
   * would meanwhile revoke the short leases of clients that have no other member. The next leader takes over.
   */
  stop(): void {
    this.#isStopped = true;
  }

  #run(nowMs: number): void {
    if (this.#isStopped) return;
    this.expiry.tick(nowMs);
    this.#checkpointer?.tick(nowMs);
  }

  #confirmAndRun(nowMs: number): void {
    if (this.#isConfirming) return;
    this.#isConfirming = true;
    this.leadership.whenConfirmed({
      confirmed: () => {
        this.#isConfirming = false;
        this.#run(nowMs);
      },
      failed: () => {
        this.#isConfirming = false;
        const { member, log } = this.#deps;
        log.warn("Ignore the lease revoking request because current member isn't a leader", {
          'local-member-id': member.memberId,
        });
      },
    });
  }

  #revoke(id: LeaseId): void {
    // Skip a lease whose revocation is already committed, because its ID may have been granted again since.
    if (this.revocations.has(id)) return this.expiry.revocationDone();
    const bytes = toBinary(LeaseRevokeRequestSchema, create(LeaseRevokeRequestSchema, { ID: id }));
    this.#deps.member.proposeAsLeader(requestField.leaseRevoke, bytes, {
      context: { ...backgroundContext, caller: this.#deps.guard.internalCaller },
      applied: (outcome) => {
        if (outcome.kind === 'leaseRevoke') this.expired++;
        else if (outcome.kind === 'rejected') this.#logFailure(id, errors[outcome.error].text);
        this.expiry.revocationDone();
      },
      failed: (error) => {
        this.#logFailure(id, errors[error].text);
        this.expiry.revocationDone();
      },
    });
  }

  #logFailure(id: LeaseId, error: string): void {
    this.#deps.log.warn('failed to revoke lease', { 'lease-id': idToPaddedHex(id), error });
  }

  #proposeCheckpoint(checkpoints: readonly LeaseCheckpoint[], waiter: Omit<ProposalWaiter, 'context'>): void {
    const own = { ...waiter, context: backgroundContext };
    this.#deps.member.proposeAsLeader(requestField.leaseCheckpoint, encodeCheckpoints(checkpoints), own);
  }
}

function encodeCheckpoints(checkpoints: readonly LeaseCheckpoint[]): Bytes {
  if (checkpoints.length === 0) return noBytes;
  const request = create(LeaseCheckpointRequestSchema, {
    checkpoints: checkpoints.map(({ id, remainingSeconds }) => ({ ID: id, remainingTTL: BigInt(remainingSeconds) })),
  });
  return toBinary(LeaseCheckpointRequestSchema, request);
}
