/**
 * Runs work that is too long for one turn in slices. Each turn runs one slice of a few chores, so that no chore blocks
 * the event loop.
 *
 * The owner of the loop calls `run` once per turn. The result says when to call it again: at once, after some time, or
 * only after a chore has been woken.
 */

/**
 * One long task. A step takes about 2 ms, because the budget of a whole turn is 10 ms. It returns how many milliseconds
 * the chore rests: 0 for no rest, `Infinity` until it is woken.
 */
export interface Chore {
  step(nowMs: number): number;
}

/** Slices per turn. The limit keeps a turn short however many clients ask for long work. */
const slicesPerTurn = 4;

export class Chores {
  /** The time of each chore's next step. */
  readonly #due = new Map<Chore, number>();
  #paused = false;
  /** Whether a chore has been woken since the last `run` began. */
  #woken = false;
  /** Called when a chore wants to run sooner than the last `run` announced. */
  #onWake: () => void = () => {};

  onWake(listener: () => void): void {
    this.#onWake = listener;
  }

  /** Adds a chore, or wakes it if it is resting. */
  wake(chore: Chore): void {
    this.#due.set(chore, 0);
    this.#woken = true;
    this.#onWake();
  }

  remove(chore: Chore): void {
    this.#due.delete(chore);
  }

  /** Whether there is any chore, running or resting, and chores are not paused. */
  get busy(): boolean {
    return this.#due.size > 0 && !this.#paused;
  }

  /** Stops all chores until `resume`, because the data that they work on is being replaced. */
  pause(): void {
    this.#paused = true;
  }

  resume(): void {
    this.#paused = false;
    this.#onWake();
  }

  /**
   * Runs one slice of each chore that is due, or of those that have waited longest. Returns the number of milliseconds
   * until the next call, or `Infinity` if there is nothing left to do.
   */
  run(nowMs: number): number {
    let rest = Number.POSITIVE_INFINITY;
    if (this.#paused) return rest;
    this.#woken = false;
    let slices = 0;
    for (const [chore, due] of [...this.#due]) {
      if (due > nowMs) {
        rest = Math.min(rest, due - nowMs);
        continue;
      }
      if (slices++ === slicesPerTurn) return 0;
      // The chore moves to the end of the queue.
      this.#due.delete(chore);
      this.#due.set(chore, due);
      const asked = chore.step(nowMs);
      // The step may have removed or woken its own chore. In that case the rest that it asked for no longer applies.
      if (this.#due.get(chore) !== due) {
        if (this.#due.has(chore)) rest = 0;
        continue;
      }
      if (asked === Number.POSITIVE_INFINITY) this.#due.delete(chore);
      else this.#due.set(chore, nowMs + asked);
      rest = Math.min(rest, asked);
    }
    // The step may have woken other chores.
    if (this.#woken) for (const due of this.#due.values()) if (due <= nowMs) return 0;
    return rest;
  }
}
