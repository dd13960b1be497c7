/**
 * Plans the assignment of waiting tasks to the least busy workers.
 *
 * The plan may be based on stale state, so each assignment must be confirmed by a transaction.
 */
import { isolationMs } from '../suspects.js';

export interface Assignment {
  readonly task: string;
  readonly worker: string;
}

interface Workload {
  slots: number;
  /** When each of its tasks was claimed. */
  readonly tasks: Map<string, number>;
}

export class Assignments {
  /** Unassigned tasks, oldest first. */
  readonly #waiting = new Set<string>();
  /** Unassigned tasks whose worker was lost. They go first, because they have waited longest. */
  readonly #requeued = new Set<string>();
  /** The unfinished tasks that must start alone, as `suspects.ts` describes. */
  readonly #suspects = new Set<string>();
  readonly #workers = new Map<string, Workload>();
  /** Maps each assigned task to its worker. */
  readonly #claims = new Map<string, string>();

  enqueue(task: string): void {
    if (!this.#claims.has(task)) this.#waiting.add(task);
  }

  /** Removes a task that is done or cancelled. */
  remove(task: string): void {
    this.#dequeue(task);
    this.#suspects.delete(task);
  }

  #dequeue(task: string): void {
    this.#waiting.delete(task);
    this.#requeued.delete(task);
  }

  suspect(task: string): void {
    this.#suspects.add(task);
  }

  isSuspect(task: string): boolean {
    return this.#suspects.has(task);
  }

  claim({ task, worker }: Assignment, nowMs = performance.now()): void {
    this.release(task);
    this.#dequeue(task);
    this.#claims.set(task, worker);
    this.#workloadOf(worker).tasks.set(task, nowMs);
  }

  /** Removes a task's claim. If `requeue`, the task is unfinished and is queued again. */
  release(task: string, requeue = false): void {
    const worker = this.#claims.get(task);
    this.#claims.delete(task);
    if (requeue) this.#requeued.add(task);
    if (worker === undefined) return;
    this.#workloadOf(worker).tasks.delete(task);
    this.#removeIfUnused(worker);
  }

  /** Sets a worker's concurrency. With 0, it gets no more tasks. */
  setSlots(worker: string, slots: number): void {
    this.#workloadOf(worker).slots = slots;
    this.#removeIfUnused(worker);
  }

  #removeIfUnused(worker: string): void {
    const { slots, tasks } = this.#workloadOf(worker);
    if (slots === 0 && tasks.size === 0) this.#workers.delete(worker);
  }

  #workloadOf(worker: string): Workload {
    let workload = this.#workers.get(worker);
    if (workload === undefined) {
      workload = { slots: 0, tasks: new Map() };
      this.#workers.set(worker, workload);
    }
    return workload;
  }

  /** Makes the next assignment. Returns undefined if no task is waiting, or all workers are busy. */
  next(nowMs = performance.now()): Assignment | undefined {
    const reserved = new Set<string>();
    const assignment = this.#nextSuspect(reserved, nowMs) ?? this.#nextOther(reserved);
    if (assignment !== undefined) this.claim(assignment, nowMs);
    return assignment;
  }

  /** Finds a worker on which a suspect starts alone. Adds the workers that must get no other task to `reserved`. */
  #nextSuspect(reserved: Set<string>, nowMs: number): Assignment | undefined {
    const withSuspect = new Set<string>();
    let task: string | undefined;
    for (const suspect of this.#suspects) {
      const worker = this.#claims.get(suspect);
      if (worker === undefined) task ??= suspect;
      else {
        withSuspect.add(worker);
        if (nowMs - (this.#workloadOf(worker).tasks.get(suspect) ?? 0) < isolationMs) reserved.add(worker);
      }
    }
    if (task === undefined) return undefined;
    // The worker that has gone longest without a new task remains so while it is reserved, so it becomes quiet.
    const [quietest] = [...this.#workers]
      .filter(([worker, { slots, tasks }]) => tasks.size < slots && !withSuspect.has(worker))
      .map(([worker, { tasks }]) => ({ worker, sinceMs: [...tasks.values()].at(-1) ?? nowMs - isolationMs }))
      .sort((a, b) => a.sinceMs - b.sinceMs);
    if (quietest === undefined) return undefined;
    if (quietest.sinceMs <= nowMs - isolationMs) return { task, worker: quietest.worker };
    reserved.add(quietest.worker);
    return undefined;
  }

  #nextOther(reserved: ReadonlySet<string>): Assignment | undefined {
    for (const tasks of [this.#requeued, this.#waiting])
      for (const task of tasks) {
        if (this.#suspects.has(task)) continue;
        const worker = this.#leastLoaded(reserved);
        return worker === undefined ? undefined : { task, worker };
      }
    return undefined;
  }

  #leastLoaded(excluded: ReadonlySet<string>): string | undefined {
    let best: string | undefined;
    let least = 1;
    for (const [worker, { slots, tasks }] of this.#workers) {
      const load = slots === 0 ? 1 : tasks.size / slots;
      if (load >= least || excluded.has(worker)) continue;
      best = worker;
      least = load;
      if (load === 0) break;
    }
    return best;
  }
}
