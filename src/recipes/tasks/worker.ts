/** Runs the tasks that are assigned to this process. */

import { EventEmitter } from 'node:events';
import type { Bytes } from '../../base/bytes.js';
import { checkLimits } from '../../base/call-options.js';
import { anySignal } from '../../base/timers/any-signal.js';
import {
  abortable,
  type Codec,
  isClientClosed,
  type Limits,
  type Mirror,
  type Namespace,
  type Pair,
  QuotaExceededError,
  retry,
  signalOf,
} from '../../client/index.js';
import { markTimeoutAmbiguous } from '../error-context.js';
import { failureText } from '../failure-text.js';
import { jsonText } from '../json.js';
import type { RotatingLease } from '../messages/rotating-lease.js';
import { onNoSpace } from '../no-space.js';
import type { Presence } from '../presence/presence.js';
import { retryOverQuota } from '../retry-over-quota.js';
import { timeoutSignalOf } from '../time-limit.js';
import { forceEndTask } from './force-end-task.js';
import { encodeFailure, endTaskOps, type Outcome, taskRefs } from './task-keys.js';

/** A task as its handler sees it. */
export interface AssignedTask<Input, Progress> {
  readonly id: string;
  readonly input: Input;
  /**
   * The attempt number, starting at 1. It is higher if earlier workers died or were disconnected, and they may have
   * done part of the work.
   */
  readonly attempt: number;
  /** Aborts when the task is cancelled or reassigned. The handler's return value is then discarded. */
  readonly signal: AbortSignal;
  /** Reports progress to the clients that are waiting for the result. */
  report(progress: Progress, limits?: Limits): Promise<void>;
}

/** The function that a worker calls for each task. Its return value is the task's result. */
export type TaskHandler<Input, Result, Progress> = (task: AssignedTask<Input, Progress>) => Promise<Result> | Result;

/** The events that a `Worker` emits. */
export interface WorkerEvents {
  /**
   * The worker stopped receiving tasks, for example because its user lost read permission. If the cluster is only full
   * (`noSpace`), the worker continues when there is space, and the error needs no listener.
   */
  error: [cause: unknown];
}

export interface WorkerDeps<Input, Result, Progress> {
  readonly keys: Namespace;
  readonly name: string;
  /** The worker's registration, whose value is its concurrency. */
  readonly presence: Presence<number>;
  readonly resultLease: RotatingLease;
  readonly attemptsMax: number;
  readonly codec: Codec<never, Input>;
  readonly work: TaskHandler<Input, Result, Progress>;
  /** Campaigns to be the dispatcher, and assigns tasks while elected, until the signal aborts. */
  dispatch(signal: AbortSignal): Promise<void>;
}

interface HandlerResult {
  /** An `Outcome` as JSON. */
  readonly outcome: string;
  readonly hasFailed: boolean;
}

const failed = (error: string): HandlerResult => ({ outcome: encodeFailure(error), hasFailed: true });

/** How long a departing worker waits for its last assignments to reach its inbox. */
const drainTimeoutMs = 10_000;

interface Running {
  readonly stop: AbortController;
  readonly done: Promise<void>;
}

/** A worker that runs tasks in this process, as returned by `Tasks.work`. */
export class Worker<Input, Result, Progress> extends EventEmitter<WorkerEvents> implements AsyncDisposable {
  readonly #deps: WorkerDeps<Input, Result, Progress>;
  readonly #inbox: Mirror;
  readonly #running = new Map<string, Running>();
  /** Pending writes of results, by task ID. */
  readonly #storing = new Map<string, Promise<void>>();
  readonly #stopped = new AbortController();
  #leaving: Promise<void> | undefined;

  constructor(deps: WorkerDeps<Input, Result, Progress>) {
    super();
    this.#deps = deps;
    this.#inbox = deps.keys.namespace(`inboxes/${deps.name}/`).mirror({ prefix: '' });
    this.#inbox.on('change', ({ key: id, pair }) => {
      this.#stop(id);
      if (pair !== undefined) this.#start(id, pair);
    });
    const fail = (cause: unknown) => this.#fail(cause);
    this.#inbox.on('error', fail);
    this.#inbox.ready.catch(fail);
    deps.dispatch(this.#stopped.signal).catch(fail);
    onNoSpace(deps.keys, this.#stopped.signal, (error) => this.listenerCount('error') > 0 && fail(error));
    // Stop all tasks when the registration is lost, because they will be reassigned.
    deps.presence.on('lost', () => {
      for (const id of this.#running.keys()) this.#stop(id);
    });
  }

  /** The name under which this worker is registered. */
  get name(): string {
    return this.#deps.name;
  }

  /** Stops accepting tasks, finishes those in progress, and deregisters the worker. */
  leave(limits: Limits = {}): Promise<void> {
    checkLimits(limits);
    this.#leaving ??= this.#leave();
    return markTimeoutAmbiguous(abortable(this.#leaving, timeoutSignalOf(this.#deps.keys, limits)));
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.leave();
  }

  async #leave(): Promise<void> {
    // If this fails, tasks assigned in the meantime are reassigned after this worker leaves.
    await this.#stopAccepting().catch(() => {});
    while (this.#running.size > 0) await Promise.all([...this.#running.values()].map(({ done }) => done));
    this.#stopped.abort();
    this.#inbox.close();
    await this.#deps.presence.leave();
  }

  /** Resolves when all tasks that were assigned have started. A task left unstarted would waste an attempt. */
  async #stopAccepting(): Promise<void> {
    const { keys, name, presence } = this.#deps;
    await presence.set(0);
    if (!presence.isPresent) return;
    const newest = { sortBy: 'createRevision', order: 'descending', limit: 1 } as const;
    const [last] = (await keys.list({ prefix: `inboxes/${name}/` }, newest)).pairs;
    await this.#inbox.reached(last?.createRevision ?? 0, { timeoutMs: drainTimeoutMs });
  }

  #fail(cause: unknown): void {
    if (!this.#stopped.signal.aborted && !isClientClosed(cause)) this.emit('error', cause);
  }

  #start(id: string, claim: Pair): void {
    const stop = new AbortController();
    const done = this.#runTask(id, claim, stop.signal)
      .catch((cause) => {
        if (!stop.signal.aborted) this.#fail(cause);
      })
      .then(() => {
        if (this.#running.get(id)?.stop === stop) this.#running.delete(id);
      });
    this.#running.set(id, { stop, done });
  }

  /** Aborts a task that was reassigned or cancelled. */
  #stop(id: string): void {
    this.#running.get(id)?.stop.abort(new Error(`task '${id}' is no longer assigned to this worker`));
    this.#running.delete(id);
  }

  async #runTask(id: string, claimed: Pair, signal: AbortSignal): Promise<void> {
    const { keys } = this.#deps;
    const { task, tries, claim, progress } = taskRefs(keys, id);
    // This worker may still be storing the result of an earlier attempt at the same task.
    await this.#storing.get(id);
    const read = keys.txn().then(task.get(), tries.get(), progress.get());
    const { results } = await retry(() => read.commit({ signal }), signal);
    const [pair, { version: attempt } = { version: 1 }] = results;
    if (pair === undefined) return;
    let reports = results[2]?.version ?? 0;
    const report = async (value: Progress, limits: Limits = {}) => {
      checkLimits(limits);
      const stop = anySignal(signal, signalOf(limits));
      // The key's version counts the reports, so a delayed duplicate cannot overwrite a later report.
      const txn = keys
        .txn()
        .if(claim.createRevision.equals(claimed.createRevision), progress.version.lessThan(++reports));
      const put = progress.put(jsonText(value), { lease: claimed.lease });
      await markTimeoutAmbiguous(retry(() => txn.then(put).commit({ signal: stop }), stop)).catch((cause: unknown) => {
        // Drop a report that exceeds the quota, rather than fail the task.
        if (!(cause instanceof QuotaExceededError)) throw cause;
      });
    };
    const result = await this.#runHandler({ id, attempt, signal, report }, pair);
    if (signal.aborted) return;
    const store = (result: HandlerResult, retryWith: typeof retryOverQuota) =>
      this.#store(result, pair.createRevision, { id, claimed: claimed.createRevision }, retryWith);
    // The result may never fit the quota. If it is rejected, store a short failure instead, and wait for quota.
    const storing = store(result, retry).catch((cause: Error) =>
      store(failed(`its result cannot be stored: ${cause.message}`), retryOverQuota),
    );
    const done = storing.catch(() => {}).then(() => void this.#storing.delete(id));
    this.#storing.set(id, done);
    await storing;
  }

  /**
   * Stores a result. A CPU-bound handler can block lease renewal, so the task may have been reassigned. A successful
   * result still counts, and ends the other worker's attempt.
   */
  #store(
    { outcome, hasFailed }: HandlerResult,
    createRevision: number,
    { id, claimed }: { id: string; claimed: number },
    retryWith: typeof retryOverQuota,
  ) {
    const { keys, name: worker, resultLease } = this.#deps;
    const { signal } = this.#stopped;
    return resultLease.use(async (lease) => {
      const isOurs = taskRefs(keys, id).claim.createRevision.equals(claimed);
      const txn = keys
        .txn()
        .if(isOurs)
        .then(...endTaskOps(keys, { id, worker }, outcome, lease));
      const { succeeded } = await retryWith(() => txn.commit({ signal }), signal);
      if (!succeeded && !hasFailed) await forceEndTask(keys, { id, createRevision, outcome, lease }, signal);
    }, signal);
  }

  async #runHandler(task: Omit<AssignedTask<Input, Progress>, 'input'>, stored: Pair): Promise<HandlerResult> {
    const { work, attemptsMax, codec } = this.#deps;
    if (task.attempt > attemptsMax) return failed(`${attemptsMax} workers died or were disconnected while running it`);
    try {
      const input = codec.decode(stored.valueBytes as Bytes);
      return { outcome: jsonText({ value: await work({ ...task, input }) } satisfies Outcome), hasFailed: false };
    } catch (cause) {
      return failed(failureText(cause));
    }
  }
}
