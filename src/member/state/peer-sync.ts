/**
 * Keeps `World.peers` up to date with the membership store: at the start, after each membership change, and after a
 * snapshot has replaced the store.
 *
 * The store of a member that joins or repairs itself is empty at first, and then passes through past URLs. Only the present
 * ones let it check its leader's proof, so it also keeps those passed to `addPeers`, until it has caught up.
 */
import type { MemberId } from '../../base/ids.js';
import type { Member } from '../../cluster/member.js';
import type { MembershipStore } from '../../cluster/store.js';
import type { Peers } from '../ports/peers.js';

export class PeerSync {
  readonly #localId: MemberId;
  readonly #store: MembershipStore;
  readonly #peers: Peers;
  /** The URLs that `World.peers` has for each peer. */
  readonly #knownUrls = new Map<MemberId, string>();
  readonly #seedUrls = new Map<MemberId, readonly string[]>();
  readonly #removed = new Set<MemberId>();

  constructor(localId: MemberId, store: MembershipStore, peers: Peers) {
    this.#localId = localId;
    this.#store = store;
    this.#peers = peers;
  }

  /** Adds members that are known from elsewhere, before the store contains them. */
  addPeers(members: readonly Member[]): void {
    for (const member of members) {
      this.#upsert(member);
      this.#seedUrls.set(member.id, this.#urlsOf(member));
    }
  }

  /** From now on, only the store's URLs count. */
  onCaughtUp(): void {
    this.#seedUrls.clear();
    this.sync();
  }

  /**
   * Called when the store has changed, or a snapshot has replaced it. A peer is removed only if the store lists it as
   * removed. An unknown peer may have been added after the snapshot, and rejecting its messages would stop it
   * permanently.
   */
  sync(): void {
    for (const member of this.#store.list()) this.#upsert(member);
    for (const id of this.#store.removed) {
      if (id === this.#localId || this.#removed.has(id)) continue;
      this.#removed.add(id);
      this.#knownUrls.delete(id);
      this.#peers.remove(id);
    }
  }

  #urlsOf({ id, peerUrls }: Member): readonly string[] {
    const seeds = this.#seedUrls.get(id);
    return seeds === undefined ? peerUrls : [...new Set([...seeds, ...peerUrls])];
  }

  #upsert(member: Member): void {
    const [id, peerUrls] = [member.id, this.#urlsOf(member)];
    if (id === this.#localId || this.#removed.has(id)) return;
    const urls = peerUrls.join();
    const before = this.#knownUrls.get(id);
    if (before === urls) return;
    this.#knownUrls.set(id, urls);
    if (before === undefined) this.#peers.add(id, peerUrls);
    else this.#peers.update(id, peerUrls);
  }
}
