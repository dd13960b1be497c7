/**
 * Keeps `World.peers` up to date with the membership book: at the start, after each membership change, and after a
 * snapshot has replaced the book.
 *
 * A joining member has an empty book. Until its log says more, it contacts the members that it was given at the start.
 */
import type { MemberId } from '../base/ids.js';
import type { Member } from '../cluster/member.js';
import type { MembershipBook } from '../cluster/store.js';
import type { Peers } from './peers.js';

export class Roster {
  readonly #own: MemberId;
  readonly #book: MembershipBook;
  readonly #peers: Peers;
  /** The URLs that `World.peers` has for each peer. */
  readonly #announced = new Map<MemberId, string>();
  readonly #removed = new Set<MemberId>();

  constructor(own: MemberId, book: MembershipBook, peers: Peers) {
    this.#own = own;
    this.#book = book;
    this.#peers = peers;
  }

  /** Adds members that are known from elsewhere, before the book contains them. */
  introduce(members: readonly Member[]): void {
    for (const member of members) this.#announce(member);
  }

  /**
   * Called when the book has changed, or a snapshot has replaced it. A peer is removed only if the book lists it as
   * removed. If the book does not contain it at all, it may have been added after the snapshot, and it would stop for
   * good if this member rejected it.
   */
  follow(): void {
    for (const member of this.#book.list()) this.#announce(member);
    for (const id of this.#book.removed) {
      if (id === this.#own || this.#removed.has(id)) continue;
      this.#removed.add(id);
      this.#announced.delete(id);
      this.#peers.remove(id);
    }
  }

  #announce({ id, peerUrls }: Member): void {
    if (id === this.#own || this.#removed.has(id)) return;
    const urls = peerUrls.join();
    const before = this.#announced.get(id);
    if (before === urls) return;
    this.#announced.set(id, urls);
    if (before === undefined) this.#peers.add(id, peerUrls);
    else this.#peers.update(id, peerUrls);
  }
}
