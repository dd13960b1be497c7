/**
 * Scheduled jobs that run in one of many processes.
 *
 *     reports/last         2026-12-24T03:00:00.000Z   runs up to this time have been handled
 *     reports/leader/...   elects the process that runs the job
 */

import { EventEmitter } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { checkLimits } from '../../base/call-options.js';
import { checkOneOf } from '../../base/option-checks.js';
import { anySignal } from '../../base/timers/any-signal.js';
import { abortable, type Leadership, type Limits, LockEndedError, type Namespace, retry } from '../../client/index.js';
import { invalidKeyError, markTimeoutAmbiguous } from '../error-context.js';
import { checkIntervalOptions, checkScheduleOptions } from '../mistyped-options.js';
import { checkedName } from '../names.js';
import { onNoSpace } from '../no-space.js';
import { OrderedWrites } from '../ordered-writes.js';
import { whileLeading } from '../presence/leading.js';
import { retryOverQuota } from '../retry-over-quota.js';
import { timeoutSignalOf } from '../time-limit.js';
import { Cron } from './cron.js';

/** A cron expression such as `30 3 * * MON-FRI`, or a fixed interval. */
export type ScheduleSpec = string | { readonly everySeconds: number };

/** Options for `schedule`. */
export interface ScheduleOptions {
  /**
   * How to handle runs that were missed while no process was running:
   * - `run` (default): run the job once to catch up, however many runs were missed. A run whose process dies counts as
   *   missed, so the job may run twice for one scheduled time.
   * - `skip`: wait for the next scheduled time. The job never runs twice for one scheduled time. A run that a failover
   *   or an outage has delayed still takes place, but not one whose time passes during the previous run.
   */
  readonly missed?: 'run' | 'skip' | undefined;
  /** The time zone, such as `Europe/Berlin`, in which a cron expression is evaluated. Default: UTC. */
  readonly timeZone?: string | undefined;
  /** How long it takes another process to take over when the one that runs the job dies. Default: 10 seconds. */
  readonly ttlSeconds?: number | undefined;
  /** Aborting this signal has the same effect as `stop`. */
  readonly signal?: AbortSignal | undefined;
}

/** One run of a scheduled job, as the job's function sees it. */
export interface ScheduledRun {
  /** The scheduled time of this run. */
  readonly due: Date;
  /** Aborts when the schedule is stopped, or when another process may have taken over the job. */
  readonly signal: AbortSignal;
}

/** The events that a `Schedule` emits. */
export interface ScheduleEvents {
  /**
   * If `run` is given, the job threw in that run, or the run will have to wait because the cluster is full
   * (`noSpace`). Later runs still take place. If it is undefined, the schedule has ended in this process, for example
   * because the user lost permission. The process ends if there is no listener, unless the cluster is only full.
   */
  error: [cause: unknown, run?: ScheduledRun];
}

/** The longest wait between clock checks, because the machine may sleep or its clock may be adjusted. */
const waitMsMax = 60_000;

/** A handle for a scheduled job in this process, as returned by `schedule`. */
export class Schedule extends EventEmitter<ScheduleEvents> implements AsyncDisposable {
  readonly #keys: Namespace;
  readonly #lastWrites: OrderedWrites;
  readonly #nextDueMs: (afterMs: number) => number;
  readonly #work: (run: ScheduledRun) => unknown;
  readonly #skipsMissed: boolean;
  readonly #startedMs = Date.now();
  readonly #stopped = new AbortController();
  readonly #done: Promise<void>;

  constructor(keys: Namespace, when: ScheduleSpec, work: (run: ScheduledRun) => unknown, options: ScheduleOptions) {
    super();
    checkScheduleOptions(options);
    checkOneOf('missed', options.missed ?? 'run', ['run', 'skip']);
    if (typeof work !== 'function') throw new TypeError(`a scheduled job must be a function, not ${typeof work}`);
    this.#keys = keys;
    this.#lastWrites = new OrderedWrites(keys, 'last');
    this.#nextDueMs = compileSchedule(when, options.timeZone);
    this.#work = work;
    this.#skipsMissed = options.missed === 'skip';
    const signal = anySignal(this.#stopped.signal, options.signal);
    const election = { ttlSeconds: options.ttlSeconds, signal };
    onNoSpace(keys, signal, (error) => {
      const run = { due: new Date(this.#nextDueMs(Date.now())), signal };
      if (this.listenerCount('error') > 0) this.emit('error', error, run);
    });
    this.#done = whileLeading(keys, 'leader', election, (leadership, signal) => this.#lead(leadership, signal)).catch(
      (cause: unknown) => {
        this.#stopped.abort();
        this.emit('error', cause);
      },
    );
  }

  /**
   * Stops running the job in this process, so that another process can take over. Aborts the signal of the current run,
   * and resolves when that run has ended. That run counts as missed if it throws, or if it has read its
   * `signal`, because it may then have returned early.
   */
  stop(limits: Limits = {}): Promise<void> {
    checkLimits(limits);
    this.#stopped.abort();
    return markTimeoutAmbiguous(abortable(this.#done, timeoutSignalOf(this.#keys, limits)));
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.stop();
  }

  async #lead(leadership: Leadership, signal: AbortSignal): Promise<void> {
    let lastMs = await this.#loadLast(leadership, signal);
    // A run that was due after this process had started was not missed, although no process was leading.
    if (this.#skipsMissed) lastMs = Math.max(lastMs, this.#startedMs);
    for (;;) {
      const dueMs = this.#nextDueMs(lastMs);
      await waitUntil(dueMs, signal);
      // Recheck leadership, because after a process pause this timer can fire before the lease's expiry timer.
      leadership.signal.throwIfAborted();
      // One run covers all missed times.
      const doneMs = Math.max(dueMs, Date.now());
      if (this.#skipsMissed) await this.#saveLast(doneMs, leadership);
      await this.#run(new Date(dueMs), signal);
      if (!this.#skipsMissed) await this.#saveLast(doneMs, leadership);
      lastMs = this.#skipsMissed ? Math.max(doneMs, Date.now()) : doneMs;
    }
  }

  /** Rejects if the run was interrupted, so that it is not recorded as handled. */
  async #run(due: Date, signal: AbortSignal): Promise<void> {
    let knowsSignal = false;
    const run: ScheduledRun = {
      due,
      get signal() {
        knowsSignal = true;
        return signal;
      },
    };
    try {
      await this.#work(run);
    } catch (cause) {
      if (signal.aborted) throw cause;
      this.emit('error', cause, run);
      return;
    }
    // A job may return early because of its signal. One that has never looked at it has finished.
    if (knowsSignal) signal.throwIfAborted();
  }

  /** Returns the time up to which runs have been handled. For a new schedule, that is when it was started. */
  async #loadLast(leadership: Leadership, signal: AbortSignal): Promise<number> {
    const pair = await retry(() => this.#keys.get('last', { signal }), signal);
    const lastMs = pair === undefined ? this.#startedMs : Date.parse(pair.text());
    if (pair === undefined) await this.#saveLast(lastMs, leadership);
    else if (Number.isNaN(lastMs)) throw invalidKeyError(this.#keys, pair, 'a time');
    return lastMs;
  }

  /** Stores the time up to which runs have been handled. Rejects if another process may have taken over. */
  async #saveLast(lastMs: number, { held, key, signal }: Leadership): Promise<void> {
    const put = () => this.#lastWrites.put(new Date(lastMs).toISOString(), [held], { signal });
    const succeeded = await retryOverQuota(put, signal);
    signal.throwIfAborted();
    if (!succeeded) throw new LockEndedError('lost', `'${key}' was deleted`);
  }
}

function compileSchedule(when: ScheduleSpec, timeZone: string | undefined): (afterMs: number) => number {
  if (typeof when === 'string') {
    const cron = new Cron(when, timeZone);
    return (afterMs) => cron.next(afterMs);
  }
  if (typeof when !== 'object' || when === null)
    throw new TypeError(`a schedule must be a cron expression or { everySeconds }, not ${when}`);
  checkIntervalOptions(when);
  const everyMs = when.everySeconds * 1000;
  if (!(everyMs >= 1)) throw new TypeError(`everySeconds must be 0.001 or more, not ${when.everySeconds}`);
  // Align runs to multiples of the interval, so that all processes compute the same times.
  return (afterMs) => (Math.floor(afterMs / everyMs) + 1) * everyMs;
}

async function waitUntil(timeMs: number, signal: AbortSignal): Promise<void> {
  for (let remainingMs = timeMs - Date.now(); remainingMs > 0; remainingMs = timeMs - Date.now())
    await sleep(Math.min(remainingMs, waitMsMax), undefined, { signal });
  signal.throwIfAborted();
}

/**
 * Runs a job on a schedule. If several processes call `schedule` with the same name, they elect one of them to run the
 * job, and another takes over if that one dies.
 *
 *     await using nightly = schedule(etcd, 'reports', '0 3 * * *', ({ signal }) => makeReports(signal));
 */
export function schedule(
  etcd: Namespace,
  name: string,
  when: ScheduleSpec,
  work: (run: ScheduledRun) => unknown,
  options: ScheduleOptions = {},
): Schedule {
  return new Schedule(etcd.namespace(`${checkedName(name, 'the name of a schedule')}/`), when, work, options);
}
