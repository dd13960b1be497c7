/**
 * Avoids sending commit index updates that nobody waits for.
 *
 * After each commit, raft sends every follower an append without entries, and the follower acknowledges it. For a
 * client that writes one key after another, these notices are half of all messages between members. So:
 *
 * - During a burst of writes, a leader holds a notice back for a moment, because the next append will carry the index.
 *   It sends the notice at once if the follower has forwarded the write or asked for a read index, or if members or
 *   users change.
 * - A follower does not respond to a notice if it has already sent the same acknowledgement.
 *
 * Both are safe, because raft allows any message to be late or lost.
 */
import type { MemberId } from '../../base/ids.js';
import { type Message, messageType } from '../../wire/raftpb/types.js';

/** The longest delay of a notice, and therefore of a watch event on a follower. */
const holdMs = 2;
/** Appends that are at most this far apart form a burst. */
const burstMs = 5;

class FollowerState {
  /** The highest commit index sent to this follower. */
  commit = 0;
  /** The follower has forwarded proposals that have not been replicated to it yet. */
  hasForwarded = false;
  /** The follower's clients are waiting for this index to commit. */
  awaitedIndex = 0;
  appendedMs = Number.NEGATIVE_INFINITY;
  isInBurst = false;
  /** The notice that is held back, and when it must be sent. */
  held: Message | undefined;
  dueMs = 0;

  /** Whether another append is likely to follow soon, and none of the follower's clients waits for a commit. */
  get canWaitForCommit(): boolean {
    return this.isInBurst && this.awaitedIndex <= this.commit;
  }
}

export class CommitNotices {
  readonly #send: (message: Message) => void;
  readonly #nowMs: () => number;
  readonly #followers = new Map<MemberId, FollowerState>();
  /** On a follower: the leader's commit index, and the index in the last append if that was a notice. */
  #commit = 0;
  #noticeIndex = -1;
  #acknowledged: Message | undefined;

  constructor(send: (message: Message) => void, nowMs: () => number) {
    this.#send = send;
    this.#nowMs = nowMs;
  }

  /** When `flushDue` will have something to send, or `Infinity`. */
  get dueMs(): number {
    let dueMs = Number.POSITIVE_INFINITY;
    for (const follower of this.#followers.values())
      if (follower.held !== undefined) dueMs = Math.min(dueMs, follower.dueMs);
    return dueMs;
  }

  received({ type, from, entries, commit, index }: Message): void {
    if (type === messageType.prop) {
      const follower = this.#followers.get(from);
      if (follower !== undefined) follower.hasForwarded = true;
    } else if (type === messageType.app) {
      this.#noticeIndex = entries.length === 0 && commit > this.#commit ? index : -1;
      this.#commit = commit;
    }
  }

  /** Sends a message now, later, or not at all. */
  add(message: Message): void {
    if (message.type === messageType.app) return this.#addAppend(message);
    if (message.type === messageType.appResp && !message.reject) return this.#addAcknowledgement(message);
    if (message.type === messageType.readIndexResp) this.#flushTo(this.#followers.get(message.to));
    this.#send(message);
  }

  /** Sends the notices that no append has replaced in time. */
  flushDue(): void {
    for (const follower of this.#followers.values())
      if (follower.held !== undefined && follower.dueMs <= this.#nowMs()) this.#flushTo(follower);
  }

  flushAll(): void {
    for (const follower of this.#followers.values()) this.#flushTo(follower);
  }

  leaderChanged(): void {
    this.flushAll();
    this.#followers.clear();
  }

  #addAppend(message: Message): void {
    const follower = this.#followerOf(message.to);
    const nowMs = this.#nowMs();
    const newest = message.entries.at(-1);
    if (newest !== undefined) {
      follower.isInBurst = nowMs - follower.appendedMs <= burstMs;
      follower.appendedMs = nowMs;
      if (follower.hasForwarded) follower.awaitedIndex = newest.index;
      follower.hasForwarded = false;
    } else if (message.commit > follower.commit && follower.canWaitForCommit) {
      if (follower.held === undefined) follower.dueMs = nowMs + holdMs;
      follower.held = message;
      return;
    }
    follower.held = message;
    this.#flushTo(follower);
  }

  /** Sends an acknowledgement unless it is a duplicate. Skips at most one in a row, in case the original was lost. */
  #addAcknowledgement(message: Message): void {
    const before = this.#acknowledged;
    const { index, term } = message;
    const isRepeat = before?.index === index && before.term === term;
    const isNeeded = index !== this.#noticeIndex || !isRepeat;
    this.#acknowledged = before?.index === index ? undefined : message;
    if (isNeeded) this.#send(message);
  }

  #flushTo(follower: FollowerState | undefined): void {
    if (follower?.held === undefined) return;
    const { held } = follower;
    follower.held = undefined;
    follower.commit = held.commit;
    this.#send(held);
  }

  #followerOf(id: MemberId): FollowerState {
    const known = this.#followers.get(id);
    if (known !== undefined) return known;
    const follower = new FollowerState();
    this.#followers.set(id, follower);
    return follower;
  }
}
