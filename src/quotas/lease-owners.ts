/**
 * The owner of each lease granted through this member. Indexed by lease slot, because there may be millions.
 *
 * Invariant: a user's `leases` is the number of its entries here, and each of those is a live lease.
 */
import type { LeaseId } from '../base/ids.js';
import type { User } from './tenant.js';

export class LeaseOwners {
  readonly #slotOf: (id: LeaseId) => number;
  #users: (User | undefined)[] = [];
  /** Needed to find the leases again after a snapshot has changed their slots. */
  #ids = new BigInt64Array(0);

  /** `slotOf` returns -1 for a lease that does not exist. */
  constructor(slotOf: (id: LeaseId) => number) {
    this.#slotOf = slotOf;
  }

  ownerOf(id: LeaseId): User | undefined {
    return this.#users[this.#slotOf(id)];
  }

  /** Records `user` as the owner. Does nothing if the lease does not exist or already has an owner. */
  add(id: LeaseId, user: User): void {
    const slot = this.#slotOf(id);
    if (slot < 0 || this.#users[slot] !== undefined) return;
    if (slot >= this.#ids.length) {
      const ids = new BigInt64Array(slot + 64 + (slot >> 1));
      ids.set(this.#ids);
      this.#ids = ids;
      this.#users.length = ids.length;
    }
    this.#ids[slot] = id;
    this.#users[slot] = user;
    user.leases++;
  }

  onRevoke(slot: number): void {
    const user = this.#users[slot];
    if (user === undefined) return;
    user.leases--;
    this.#users[slot] = undefined;
  }

  onRestore(): void {
    const [users, ids] = [this.#users, this.#ids];
    [this.#users, this.#ids] = [[], new BigInt64Array(0)];
    users.forEach((user, slot) => {
      if (user === undefined) return;
      user.leases--;
      this.add(ids[slot] as LeaseId, user);
    });
  }
}
