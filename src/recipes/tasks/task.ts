/** A task that somebody has submitted. */
import { type Limits, type Namespace, retry, signalOf } from '../../client/index.js';
import type { RotatingLease } from '../messages/rotating-lease.js';
import { limitOf } from '../time-limit.js';
import { endTasks } from './end-tasks.js';
import { failure, type Outcome, taskRefs } from './task-keys.js';

/** The work has thrown, or the task was cancelled or given up. */
export class TaskFailedError extends Error {
  override readonly name = 'TaskFailed';

  constructor(
    readonly task: string,
    readonly reason: string,
  ) {
    super(`task '${task}' has failed: ${reason}`);
  }
}

export interface ResultOptions<Progress> extends Limits {
  /** Called with the latest report of the worker, whenever there is a new one. */
  readonly onProgress?: ((progress: Progress) => void) | undefined;
}

export class Task<Result, Progress> {
  readonly #keys: Namespace;
  readonly #resultLease: RotatingLease;

  constructor(
    keys: Namespace,
    readonly id: string,
    resultLease: RotatingLease,
  ) {
    this.#keys = keys;
    this.#resultLease = resultLease;
  }

  /** Resolves to what the work has returned. Rejects with `TaskFailedError` if it has thrown. */
  async result({ onProgress, ...limits }: ResultOptions<Progress> = {}): Promise<Result> {
    const signal = signalOf(limits);
    const reports = this.#keys.namespace(`reports/${this.id}/`);
    // This range leaves out most keys of longer ids, such as `order-7/mail` below `order-7`, but not all.
    for await (const step of reports.follow({ from: 'progress', to: 'result\0' }, signal && { signal })) {
      // After a restore, the task may be gone.
      if (step.type === 'current') await this.#checkKnown(signal);
      if (step.type !== 'put') continue;
      if (step.key === 'progress') onProgress?.(step.pair.json<Progress>());
      if (step.key === 'result') return this.#resultOf(step.pair.json<Outcome>());
    }
    throw new Error(`the client was closed before task '${this.id}' was done`);
  }

  #resultOf(outcome: Outcome): Result {
    if ('error' in outcome) throw new TaskFailedError(this.id, outcome.error);
    return outcome.value as Result;
  }

  /** Nobody should wait for a result that was there once, or never will be. */
  async #checkKnown(signal: AbortSignal | undefined): Promise<void> {
    const { task, result } = taskRefs(this.#keys, this.id);
    const txn = this.#keys.txn().then(task.get(), result.get());
    const { results } = await retry(() => txn.commit({ signal }), signal);
    if (results.every((pair) => pair === undefined))
      throw new TaskFailedError(this.id, 'there is no such task, or its result was kept long enough');
  }

  /** Ends the task, whether somebody works on it or not. If it is done already, its result stays. */
  async cancel(limits: Limits = {}): Promise<void> {
    const signal = limitOf(this.#keys, limits);
    const outcome = failure('it was cancelled');
    await this.#resultLease.use((lease) => endTasks(this.#keys, { id: this.id, outcome, lease }, signal), signal);
  }
}
