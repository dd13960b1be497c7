/**
 * Plans the assignment of waiting tasks to the least busy workers.
 *
 * The plan may be based on stale state, so each assignment must be confirmed by a transaction.
 */
export interface Assignment {
  readonly task: string;
  readonly worker: string;
}

interface Workload {
  slots: number;
  readonly tasks: Set<string>;
}

export class Assignments {
  /** Unassigned tasks, oldest first. */
  readonly #waiting = new Set<string>();
  /** Unassigned tasks whose worker was lost. They go first, because they have waited longest. */
  readonly #requeued = new Set<string>();
  readonly #workers = new Map<string, Workload>();
  /** Maps each assigned task to its worker. */
  readonly #claims = new Map<string, string>();

  enqueue(task: string): void {
    if (!this.#claims.has(task)) this.#waiting.add(task);
  }

  /** Removes a task that is done or cancelled. */
  remove(task: string): void {
    this.#waiting.delete(task);
    this.#requeued.delete(task);
  }

  claim({ task, worker }: Assignment): void {
    this.release(task);
    this.remove(task);
    this.#claims.set(task, worker);
    this.#workloadOf(worker).tasks.add(task);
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
      workload = { slots: 0, tasks: new Set() };
      this.#workers.set(worker, workload);
    }
    return workload;
  }

  /** Makes the next assignment. Returns undefined if no task is waiting, or all workers are busy. */
  next(): Assignment | undefined {
    const [task] = this.#requeued.size > 0 ? this.#requeued : this.#waiting;
    const worker = task === undefined ? undefined : this.#leastLoaded();
    if (task === undefined || worker === undefined) return undefined;
    const assignment = { task, worker };
    this.claim(assignment);
    return assignment;
  }

  #leastLoaded(): string | undefined {
    let best: string | undefined;
    let least = 1;
    for (const [worker, { slots, tasks }] of this.#workers) {
      const load = slots === 0 ? 1 : tasks.size / slots;
      if (load >= least) continue;
      best = worker;
      least = load;
      if (load === 0) break;
    }
    return best;
  }
}
