/**
 * Reads that wait until a quorum has confirmed that this leader still leads. Thesis 6.4.
 *
 * Each read takes the next position in a queue. A heartbeat carries the position of the queue's end, and its response
 * confirms every read up to there. So one round serves all reads that were waiting when it began.
 */
import type { MemberId } from '../base/ids.js';
import type { Message } from '../wire/raftpb/types.js';
import type { Tracker } from './tracker.js';

/** A read that may be served once all entries up to `index` are applied. `context` identifies it to its caller. */
export interface ReadState {
  readonly index: number;
  readonly context: Uint8Array;
}

export interface WaitingRead {
  readonly request: Message;
  /** The commit index when the read arrived. */
  readonly index: number;
}

const contextBytes = 8;

export class ReadOnly {
  #waiting: WaitingRead[] = [];
  /** How many reads have been confirmed, which is also the position before the first waiting read. */
  #confirmed = 0;
  readonly #acked = new Map<MemberId, number>();

  add(request: Message, index: number): void {
    this.#waiting.push({ request, index });
  }

  /** Returns the context of a heartbeat that confirms all waiting reads, or undefined if none is waiting. */
  heartbeatContext(): Uint8Array | undefined {
    if (this.#waiting.length === 0) return undefined;
    const context = new Uint8Array(contextBytes);
    let rest = this.#confirmed + this.#waiting.length;
    for (let at = 0; rest > 0; rest = Math.floor(rest / 256)) context[at++] = rest % 256;
    return context;
  }

  acknowledge(from: MemberId, context: Uint8Array | undefined): void {
    if (context === undefined || context.length < contextBytes) return;
    let position = 0;
    for (let at = contextBytes - 1; at >= 0; at--) position = position * 256 + (context[at] as number);
    this.#acked.set(from, Math.max(position, this.#acked.get(from) ?? 0));
  }

  /** Removes and returns the reads that a quorum has confirmed. */
  takeConfirmed(tracker: Tracker): readonly WaitingRead[] {
    const reached = tracker.quorumOf((id) => this.#acked.get(id) ?? 0);
    // A position beyond the queue can only come from a stray response.
    const count = Math.min(reached - this.#confirmed, this.#waiting.length);
    if (count <= 0) return [];
    this.#confirmed += count;
    return this.#waiting.splice(0, count);
  }

  /** Clears all reads. Reads of a new term need new confirmations. */
  reset(): void {
    this.#waiting = [];
    this.#confirmed = 0;
    this.#acked.clear();
  }
}
