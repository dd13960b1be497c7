/**
 * Holds work that is too long for one turn, and runs it in slices.
 *
 * A long task is a generator. It yields between slices, and cleans up in `finally`, which also runs if it is canceled.
 *
 * The scheduler decides when a slice runs, and whether it belongs to the member or to a client. Client tasks run
 * round-robin by client, and within a client by task.
 */

import type { Usage } from '../metrics/usage.js';
import { type Budget, restartIfStale, type Work, withBudget } from './work.js';
import { workSizes } from './work-sizes.js';

/** A long task in slices of about 2 ms. It may yield a sleep in milliseconds, and is resumed with the current time. */
export type Slices<T = void> = Generator<number | undefined, T, number>;

/** Yield this to sleep until `Task.wake`. */
export const untilWoken = Number.POSITIVE_INFINITY;

/** A generator that `TaskQueue.start` has started. Waking or canceling it after its end does nothing. */
export class Task {
  readonly #queue: TaskQueue;
  readonly #slices: Slices;
  #isRunning = false;
  #hasEnded = false;

  constructor(
    queue: TaskQueue,
    slices: Slices,
    /** The client that it works for. Undefined for the member's own work. */
    readonly usage: Usage | undefined,
  ) {
    this.#queue = queue;
    this.#slices = slices;
  }

  /** Ends the task's sleep. */
  wake(): void {
    if (!this.#hasEnded) this.#queue.wake(this);
  }

  /** Wakes the task only if it sleeps `untilWoken`. */
  wakeIfIdle(): void {
    if (!this.#queue.has(this)) this.wake();
  }

  /** Stops the task and runs its `finally` blocks. If the task is running, that happens at its next `yield`. */
  cancel(): void {
    this.#hasEnded = true;
    this.#queue.remove(this);
    if (!this.#isRunning) this.#slices.return();
  }

  /** Runs one slice, and returns how long to sleep after it. */
  step(nowMs: number): number {
    this.#isRunning = true;
    const step = this.#slices.next(nowMs);
    this.#isRunning = false;
    if (step.done !== true && !this.#hasEnded) return step.value ?? 0;
    this.cancel();
    return untilWoken;
  }
}

/** Maps one owner's tasks to their due times. The task that has waited longest is first. */
type Tasks = Map<Task, number>;

export class TaskQueue {
  /** Counts calls to `pause`. A task compares it to detect that its data was replaced. */
  pauses = 0;
  readonly #nowMs: () => number;
  readonly #ownTasks: Tasks = new Map();
  /** The client that has waited longest is first. */
  readonly #clientTasks = new Map<Usage, Tasks>();
  #paused = false;
  /** Called when a task wants to run sooner than `sleepMs` has announced. */
  #onWake: () => void = () => {};

  constructor(nowMs: () => number = () => 0) {
    this.#nowMs = nowMs;
  }

  onWake(listener: () => void): void {
    this.#onWake = listener;
  }

  /**
   * Starts a task for a client, or for the member itself. It runs at once up to its first `yield`, so that it is inside
   * its `try` before it can be canceled.
   */
  start(slices: Slices, usage?: Usage): Task {
    const task = new Task(this, slices, usage);
    const nowMs = this.#nowMs();
    const sleepMs = task.step(nowMs);
    if (sleepMs !== untilWoken) this.wake(task, sleepMs === 0 ? 0 : nowMs + sleepMs);
    return task;
  }

  /**
   * Runs work that a caller waits for. Short work completes at once, longer work runs in slices. After a `pause` it
   * restarts, so `createWork` must look up whatever it needs.
   */
  compute<T>(createWork: (budget: Budget) => Work<T>, done: (result: T) => void, usage?: Usage): void {
    this.start(this.#computeSlices(createWork, done), usage);
  }

  *#computeSlices<T>(createWork: (budget: Budget) => Work<T>, done: (result: T) => void): Slices {
    if (this.#paused) yield;
    let { pauses } = this;
    const attempt = () => {
      pauses = this.pauses;
      return withBudget(workSizes.readCost, createWork);
    };
    done(yield* restartIfStale(attempt, () => this.pauses !== pauses));
  }

  /** `wake`, `has` and `remove` are for `Task`. */
  wake(task: Task, dueMs = 0): void {
    const { usage } = task;
    if (usage !== undefined && !this.#clientTasks.has(usage)) this.#clientTasks.set(usage, new Map());
    this.#tasksOf(usage)?.set(task, dueMs);
    this.#onWake();
  }

  /** Whether the task is scheduled, rather than sleeping `untilWoken`. */
  has(task: Task): boolean {
    return this.#tasksOf(task.usage)?.has(task) === true;
  }

  remove(task: Task): void {
    const { usage } = task;
    const tasks = this.#tasksOf(usage);
    tasks?.delete(task);
    if (usage !== undefined && tasks?.size === 0) this.#clientTasks.delete(usage);
  }

  #tasksOf(usage: Usage | undefined): Tasks | undefined {
    return usage === undefined ? this.#ownTasks : this.#clientTasks.get(usage);
  }

  /** Whether there is any task, running or sleeping, and tasks are not paused. */
  get hasActiveTasks(): boolean {
    return this.#ownTasks.size + this.#clientTasks.size > 0 && !this.#paused;
  }

  /** Stops all tasks until `resume`, because the data that they work on is being replaced. */
  pause(): void {
    this.#paused = true;
    this.pauses++;
  }

  resume(): void {
    this.#paused = false;
    this.#onWake();
  }

  get isOwnTaskDue(): boolean {
    return this.#ownTasks.size > 0 && !this.#paused && isAnyDue(this.#ownTasks, this.#nowMs());
  }

  get isClientTaskDue(): boolean {
    if (this.#clientTasks.size === 0 || this.#paused) return false;
    const nowMs = this.#nowMs();
    for (const tasks of this.#clientTasks.values()) if (isAnyDue(tasks, nowMs)) return true;
    return false;
  }

  /** Runs a slice of the member's task that has waited longest, if any is due. */
  stepOwnTask(nowMs = this.#nowMs()): void {
    this.#stepOne(this.#ownTasks, nowMs);
  }

  /** Runs a slice for the client that has waited longest, if any has a task that is due. */
  stepClientTask(nowMs = this.#nowMs()): void {
    for (const [usage, tasks] of this.#clientTasks) {
      if (!this.#stepOne(tasks, nowMs)) continue;
      usage.workMs += Math.max(0, this.#nowMs() - nowMs);
      const left = this.#clientTasks.get(usage);
      if (this.#clientTasks.delete(usage) && left !== undefined) this.#clientTasks.set(usage, left);
      return;
    }
  }

  /** Returns false if none of the tasks is due. */
  #stepOne(tasks: Tasks, nowMs: number): boolean {
    if (this.#paused) return false;
    for (const [task, due] of tasks) {
      if (due > nowMs) continue;
      tasks.delete(task);
      tasks.set(task, runningSentinel);
      const sleepMs = task.step(nowMs);
      // The step may have removed or woken its own task. In that case the sleep that it requested no longer applies.
      if (tasks.get(task) !== runningSentinel) return true;
      if (sleepMs === untilWoken) this.remove(task);
      else tasks.set(task, nowMs + sleepMs);
      return true;
    }
    return false;
  }

  /** The milliseconds until a task is due, or `Infinity` if one must be woken first. */
  sleepMs(nowMs = this.#nowMs()): number {
    if (this.#paused) return Number.POSITIVE_INFINITY;
    let dueMs = firstDueMs(this.#ownTasks, nowMs);
    for (const tasks of this.#clientTasks.values()) {
      if (dueMs <= nowMs) break;
      dueMs = Math.min(dueMs, firstDueMs(tasks, nowMs));
    }
    return dueMs - nowMs;
  }
}

const runningSentinel = -1;

const isAnyDue = (tasks: Tasks, nowMs: number): boolean => firstDueMs(tasks, nowMs) === nowMs;

/** When the first task is due, but never before `nowMs`. */
function firstDueMs(tasks: Tasks, nowMs: number): number {
  let first = Number.POSITIVE_INFINITY;
  for (const due of tasks.values()) {
    if (due <= nowMs) return nowMs;
    first = Math.min(first, due);
  }
  return first;
}
