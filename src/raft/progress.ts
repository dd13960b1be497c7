/**
 * What a leader knows about one follower, and whether it may send to it.
 *
 *   probe      the end of the follower's log is unknown: one append per heartbeat, until one is accepted
 *   replicate  the end is known: appends are streamed, up to the limit of messages in flight
 *   snapshot   the follower needs compacted entries: a snapshot is on its way, and appends wait for it
 *
 * Thesis 3.5, 10.2.1. The three states are etcd's.
 */
import { check } from '../base/check.js';
import type { MemberId } from '../base/ids.js';
import type { Inflights } from './inflights.js';

export type ProgressState = 'probe' | 'replicate' | 'snapshot';

export class Progress {
  state: ProgressState = 'probe';
  /** The highest index up to which the follower's log is known to match the leader's. */
  match = 0;
  /** The next index to send. Invariant: match < next. In `snapshot`, next is pendingSnapshot + 1. */
  next: number;
  /** The highest commit index sent to the follower. It is lowered when messages may have been lost. */
  sentCommit = 0;
  /** The index of the snapshot on its way; 0 except in `snapshot`. */
  pendingSnapshot = 0;
  /** Whether the member has been active since the last quorum check. The leader itself always counts as active. */
  recentActive = false;
  /**
   * Appends are paused until the follower responds to a heartbeat. Set while a probe is out, and while the window of
   * messages in flight is full.
   */
  flowPaused = false;
  /** Whether a probe with entries was sent in this heartbeat interval. */
  wasProbed = false;
  /** The index that the log must reach before a resent probe carries entries. 0 if no probe is pending. */
  nextFullProbeAt = 0;
  readonly inflights: Inflights;

  constructor(
    readonly id: MemberId,
    next: number,
    public isLearner: boolean,
    inflights: Inflights,
  ) {
    this.next = next;
    this.inflights = inflights;
  }

  /** Discards everything known about the follower. Called when a term begins. */
  reset(match: number, next: number): void {
    this.#enter('probe');
    this.match = match;
    this.next = next;
    this.sentCommit = 0;
    this.recentActive = false;
  }

  becomeProbe(): void {
    // If a snapshot was delivered, probe from the index after it.
    const after = Math.max(this.match, this.state === 'snapshot' ? this.pendingSnapshot : 0);
    this.#enter('probe');
    this.#sendFrom(after + 1);
  }

  becomeReplicate(): void {
    this.#enter('replicate');
    this.next = this.match + 1;
  }

  becomeSnapshot(index: number): void {
    this.#enter('snapshot');
    this.pendingSnapshot = index;
    this.next = index + 1;
    this.sentCommit = index;
  }

  get paused(): boolean {
    return this.state === 'snapshot' || this.flowPaused;
  }

  /** Records that an append with `count` entries and `bytes` payload bytes was sent. */
  sentEntries(count: number, bytes: number): void {
    check(this.state !== 'snapshot', 'no append is sent while a snapshot is on its way');
    if (this.state === 'probe') {
      if (count > 0 || this.nextFullProbeAt > 0) this.flowPaused = this.wasProbed = true;
      return;
    }
    if (count > 0) {
      this.next += count;
      this.inflights.add(this.next - 1, bytes);
    }
    this.flowPaused = this.inflights.full;
  }

  /** Whether sending `commit` could advance the follower's commit index beyond `sentCommit`. */
  canBumpCommit(commit: number): boolean {
    return commit > this.sentCommit && this.sentCommit < this.next - 1;
  }

  /** Records that the follower has accepted entries up to `index`. Returns false if that was already known. */
  acknowledged(index: number): boolean {
    if (index <= this.match) return false;
    this.match = index;
    this.next = Math.max(this.next, index + 1);
    this.flowPaused = false;
    return true;
  }

  /**
   * Records that the follower rejected an append after index `rejected`. Its log may match up to `hint`. Returns false
   * if the rejection is stale.
   */
  refused(rejected: number, hint: number): boolean {
    if (this.state === 'replicate') {
      if (rejected <= this.match) return false;
      this.#sendFrom(this.match + 1);
      return true;
    }
    // Only one append is in flight while probing, so a current rejection must refer to that one.
    if (rejected !== this.next - 1) return false;
    this.#sendFrom(Math.max(Math.min(rejected, hint + 1), this.match + 1));
    this.flowPaused = false;
    this.nextFullProbeAt = 0;
    return true;
  }

  #enter(state: ProgressState): void {
    this.state = state;
    this.flowPaused = this.wasProbed = false;
    this.nextFullProbeAt = 0;
    this.pendingSnapshot = 0;
    this.inflights.clear();
  }

  #sendFrom(next: number): void {
    check(next > this.match, 'matched entries are not sent again');
    this.next = next;
    this.sentCommit = Math.min(this.sentCommit, next - 1);
  }

  /** Formats the progress as etcd does. */
  toString(): string {
    const state = { probe: 'StateProbe', replicate: 'StateReplicate', snapshot: 'StateSnapshot' }[this.state];
    let text = `${state} match=${this.match} next=${this.next}`;
    if (this.isLearner) text += ' learner';
    if (this.paused) text += ' paused';
    if (this.pendingSnapshot > 0) text += ` pendingSnap=${this.pendingSnapshot}`;
    if (!this.recentActive) text += ' inactive';
    if (this.inflights.count > 0) text += ` inflight=${this.inflights.count}${this.inflights.full ? '[full]' : ''}`;
    return text;
  }
}
