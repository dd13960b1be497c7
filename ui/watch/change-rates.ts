/** Counts the changes of the last ten seconds by top-level folder. */

const windowSeconds = 10;

export class ChangeRates {
  readonly #sinceMs: number;
  readonly #bySecond = new Map<number, Map<string, number>>();

  constructor(nowMs: number) {
    this.#sinceMs = nowMs;
  }

  count(key: string, nowMs: number): void {
    const second = this.#advance(nowMs);
    const counts = this.#bySecond.get(second) ?? new Map<string, number>();
    const folder = /^.[^/]*\/?/.exec(key)?.[0] ?? key;
    this.#bySecond.set(second, counts.set(folder, (counts.get(folder) ?? 0) + 1));
  }

  /** The folders and their changes per second, busiest first. Only complete seconds count. */
  busiest(nowMs: number): readonly (readonly [folder: string, perSecond: number])[] {
    const now = this.#advance(nowMs);
    const totals = new Map<string, number>();
    for (const [second, counts] of this.#bySecond)
      if (second < now) for (const [folder, count] of counts) totals.set(folder, (totals.get(folder) ?? 0) + count);
    const seconds = Math.min(windowSeconds, now);
    return Array.from(totals, ([folder, total]) => [folder, total / seconds] as const).sort(([, a], [, b]) => b - a);
  }

  /** Drops the counts that have left the window, and returns the current second. */
  #advance(nowMs: number): number {
    const now = Math.floor((nowMs - this.#sinceMs) / 1000);
    for (const second of this.#bySecond.keys()) if (second < now - windowSeconds) this.#bySecond.delete(second);
    return now;
  }
}
