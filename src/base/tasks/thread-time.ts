/** Measures the time of a member's thread, by class of work. */

/**
 * `inline` is whatever runs as soon as its event arrives: sockets, TLS, Raft, timers and short requests. The others
 * wait for the scheduler: applying entries, sending events, requests beyond a turn's budget, long requests such as
 * large ranges, and the member's own tasks such as compaction.
 */
export const workClasses = ['inline', 'apply', 'watch', 'queued', 'long', 'background'] as const;
export type WorkClass = (typeof workClasses)[number];

export const zeroByClass = (): Record<WorkClass, number> => ({
  inline: 0,
  apply: 0,
  watch: 0,
  queued: 0,
  long: 0,
  background: 0,
});

export class ThreadTime {
  /** When the current class was entered. */
  enteredMs: number;
  readonly #totalMs: Record<WorkClass, number>;
  #current: WorkClass = 'inline';

  /** `busyMs` is `World.busyMs`. The default clock never advances, so no time limit expires. */
  constructor(
    readonly busyMs: () => number = () => 0,
    totalMs = zeroByClass(),
  ) {
    this.#totalMs = totalMs;
    this.enteredMs = busyMs();
  }

  /** Charges further time to `next`. Returns the previous class, so that nested work can restore it. */
  enter(next: WorkClass): WorkClass {
    const previous = this.#current;
    const nowMs = this.busyMs();
    this.#totalMs[previous] += Math.max(0, nowMs - this.enteredMs);
    this.enteredMs = nowMs;
    this.#current = next;
    return previous;
  }
}

/** Recent shares cover this many seconds, so that a short burst does not count as saturation. */
const recentSeconds = 5;

/** Computes the share of the last seconds that each class has taken. */
export class RecentShares {
  readonly #totalMs: Readonly<Record<WorkClass, number>>;
  readonly #shares: Record<WorkClass, number>;
  /** Earlier totals, oldest first. */
  readonly #samples: { readonly atMs: number; readonly totalMs: Record<WorkClass, number> }[] = [];

  constructor({ threadMs, threadShares }: Record<'threadMs' | 'threadShares', Record<WorkClass, number>>) {
    this.#totalMs = threadMs;
    this.#shares = threadShares;
  }

  /** Must be called about once a second. */
  update(nowMs: number): void {
    const sample = { atMs: nowMs, totalMs: { ...this.#totalMs } };
    const first = (this.#samples.length === recentSeconds ? this.#samples.shift() : this.#samples[0]) ?? sample;
    this.#samples.push(sample);
    const spanMs = Math.max(1000 * recentSeconds, nowMs - first.atMs);
    for (const name of workClasses) this.#shares[name] = (sample.totalMs[name] - first.totalMs[name]) / spanMs;
  }
}
