/**
 * Runs work that is too long for one turn in slices. Each turn runs one slice of a few tasks, so that no task blocks
 * the event loop.
 *
 * A long task is a generator. It yields between slices, and cleans up in `finally`, which also runs if it is canceled.
 *
 * The owner of the loop calls `run` once per turn. The result says when to call it again: at once, after some time, or
 * only after a task has been woken.
 *
 * Every other slice is reserved for the member's own tasks. The rest rotate by client, and within a client by task.
 */

import type { Usage } from './usage.js';
import { type Budget, restarting, type Work, withBudget } from './work.js';
import { workSizes } from './work-sizes.js';

/**
 * The slices of a long task. It may yield how many milliseconds it rests, and receives the time when it continues. A
 * slice takes about 2 ms, because the budget of a whole turn is 10 ms.
 */
export type Slices<T = void> = Generator<number | undefined, T, number>;

/** The rest that only `Task.wake` ends. */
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

  /** Ends its rest. */
  wake(): void {
    if (!this.#hasEnded) this.#queue.wake(this);
  }

  /** Wakes it only if it rests `untilWoken`. */
  wakeIfIdle(): void {
    if (!this.#queue.has(this)) this.wake();
  }

  /** Runs its `finally` blocks: now, or at its next `yield` if its own slice has caused this call. */
  cancel(): void {
    this.#hasEnded = true;
    this.#queue.remove(this);
    if (!this.#isRunning) this.#slices.return();
  }

  /** Runs one slice, and returns the rest after it. */
  step(nowMs: number): number {
    this.#isRunning = true;
    const step = this.#slices.next(nowMs);
    this.#isRunning = false;
    if (step.done !== true && !this.#hasEnded) return step.value ?? 0;
    this.cancel();
    return untilWoken;
  }
}

/** Slices per turn. The limit keeps a turn short however many clients ask for long work. */
const slicesPerTurn = 4;
/** While clients compete, no further slices begin after this time, once the member and a client have had one each. */
const contendedTurnMs = 0.5;

/** The tasks of one owner, with the time of each one's next step. The one that has waited longest is first. */
type Tasks = Map<Task, number>;

/** The slices of a turn, each with its task unless that may run again. */
type Stepped = (Task | undefined)[];

export class TaskQueue {
  /** Set while more than one client is active. */
  isContended = false;
  /** The cost of the reads that were answered within their calls, since the owner of the loop last reset it. */
  readCost = 0;
  /** How often the data that tasks work on was replaced. */
  pauses = 0;
  readonly #nowMs: () => number;
  readonly #own: Tasks = new Map();
  /** The client that has waited longest is first. */
  readonly #ofClients = new Map<Usage, Tasks>();
  #paused = false;
  /** Called when a task wants to run sooner than the last `run` announced. */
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
    const restMs = task.step(nowMs);
    if (restMs !== untilWoken) this.wake(task, restMs === 0 ? 0 : nowMs + restMs);
    return task;
  }

  /**
   * Runs work that a caller waits for. Short work completes at once, longer work runs in one slice per turn. After a
   * `pause` it begins again, so `begin` must look up whatever it needs.
   */
  compute<T>(begin: (budget: Budget) => Work<T>, done: (result: T) => void, usage?: Usage): void {
    this.start(this.#computed(begin, done), usage);
  }

  *#computed<T>(begin: (budget: Budget) => Work<T>, done: (result: T) => void): Slices {
    if (this.#paused) yield;
    let { pauses } = this;
    const attempt = () => {
      pauses = this.pauses;
      return withBudget(workSizes.readCost, begin);
    };
    done(yield* restarting(attempt, () => this.pauses !== pauses));
  }

  /** `wake`, `has` and `remove` are for `Task`. */
  wake(task: Task, dueMs = 0): void {
    const { usage } = task;
    if (usage !== undefined && !this.#ofClients.has(usage)) this.#ofClients.set(usage, new Map());
    this.#tasksOf(usage)?.set(task, dueMs);
    this.#onWake();
  }

  /** Whether the task is due, or will be without being woken. */
  has(task: Task): boolean {
    return this.#tasksOf(task.usage)?.has(task) === true;
  }

  remove(task: Task): void {
    const { usage } = task;
    const tasks = this.#tasksOf(usage);
    tasks?.delete(task);
    if (usage !== undefined && tasks?.size === 0) this.#ofClients.delete(usage);
  }

  #tasksOf(usage: Usage | undefined): Tasks | undefined {
    return usage === undefined ? this.#own : this.#ofClients.get(usage);
  }

  /** Whether there is any task, running or resting, and tasks are not paused. */
  get busy(): boolean {
    return this.#own.size + this.#ofClients.size > 0 && !this.#paused;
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

  /**
   * Runs one slice each of a few tasks that are due. Returns the number of milliseconds until the next call, or
   * `Infinity` if there is nothing left to do.
   */
  run(nowMs: number): number {
    const stepped: Stepped = [];
    for (let before = -1; stepped.length > before && stepped.length < slicesPerTurn && !this.#paused; ) {
      before = stepped.length;
      this.#stepOne(this.#own, nowMs, stepped);
      if (stepped.length < slicesPerTurn && !this.#paused) this.#stepClient(nowMs, stepped);
      if (this.isContended && this.#nowMs() - nowMs >= contendedTurnMs) break;
    }
    return this.#paused ? Number.POSITIVE_INFINITY : this.#restMs(nowMs);
  }

  #stepClient(nowMs: number, stepped: Stepped): void {
    for (const [usage, tasks] of this.#ofClients) {
      const beganMs = this.#nowMs();
      if (!this.#stepOne(tasks, nowMs, stepped)) continue;
      usage.workMs += this.#nowMs() - beganMs;
      const left = this.#ofClients.get(usage);
      if (this.#ofClients.delete(usage) && left !== undefined) this.#ofClients.set(usage, left);
      return;
    }
  }

  /** Returns false if none of the tasks is due. */
  #stepOne(tasks: Tasks, nowMs: number, stepped: Stepped): boolean {
    for (const [task, due] of tasks) {
      if (due > nowMs || stepped.includes(task)) continue;
      tasks.delete(task);
      tasks.set(task, stepping);
      const restMs = task.step(nowMs);
      // The step may have removed or woken its own task. In that case the rest that it asked for no longer applies.
      const isUntouched = tasks.get(task) === stepping;
      stepped.push(isUntouched ? task : undefined);
      if (!isUntouched) return true;
      if (restMs === untilWoken) this.remove(task);
      else tasks.set(task, nowMs + restMs);
      return true;
    }
    return false;
  }

  #restMs(nowMs: number): number {
    let dueMs = firstDueMs(this.#own, nowMs);
    for (const tasks of this.#ofClients.values()) {
      if (dueMs <= nowMs) break;
      dueMs = Math.min(dueMs, firstDueMs(tasks, nowMs));
    }
    return dueMs - nowMs;
  }
}

const stepping = -1;

/** Never before `nowMs`. */
function firstDueMs(tasks: Tasks, nowMs: number): number {
  let first = Number.POSITIVE_INFINITY;
  for (const due of tasks.values()) {
    if (due <= nowMs) return nowMs;
    first = Math.min(first, due);
  }
  return first;
}
