/**
 * Tracks the current leader and, if this member leads, whether its term is open.
 *
 * A new leader may not yet have applied everything that earlier leaders committed, although clients may know of it. It
 * has done so when it applies the first entry of its own term. That opens the term.
 *
 * Rule: until the term is open, the leader serves no read without a read-index round.
 */
import { idToHex, type MemberId, noMember } from '../../base/ids.js';

export class KnownLeader {
  readonly #selfId: MemberId;
  id: MemberId = noMember;
  isSelf = false;
  /** When this member last became the leader, or `-Infinity`. */
  electedMs = Number.NEGATIVE_INFINITY;
  /** When this leader became known. */
  sinceMs = 0;
  /** When this member last heard of an election caused by a leadership transfer. */
  transferMs = Number.NEGATIVE_INFINITY;
  /** The last term for which an operator chose this member as the leader, and when. */
  manualMove = { term: 0, atMs: Number.NEGATIVE_INFINITY };
  #openTerm = 0;
  #onLost: (() => void) | undefined;

  constructor(selfId: MemberId) {
    this.#selfId = selfId;
  }

  set(id: MemberId, nowMs: number): void {
    this.id = id;
    this.sinceMs = nowMs;
    this.isSelf = id === this.#selfId;
    if (this.isSelf) this.electedMs = nowMs;
    if (id === noMember) this.#onLost?.();
  }

  /** Calls `listener` whenever the leader is lost, and now if there is none. It replaces an earlier listener. */
  onLost(listener: () => void): void {
    this.#onLost = listener;
    if (this.id === noMember) listener();
  }

  /** Called when this member has applied the first entry of the term that it leads. */
  openTerm(term: number): void {
    this.#openTerm = term;
  }

  /** Whether this member leads `term` and has applied everything of earlier terms. */
  hasOpened(term: number): boolean {
    return this.isSelf && this.#openTerm === term;
  }

  /** Formats a leader change for the log in etcd's wording, because tools match on it. */
  describeChange(to: MemberId): string {
    const [before, now] = [idToHex(this.id), idToHex(to)];
    if (to === noMember) return `lost leader ${before}`;
    return this.id === noMember ? `elected leader ${now}` : `changed leader from ${before} to ${now}`;
  }
}
