/**
 * Renews leases and reports their remaining time. A follower forwards both to the leader.
 *
 * Only the leader knows when leases expire. A lease that has expired but is not revoked yet can no longer be renewed.
 * The caller waits until it is revoked, and then learns that it is gone. If this member stops leading in the meantime,
 * the renewal is forwarded to the next leader.
 *
 * Invariant: a renewal that begins after a revocation was committed never succeeds. Apart from that, the renewal of a
 * known lease waits for no entry, so a slow disk does not make leases expire.
 */
import { type Bytes, noBytes } from '../base/bytes.js';
import type { LeaseId } from '../base/ids.js';
import type { TaskQueue } from '../base/tasks/task-queue.js';
import type { Budget } from '../base/tasks/work.js';
import type { ErrorName } from '../wire/errors.js';
import type { Deadlines } from './deadlines.js';
import type { LeaseListener, LeaseSlot, LeaseStore } from './store.js';

export interface RenewWaiter {
  /** `ttlSeconds` is 0 if the lease does not exist. */
  renewed(ttlSeconds: number): void;
  failed(error: ErrorName): void;
}

export interface BatchWaiter {
  renewed(ttlSeconds: readonly (number | undefined)[]): void;
  failed(error: ErrorName): void;
}

export type TimeToLive = {
  /** The remaining seconds, truncated; -1 if the lease does not exist. */
  readonly ttlSeconds: number;
  readonly grantedSeconds: number;
  /** Encoded fields of the response. See `wire/messages/lease-time-to-live.ts`. */
  readonly keys: Bytes;
};

export const noSuchLease: TimeToLive = { ttlSeconds: -1, grantedSeconds: 0, keys: noBytes };

export interface TimeToLiveWaiter {
  resolved(timeToLive: TimeToLive): void;
  failed(error: ErrorName): void;
}

/** The leader's lessor, called over the network, with retries until it responds or the request times out. */
export interface LeaderLessor {
  /** True if the leader does not support batches, so each renewal needs its own request. */
  readonly lacksBatchRenewal?: boolean;
  renew(id: LeaseId, waiter: RenewWaiter): void;
  timeToLive(id: LeaseId, withKeys: boolean, waiter: TimeToLiveWaiter): void;
}

/** Confirms when this member has applied everything that it knows to be committed. Fails if that takes too long. */
export interface CatchUp {
  whenApplied(waiter: { confirmed(): void; failed(error: ErrorName): void }): void;
}

/** Confirms that this member still leads, if it considers itself the leader. */
export interface LeadershipCheck {
  /** True if `whenConfirmed` would confirm at once. */
  readonly isConfirmed: boolean;
  whenConfirmed(waiter: { confirmed(): void; failed(error: ErrorName): void }): void;
}

/**
 * A renewal in progress. If this member is no longer the leader, `mayForward` renewals are forwarded. The others came
 * from a peer, and fail so that it retries. `checkpointCleared` is set once the lease's checkpoint has been cleared.
 */
type Renewal = {
  readonly id: LeaseId;
  readonly waiter: RenewWaiter;
  readonly mayForward: boolean;
  readonly checkpointCleared?: true;
};
/** A renewal that waits until its expired lease is revoked. */
type ExpiredRenewal = { readonly renewal: Renewal; readonly slot: LeaseSlot };

export interface LessorDeps {
  readonly store: LeaseStore;
  readonly deadlines: Deadlines;
  readonly catchUp: CatchUp;
  /** The leases whose revocation is committed but not yet applied. */
  readonly revocations: { has(id: LeaseId): boolean };
  readonly leader: LeaderLessor;
  readonly leadership: LeadershipCheck;
  readonly taskQueue: TaskQueue;
  /** Makes every renewal wait until all committed entries are applied. Set if the FastLeaseKeepAlive gate is off. */
  readonly alwaysCatchUp?: boolean;
  /** Clears a lease's checkpoint, which a renewal makes stale. Undefined if lease checkpoints are disabled. */
  clearCheckpoint?(id: LeaseId, waiter: { confirmed(): void; failed(error: ErrorName): void }): void;
  /** Whether a checkpoint may be in flight for a lease with this TTL. */
  hasPendingCheckpoint?(ttlSeconds: number): boolean;
}

export class Lessor implements LeaseListener {
  readonly #deps: LessorDeps;
  #expiredRenewals: ExpiredRenewal[] = [];

  constructor(deps: LessorDeps) {
    this.#deps = deps;
    deps.store.addListener(this);
    deps.deadlines.onDemoted(() => this.#retry());
  }

  get lacksBatchRenewal(): boolean {
    return this.#deps.leader.lacksBatchRenewal === true;
  }

  renew(id: LeaseId, waiter: RenewWaiter): void {
    if (this.#deps.deadlines.isLeader) this.#renew({ id, waiter, mayForward: true });
    else this.#deps.leader.renew(id, waiter);
  }

  /** Renews a lease for another member. Fails if this member does not lead. */
  renewAsLeader(id: LeaseId, waiter: RenewWaiter): void {
    this.#renew({ id, waiter, mayForward: false });
  }

  /**
   * Renews many leases for another member. The result is undefined for each lease whose renewal has to wait. That
   * member retries it with `renewAsLeader`.
   */
  renewBatchAsLeader(ids: readonly LeaseId[], waiter: BatchWaiter): void {
    const { leadership, deadlines } = this.#deps;
    const renew = (id: LeaseId) => {
      let ttlSeconds: number | undefined;
      const renewed = (seconds: number) => {
        ttlSeconds = seconds;
      };
      this.#renewConfirmed({ id, waiter: { renewed, failed() {} }, mayForward: false });
      return ttlSeconds;
    };
    leadership.whenConfirmed({
      confirmed: () => (deadlines.isLeader ? waiter.renewed(ids.map(renew)) : waiter.failed('notPrimaryLessor')),
      failed: (error) => waiter.failed(error),
    });
  }

  /** Confirms leadership before renewing, because a deposed leader must not extend a lease. */
  #renew(renewal: Renewal): void {
    const { leadership } = this.#deps;
    if (leadership.isConfirmed) return this.#renewConfirmed(renewal);
    leadership.whenConfirmed({
      confirmed: () => this.#renewConfirmed(renewal),
      // A stopped member still considers itself the leader, and would forward the renewal to itself forever.
      failed: (error) => (error === 'stopped' ? renewal.waiter.failed(error) : this.#forwardOrFail(renewal)),
    });
  }

  #renewConfirmed(renewal: Renewal): void {
    const { store, deadlines, catchUp, revocations, alwaysCatchUp = false } = this.#deps;
    if (!deadlines.isLeader) return this.#forwardOrFail(renewal);
    const slot = store.slotOf(renewal.id);
    if (slot >= 0 && !alwaysCatchUp && !revocations.has(renewal.id)) return this.#renewSlot(renewal, slot);
    // Apply the committed entries first: they may grant this lease, or its revocation may be rejected.
    catchUp.whenApplied({
      confirmed: () => this.#renewSlot(renewal, store.slotOf(renewal.id)),
      failed: (error) => renewal.waiter.failed(error),
    });
  }

  #renewSlot(renewal: Renewal, slot: LeaseSlot): void {
    const { id, waiter } = renewal;
    const { deadlines, store } = this.#deps;
    // Check leadership first, because a newer leader may know leases that this member does not.
    if (!deadlines.isLeader) {
      this.#forwardOrFail(renewal);
    } else if (slot < 0) {
      waiter.renewed(0);
    } else if (deadlines.isExpired(slot)) {
      this.#expiredRenewals.push({ renewal, slot });
    } else if (this.#deps.clearCheckpoint !== undefined && !renewal.checkpointCleared && this.#hasCheckpoint(slot)) {
      // Renew first, so later checkpoints are correct. Clear only once, or slow commits could make this loop forever.
      deadlines.renew(slot);
      this.#deps.clearCheckpoint(id, {
        confirmed: () => this.#renew({ ...renewal, checkpointCleared: true }),
        failed: (error) => waiter.failed(error),
      });
    } else {
      deadlines.renew(slot);
      waiter.renewed(store.ttlSecondsOf(slot));
    }
  }

  #forwardOrFail({ id, waiter, mayForward }: Renewal): void {
    if (mayForward) this.#deps.leader.renew(id, waiter);
    else waiter.failed('notPrimaryLessor');
  }

  /** Whether the lease has a checkpoint, or may have one in flight. */
  #hasCheckpoint(slot: LeaseSlot): boolean {
    const { store, hasPendingCheckpoint } = this.#deps;
    return store.checkpointedSecondsOf(slot) > 0 || hasPendingCheckpoint?.(store.ttlSecondsOf(slot)) === true;
  }

  timeToLive(id: LeaseId, withKeys: boolean, waiter: TimeToLiveWaiter): void {
    if (this.#deps.deadlines.isLeader) this.timeToLiveAsLeader(id, withKeys, waiter);
    else this.#deps.leader.timeToLive(id, withKeys, waiter);
  }

  /** Looks up a lease for another member. Fails if this member does not lead. */
  timeToLiveAsLeader(id: LeaseId, withKeys: boolean, waiter: TimeToLiveWaiter): void {
    this.#deps.leadership.whenConfirmed({
      confirmed: () => this.#timeToLiveConfirmed(id, withKeys, waiter),
      failed: () => waiter.failed('leaderChanged'),
    });
  }

  #timeToLiveConfirmed(id: LeaseId, withKeys: boolean, waiter: TimeToLiveWaiter): void {
    const { store, deadlines, catchUp, taskQueue } = this.#deps;
    catchUp.whenApplied({
      confirmed: () => {
        const slot = store.slotOf(id);
        if (!deadlines.isLeader) {
          waiter.failed('leaderChanged');
        } else if (slot < 0) {
          waiter.resolved(noSuchLease);
        } else if (withKeys) {
          const encode = (budget: Budget) => store.encodedKeysOf(slot, budget);
          taskQueue.compute(encode, (keys) => this.#resolveTimeToLive(id, slot, keys, waiter));
        } else {
          this.#resolveTimeToLive(id, slot, noBytes, waiter);
        }
      },
      failed: (error) => waiter.failed(error),
    });
  }

  /** Sends the result. Looks the lease up again, because it may have been revoked while its keys were encoded. */
  #resolveTimeToLive(id: LeaseId, slot: LeaseSlot, keys: Bytes, waiter: TimeToLiveWaiter): void {
    const { store, deadlines } = this.#deps;
    if (!deadlines.isLeader) return waiter.failed('leaderChanged');
    if (store.slotOf(id) !== slot) return waiter.resolved(noSuchLease);
    const ttlSeconds = Math.trunc(deadlines.remainingMs(slot) / 1000);
    waiter.resolved({ ttlSeconds, grantedSeconds: store.ttlSecondsOf(slot), keys });
  }

  granted(): void {}

  revoked(slot: LeaseSlot): void {
    if (this.#expiredRenewals.length === 0) return;
    const revoked = this.#expiredRenewals.filter((waiting) => waiting.slot === slot);
    this.#expiredRenewals = this.#expiredRenewals.filter((waiting) => waiting.slot !== slot);
    for (const { renewal } of revoked) renewal.waiter.renewed(0);
  }

  restored(): void {
    this.#retry();
  }

  #retry(): void {
    const waiting = this.#expiredRenewals;
    this.#expiredRenewals = [];
    for (const { renewal } of waiting) this.#renew(renewal);
  }
}
