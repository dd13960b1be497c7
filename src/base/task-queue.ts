/**
 * Runs work that is too long for one turn in slices. Each turn runs one slice of a few tasks, so that no task blocks
 * the event loop.
 *
 * The owner of the loop calls `run` once per turn. The result says when to call it again: at once, after some time, or
 * only after a task has been woken.
 */

/**
 * One long task. A step takes about 2 ms, because the budget of a whole turn is 10 ms. It returns how many milliseconds
 * the task rests: 0 for no rest, `Infinity` until it is woken.
 */
export interface BackgroundTask {
  step(nowMs: number): number;
}

/** Slices per turn. The limit keeps a turn short however many clients ask for long work. */
const slicesPerTurn = 4;

export class TaskQueue {
  /** The time of each task's next step. */
  readonly #due = new Map<BackgroundTask, number>();
  #paused = false;
  /** Whether a task has been woken since the last `run` began. */
  #woken = false;
  /** Called when a task wants to run sooner than the last `run` announced. */
  #onWake: () => void = () => {};

  onWake(listener: () => void): void {
    this.#onWake = listener;
  }

  /** Adds a task, or wakes it if it is resting. */
  wake(task: BackgroundTask): void {
    this.#due.set(task, 0);
    this.#woken = true;
    this.#onWake();
  }

  remove(task: BackgroundTask): void {
    this.#due.delete(task);
  }

  /** Whether there is any task, running or resting, and tasks are not paused. */
  get busy(): boolean {
    return this.#due.size > 0 && !this.#paused;
  }

  /** Stops all tasks until `resume`, because the data that they work on is being replaced. */
  pause(): void {
    this.#paused = true;
  }

  resume(): void {
    this.#paused = false;
    this.#onWake();
  }

  /**
   * Runs one slice of each task that is due, or of those that have waited longest. Returns the number of milliseconds
   * until the next call, or `Infinity` if there is nothing left to do.
   */
  run(nowMs: number): number {
    let rest = Number.POSITIVE_INFINITY;
    if (this.#paused) return rest;
    this.#woken = false;
    let slices = 0;
    for (const [task, due] of [...this.#due]) {
      if (due > nowMs) {
        rest = Math.min(rest, due - nowMs);
        continue;
      }
      if (slices++ === slicesPerTurn) return 0;
      // The task moves to the end of the queue.
      this.#due.delete(task);
      this.#due.set(task, due);
      const asked = task.step(nowMs);
      // The step may have removed or woken its own task. In that case the rest that it asked for no longer applies.
      if (this.#due.get(task) !== due) {
        if (this.#due.has(task)) rest = 0;
        continue;
      }
      if (asked === Number.POSITIVE_INFINITY) this.#due.delete(task);
      else this.#due.set(task, nowMs + asked);
      rest = Math.min(rest, asked);
    }
    // The step may have woken other tasks.
    if (this.#woken) for (const due of this.#due.values()) if (due <= nowMs) return 0;
    return rest;
  }
}
