/** Stall detection for both ends of a snapshot transfer, and the sender's fallbacks after a failure. */

/** Idle time is counted in ticks, so a pause of this process counts as one tick at most. */
export const transferTickMs = 500;

export class StallDetector {
  #idleMs = 0;

  /** Bytes have moved, or the transfer is waiting for this member and not for the network. */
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

/** A receiver that has everything syncs and checks it before it responds. This allows for a slow disk. */
const savedBytesPerMs = 4000;
const doublingsMax = 4;

/** What a sender has learned from its attempts to reach one peer. */
export class SendAttempts {
  /** The value files did not fit, so the next snapshot uses etcd's format, which omits dropped rows. */
  filesDidNotFit = false;
  #stalls = 0;

  /**
   * The sender cannot tell a stall from a slow link or a slow disk at the receiver. So it waits twice as long as the
   * receiver, and twice as long again after each stall. `savingBytes` is the snapshot's size once all of it is sent.
   */
  timeoutMs(readMs: number, savingBytes: number): number {
    return (2 * readMs + savingBytes / savedBytesPerMs) * 2 ** Math.min(this.#stalls, doublingsMax);
  }

  ended(outcome: SendOutcome, hadFiles: boolean): void {
    this.filesDidNotFit = hadFiles && outcome === 'noSpace';
    if (outcome === 'stalled') this.#stalls++;
    else if (outcome === 'arrived') this.#stalls = 0;
  }
}
