/**
 * Divides the thread among classes of work by the time that each has used. The contract is in
 * `docs/internals/decisions/long-work.md`.
 *
 * Inline work (handling I/O events) has no queue, but competes like any class. To run it, `run` returns to the event
 * loop.
 */
import type { ThreadTime, WorkClass } from '../base/tasks/thread-time.js';

/**
 * The longest that queued work may block network I/O. It also caps how far a class can be ahead or behind, so that a
 * process pause has no lasting effect.
 */
const lagMsMax = 50;
/** Each slice is charged at least this, so that the classes rotate even if the clock stands still. */
const sliceMsMin = 0.02;

export interface WorkQueue {
  readonly name: WorkClass;
  hasWork(): boolean;
  /** Runs one slice. */
  step(): void;
  /** The weight of the slice that has just run. By default it is 1. */
  weight?(): number;
}

interface ClassAccount {
  readonly queue: WorkQueue;
  /** The class's virtual time: the sum of slice durations divided by their weights. Only differences matter. */
  usedMs: number;
  hasWork: boolean;
}

export class TimeShares {
  readonly #thread: ThreadTime;
  readonly #isPaused: () => boolean;
  readonly #shares: ClassAccount[] = [];
  #inlineMs = 0;
  /** Inline work has been charged up to this time. */
  #chargedUntilMs: number;
  #isRunning = false;

  constructor(thread: ThreadTime, isPaused: () => boolean) {
    this.#thread = thread;
    this.#isPaused = isPaused;
    this.#chargedUntilMs = thread.busyMs();
  }

  add(queue: WorkQueue): void {
    this.#shares.push({ queue, usedMs: 0, hasWork: false });
  }

  get queues(): WorkQueue[] {
    return this.#shares.map(({ queue }) => queue);
  }

  /** Returns true if any class has work. */
  endTurn(): boolean {
    if (!this.#isRunning) this.#chargeInline(0);
    return this.#next() !== undefined;
  }

  /**
   * Runs at least one slice, and continues until inline work is the class with the least time used. `endSlice` writes a
   * slice's output, and its time is charged to that slice. Returns true if work is left.
   */
  run(endSlice: () => void): boolean {
    this.#chargeInline(sliceMsMin);
    let next = this.#next();
    if (next === undefined) return false;
    // Inline work accumulates no credit while the thread is underused.
    this.#inlineMs = Math.max(this.#inlineMs, next.usedMs);
    const deadlineMs = this.#chargedUntilMs + lagMsMax;
    this.#isRunning = true;
    try {
      do {
        this.#step(next, endSlice);
        next = this.#next();
      } while (next !== undefined && next.usedMs < this.#inlineMs && this.#chargedUntilMs < deadlineMs);
    } finally {
      this.#isRunning = false;
      this.#thread.enter('inline');
    }
    return next !== undefined;
  }

  #step(share: ClassAccount, endSlice: () => void): void {
    const { queue } = share;
    this.#thread.enter(queue.name);
    queue.step();
    const weight = queue.weight?.() ?? 1;
    endSlice();
    const nowMs = this.#thread.busyMs();
    share.usedMs += Math.max(sliceMsMin, nowMs - this.#chargedUntilMs) / weight;
    this.#chargedUntilMs = nowMs;
  }

  #chargeInline(minMs: number): void {
    const thread = this.#thread;
    thread.enter('inline');
    const beforeMs = this.#inlineMs;
    this.#inlineMs += Math.min(Math.max(minMs, thread.enteredMs - this.#chargedUntilMs), lagMsMax);
    this.#chargedUntilMs = thread.enteredMs;
    const lowestMs = this.#inlineMs - lagMsMax;
    // A class that was idle gets credit for the turn in which its work arrived. It must not start behind a busy class
    // either: with the weight 8, one that is 50 ms behind would keep it waiting for 400 ms.
    let idleMs = beforeMs;
    for (const { hasWork, usedMs } of this.#shares) if (hasWork) idleMs = Math.min(idleMs, Math.max(usedMs, lowestMs));
    for (const share of this.#shares) {
      const floorMs = share.hasWork ? lowestMs : idleMs;
      share.usedMs = Math.min(Math.max(share.usedMs, floorMs), this.#inlineMs + lagMsMax);
    }
  }

  /** Returns the runnable class with the least time used. */
  #next(): ClassAccount | undefined {
    const isPaused = this.#isPaused();
    let next: ClassAccount | undefined;
    for (const share of this.#shares) {
      share.hasWork = !isPaused && share.queue.hasWork();
      if (share.hasWork && (next === undefined || share.usedMs < next.usedMs)) next = share;
    }
    return next;
  }
}
