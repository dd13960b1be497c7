/**
 * Delays a forwarded renewal while a revocation is committed but not yet applied. A follower may have reported that
 * revocation to its client already.
 *
 * Other entries must not delay it. Followers commit ahead of a leader with a slow disk, and a Go follower forwards the
 * renewals of a stream one at a time. If each waited for that disk, they would queue up until leases expire.
 */
import { requestField } from '../../apply/request-field.js';
import type { CatchUp } from '../../lease/lessor.js';
import { InternalRaftRequest } from '../../wire/messages/raft-request.js';
import type { ReadWaiter } from '../member-api.js';
import type { Replica } from '../replica.js';

type Member = Pick<Replica, 'applied' | 'committed' | 'node' | 'whenApplied'>;

export class PendingRevocations implements CatchUp {
  readonly #member: Member;
  readonly #request = new InternalRaftRequest();
  /** Committed entries never change, so each is decoded once. */
  #scannedIndex = 0;
  #revocationIndex = 0;

  constructor(member: Member) {
    this.#member = member;
  }

  whenApplied(waiter: ReadWaiter): void {
    if (this.#canSkipWait()) waiter.confirmed();
    else this.#member.whenApplied(waiter);
  }

  #canSkipWait(): boolean {
    const { applied, committed, node } = this.#member;
    const { unstable } = node.raft.log;
    // Only unwritten entries are certain to be in memory, and only they wait for the disk.
    if (applied >= committed || applied + 1 < unstable.offset) return false;
    const first = Math.max(applied, this.#scannedIndex) + 1;
    for (const { index, data } of unstable.slice(first, committed + 1)) {
      this.#request.decode(data, 0, data.length);
      if (this.#request.field === requestField.leaseRevoke) this.#revocationIndex = index;
    }
    this.#scannedIndex = committed;
    return this.#revocationIndex <= applied;
  }
}
