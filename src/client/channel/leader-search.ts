/**
 * Finds the link to the leader, so that writes need not be forwarded by a follower.
 *
 * Every response carries a Raft term. When the term increases, the next write starts a background search. The search
 * gets the leader's ID from one member, then asks the others for their own IDs.
 */
import type { StatusResponse } from '../../gen/api.js';
import type { Link } from './link.js';
import type { Links } from './links.js';

export class LeaderSearch {
  readonly #links: Links;
  readonly #ask: (link: Link) => Promise<StatusResponse>;
  /** The highest term seen in a response. */
  #seenTerm = 0;
  /** The highest term in which a search has run. */
  #searchedTerm = 0;
  #isSearching = false;

  constructor(links: Links, ask: (link: Link) => Promise<StatusResponse>) {
    this.#links = links;
    this.#ask = ask;
  }

  sawTerm(term: number): void {
    if (term > this.#seenTerm) this.#seenTerm = term;
  }

  /** Forgets the leader, and also the terms, which start over in a restored cluster. */
  reset(): void {
    this.#seenTerm = 0;
    this.#searchedTerm = 0;
    this.#links.leader = undefined;
  }

  /** Called for each write. */
  beginIfNeeded(): void {
    if (this.#searchedTerm >= this.#seenTerm || this.#isSearching || this.#links.all.length < 2) return;
    this.#isSearching = true;
    void this.#search();
  }

  async #search(): Promise<void> {
    this.#links.leader = await this.#find();
    this.#isSearching = false;
  }

  async #find(): Promise<Link | undefined> {
    let leader = 0n;
    for (const link of this.#links.fromHome()) {
      const status = await this.#ask(link).catch(() => undefined);
      if (status === undefined) continue;
      link.memberId = status.header?.memberId;
      // A member that is behind may still name the previous leader.
      if (status.raftTerm >= this.#searchedTerm) {
        leader = status.leader;
        this.#searchedTerm = status.raftTerm;
      }
      const found = this.#links.all.find(({ memberId }) => memberId === leader);
      if (leader !== 0n && found !== undefined) return found;
    }
    // During an election, no member knows the leader. The next write searches again.
    if (leader === 0n) this.#searchedTerm = 0;
    return undefined;
  }
}
