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

interface Share {
  readonly queue: WorkQueue;
  /** The time of its slices, each divided by its weight. Only the differences between the classes matter. */
  usedMs: number;
  hasWork: boolean;
}

export class TimeShares {
  readonly #thread: ThreadTime;
  readonly #isPaused: () => boolean;
  readonly #shares: Share[] = [];
  #inlineMs = 0;
  /** Inline work has been charged up to this time. */
  #chargedMs: number;
  #isRunning = false;

  constructor(thread: ThreadTime, isPaused: () => boolean) {
    this.#thread = thread;
    this.#isPaused = isPaused;
    this.#chargedMs = thread.busyMs();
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
   * Runs slices until inline work has used the least time, but at least one. `endSlice` writes a slice's output, and
   * its time is charged to that slice. Returns true if work is left.
   */
  run(endSlice: () => void): boolean {
    this.#chargeInline(sliceMsMin);
    let next = this.#next();
    if (next === undefined) return false;
    // Inline work accumulates no credit while the thread is underused.
    this.#inlineMs = Math.max(this.#inlineMs, next.usedMs);
    const untilMs = this.#chargedMs + lagMsMax;
    this.#isRunning = true;
    try {
      do {
        this.#step(next, endSlice);
        next = this.#next();
      } while (next !== undefined && next.usedMs < this.#inlineMs && this.#chargedMs < untilMs);
    } finally {
      this.#isRunning = false;
      this.#thread.enter('inline');
    }
    return next !== undefined;
  }

  #step(share: Share, endSlice: () => void): void {
    const { queue } = share;
    this.#thread.enter(queue.name);
    queue.step();
    const weight = queue.weight?.() ?? 1;
    endSlice();
    const nowMs = this.#thread.busyMs();
    share.usedMs += Math.max(sliceMsMin, nowMs - this.#chargedMs) / weight;
    this.#chargedMs = nowMs;
  }

  #chargeInline(minMs: number): void {
    const thread = this.#thread;
    thread.enter('inline');
    const beforeMs = this.#inlineMs;
    this.#inlineMs += Math.min(Math.max(minMs, thread.enteredMs - this.#chargedMs), lagMsMax);
    this.#chargedMs = thread.enteredMs;
    for (const share of this.#shares) {
      // A class that was idle gets credit only for the turn in which its work arrived.
      const floorMs = share.hasWork ? this.#inlineMs - lagMsMax : beforeMs;
      share.usedMs = Math.min(Math.max(share.usedMs, floorMs), this.#inlineMs + lagMsMax);
    }
  }

  /** The class with work that has used the least time. */
  #next(): Share | undefined {
    const isPaused = this.#isPaused();
    let next: Share | undefined;
    for (const share of this.#shares) {
      share.hasWork = !isPaused && share.queue.hasWork();
      if (share.hasWork && (next === undefined || share.usedMs < next.usedMs)) next = share;
    }
    return next;
  }
}
