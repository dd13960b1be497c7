/**
 * The clock behind `World.busyMs`. It stands still while the event loop is idle, and while another member of this
 * process runs queued work. A member sizes its slices to match its inline work, so counting other members' slices would
 * drive every slice to the maximum length.
 */
import { performance } from 'node:perf_hooks';

const { nodeTiming } = performance;
const loopBusyMs = (): number => performance.now() - (nodeTiming?.idleTime ?? 0);

/** The total time that all members on this thread have spent on queued work. */
let allWorkMs = 0;

export class ThreadClock {
  readonly #loopBusyMs: () => number;
  #ownWorkMs = 0;

  constructor(clock = loopBusyMs) {
    this.#loopBusyMs = clock;
  }

  readonly busyMs = (): number => this.#loopBusyMs() - (allWorkMs - this.#ownWorkMs);

  /** Runs this member's queued work. */
  work<T>(run: () => T): T {
    const startedMs = this.#loopBusyMs();
    const result = run();
    const tookMs = this.#loopBusyMs() - startedMs;
    allWorkMs += tookMs;
    this.#ownWorkMs += tookMs;
    return result;
  }
}
