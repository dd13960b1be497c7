/**
 * Counts each user's leases and watches on this member, and rejects a new one at a limit. It counts even without a
 * matching rule, so that a rule added during a leak starts from the correct count.
 */
import type { Caller } from '../../auth/caller.js';
import type { Guard } from '../../auth/guard.js';
import type { LeaseId } from '../../base/ids.js';
import { quotaText } from '../../diagnosis/quotas.js';
import type { LeaseStore } from '../../lease/store.js';
import type { ProposalWaiter } from '../../member/ports/member-api.js';
import type { AdmissionDecisions } from '../../member/proposals/admission.js';
import { LeaseOwners } from '../../quotas/lease-owners.js';
import type { Quotas } from '../../quotas/quotas.js';
import type { User } from '../../quotas/tenant.js';
import { errors } from '../../wire/errors.js';
import type { Call } from '../../wire/grpc/service.js';

export interface UserLimitsDeps {
  readonly quotas: Quotas;
  readonly guard: Guard;
  readonly leases: LeaseStore;
  readonly decisions: AdmissionDecisions;
}

/** Returns the quota user of a call. If auth is disabled, the name comes from the client certificate. */
export function userOf(
  quotas: Quotas,
  guard: Guard,
  call: { readonly certificateName?: string | undefined; readonly commonName?: string | undefined },
  caller: Caller,
): User | undefined {
  const name = guard.allowsAll ? (call.certificateName ?? call.commonName) : caller.username;
  return name
    ? quotas.user(name, guard.allowsAll ? name === 'root' : guard.checkRoot(caller) === undefined)
    : undefined;
}

/**
 * Counts the watches of one stream, and charges them all to the user who created the latest. An empty stream counts as
 * one watch, because a stream uses more memory than a watch.
 */
export class WatchCount {
  #user: User | undefined;
  #watches = 0;

  add(change: number): void {
    const user = this.#user;
    this.moveTo(undefined);
    this.#watches += change;
    this.moveTo(user);
  }

  /** Whether one more watch would leave the user's count as it is. */
  hasFreeSlot(user: User): boolean {
    return this.#user === user && this.#watches === 0;
  }

  moveTo(user: User | undefined): void {
    const counted = Math.max(1, this.#watches);
    if (this.#user !== undefined) this.#user.watches -= counted;
    this.#user = user;
    if (user !== undefined) user.watches += counted;
  }
}

export class UserLimits {
  readonly owners: LeaseOwners;
  readonly #deps: UserLimitsDeps;

  constructor(deps: UserLimitsDeps) {
    const owners = new LeaseOwners((id) => deps.leases.slotOf(id));
    deps.leases.addListener({
      granted() {},
      revoked: (slot) => owners.onRevoke(slot),
      restored: () => owners.onRestore(),
    });
    this.owners = owners;
    this.#deps = deps;
  }

  /** Returns the waiter with which to propose the grant, or undefined if the call was rejected. */
  admitGrant(call: Call, id: LeaseId, waiter: ProposalWaiter): ProposalWaiter | undefined {
    const { quotas, guard, leases } = this.#deps;
    const user = userOf(quotas, guard, call, waiter.context.caller);
    if (user === undefined) return waiter;
    // A client that retries a grant must learn that its lease exists.
    const isNew = !leases.has(id);
    const reason = isNew ? this.#checkLimit(call, user, 'leases') : undefined;
    if (reason !== undefined) return void call.fail(errors.quotaExceeded.code, reason);
    user.pendingGrants++;
    return {
      context: waiter.context,
      applied: (outcome) => {
        user.pendingGrants--;
        if (outcome.kind === 'leaseGrant') this.owners.add(id, user);
        waiter.applied(outcome);
      },
      failed: (error) => {
        user.pendingGrants--;
        waiter.failed(error);
      },
    };
  }

  /** Returns an error text if the user is at its watch limit. In either case, charges the stream to that user. */
  checkWatchLimit(call: Call, caller: Caller, count: WatchCount): string | undefined {
    const user = userOf(this.#deps.quotas, this.#deps.guard, call, caller);
    const reason = user === undefined || count.hasFreeSlot(user) ? undefined : this.#checkLimit(call, user, 'watches');
    count.moveTo(user);
    return reason;
  }

  #checkLimit({ usage }: Call, user: User, limit: 'leases' | 'watches'): string | undefined {
    const { quotas, decisions } = this.#deps;
    const exceeded = quotas.checkCountLimit(user, limit);
    if (exceeded === undefined) return undefined;
    quotas.recordViolation(exceeded);
    if (usage !== undefined) usage.refused++;
    return `${errors[decisions.reject('tenantSize', usage)].text}: ${quotaText(quotas.rowOf(exceeded))}`;
  }
}
