/** Stall detection for both ends of a snapshot transfer, and the sender's fallbacks after a failure. */

/** Idle time is counted in ticks, so a pause of this process counts as one tick at most. */
export const transferTickMs = 500;

export class StallDetector {
  #idleMs = 0;

  /** Resets the idle time. Call it when bytes move, or when the transfer is blocked locally and not on the network. */
  progressed(): void {
    this.#idleMs = 0;
  }

  /** Returns whether the transfer has stalled. */
  tick(timeoutMs: number): boolean {
    this.#idleMs += transferTickMs;
    return this.#idleMs > timeoutMs;
  }
}

export type SendOutcome = 'arrived' | 'stalled' | 'noSpace' | 'failed';

/** The assumed rate at which the receiver syncs and verifies a complete snapshot before it responds. */
const slowDiskBytesPerMs = 4000;
const doublingsMax = 4;

/** What a sender has learned from its attempts to reach one peer. */
export class SendAttempts {
  /** The value files did not fit, so the next snapshot uses etcd's format, which omits dropped rows. */
  filesDidNotFit = false;
  #stalls = 0;

  /**
   * Returns the sender's stall timeout: twice the receiver's, doubled after each stall, because a slow link or disk
   * looks like a stall. `savingBytes` is the snapshot's size once all of it is sent.
   */
  timeoutMs(readMs: number, savingBytes: number): number {
    return (2 * readMs + savingBytes / slowDiskBytesPerMs) * 2 ** Math.min(this.#stalls, doublingsMax);
  }

  recordOutcome(outcome: SendOutcome, hadFiles: boolean): void {
    this.filesDidNotFit = hadFiles && outcome === 'noSpace';
    if (outcome === 'stalled') this.#stalls++;
    else if (outcome === 'arrived') this.#stalls = 0;
  }
}
