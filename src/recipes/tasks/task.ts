/** The handle of a submitted task. */

import { checkLimits } from '../../base/call-options.js';
import { type Limits, type Namespace, retry, signalOf } from '../../client/index.js';
import type { RotatingLease } from '../messages/rotating-lease.js';
import { checkResultOptions } from '../mistyped-options.js';
import { timeoutSignalOf } from '../time-limit.js';
import { forceEndTask } from './force-end-task.js';
import { encodeFailure, type Outcome, taskRefs } from './task-keys.js';

/**
 * The error for a task that has no result. Either its handler threw, or the task was cancelled, or too many workers
 * (`WorkOptions.maxAttempts`) died or were disconnected while running it.
 */
export class TaskFailedError extends Error {
  override readonly name = 'TaskFailed';

  constructor(
    readonly task: string,
    readonly reason: string,
  ) {
    super(`task '${task}' failed: ${reason}`);
  }
}

/** Options for `Task.result`. */
export interface ResultOptions<Progress> extends Limits {
  /** Called with the worker's latest progress whenever it changes. */
  readonly onProgress?: ((progress: Progress) => void) | undefined;
}

/** A handle for a submitted task, with which you wait for its result or cancel it. */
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

  /**
   * Waits until a worker has run the task, and resolves to the return value of the worker's handler function. Rejects
   * with `TaskFailedError` if the handler threw.
   */
  async result(options: ResultOptions<Progress> = {}): Promise<Result> {
    checkResultOptions(options);
    const { onProgress } = options;
    const signal = signalOf(options);
    const reports = this.#keys.namespace(`reports/${this.id}/`);
    // This range leaves out most keys of nested IDs, such as `order-7/mail` below `order-7`, but not all.
    for await (const step of reports.follow({ from: 'progress', to: 'result\0' }, signal && { signal })) {
      // After each listing, check that the task exists, because a restore may have removed it.
      if (step.type === 'current') await this.#requireExists(signal);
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

  /** Throws if neither the task nor its result exists, because the caller would wait forever. */
  async #requireExists(signal: AbortSignal | undefined): Promise<void> {
    const { task, result } = taskRefs(this.#keys, this.id);
    const txn = this.#keys.txn().then(task.get(), result.get());
    const { results } = await retry(() => txn.commit({ signal }), signal);
    if (results.every((pair) => pair === undefined))
      throw new TaskFailedError(this.id, 'there is no such task, or its result has expired');
  }

  /** Cancels the task, whether or not it is running. A task that has already finished keeps its result. */
  async cancel(limits: Limits = {}): Promise<void> {
    checkLimits(limits);
    const signal = timeoutSignalOf(this.#keys, limits);
    const outcome = encodeFailure('it was cancelled');
    await this.#resultLease.use((lease) => forceEndTask(this.#keys, { id: this.id, outcome, lease }, signal), signal);
  }
}
