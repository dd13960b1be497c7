/** Reports the state of a machine periodically. */

import { EventEmitter } from 'node:events';
import { checkLimits } from '../../base/call-options.js';
import { timerMsMax } from '../../base/timers/timer-limit.js';
import { abortable, type Comparison, type Limits, type Namespace } from '../../client/index.js';
import { markTimeoutAmbiguous } from '../error-context.js';
import { jsonText } from '../json.js';
import { OrderedWrites } from '../ordered-writes.js';
import type { Presence } from '../presence/presence.js';
import { timeoutSignalOf } from '../time-limit.js';

/** The events that a `Heartbeat` emits. */
export interface HeartbeatEvents {
  /** A report could not be produced or sent. The next one is sent on schedule. */
  failed: [cause: unknown];
}

/** The JSON value of the key `reports/ID`. */
export interface Report<State> {
  readonly state: State;
  readonly atMs: number;
  /** Missing in reports from earlier releases. */
  readonly id?: string;
}

export interface HeartbeatDeps<State> {
  readonly id: string;
  readonly reports: Namespace;
  /** The leased key that shows that the machine is alive between reports. */
  readonly presence: Presence<string>;
  /** A transaction condition that holds while the presence key exists. */
  readonly isAlive: Comparison;
  readonly everyMs: number;
  state(): State | Promise<State>;
}

/** Sends this machine's periodic reports to a fleet. `Fleet.join` returns it. */
export class Heartbeat<State> extends EventEmitter<HeartbeatEvents> implements AsyncDisposable {
  readonly #deps: HeartbeatDeps<State>;
  readonly #writes: OrderedWrites;
  readonly #timer: NodeJS.Timeout;
  /** Resolves when all reports so far have completed. */
  #reported: Promise<unknown> = Promise.resolve();

  constructor(deps: HeartbeatDeps<State>) {
    super();
    this.#deps = deps;
    this.#writes = new OrderedWrites(deps.reports, deps.id);
    this.#timer = setInterval(this.#beat, Math.min(deps.everyMs, timerMsMax));
    deps.presence.on('returned', this.#beat);
    const stop = () => clearInterval(this.#timer);
    deps.presence.over.then(stop, stop);
  }

  readonly #beat = (): void => {
    this.report().catch((cause: unknown) => this.emit('failed', cause));
  };

  /** Sends a report immediately, for example after an important change. */
  report(limits: Limits = {}): Promise<void> {
    checkLimits(limits);
    const report = this.#report();
    this.#reported = Promise.allSettled([this.#reported, report]);
    return markTimeoutAmbiguous(abortable(report, timeoutSignalOf(this.#deps.reports, limits)));
  }

  async #report(): Promise<void> {
    const { id, isAlive, state } = this.#deps;
    const report: Report<State> = { state: await state(), atMs: Date.now(), id };
    const value = jsonText(report);
    // The condition stops a delayed duplicate of the first report from restoring a machine that has left.
    if (!(await this.#writes.put(value, [isAlive]))) await this.#writes.put(value);
  }

  /**
   * Leaves the fleet. If the call fails, or the process exits without calling `leave`, the machine stays in the fleet
   * and is listed as silent.
   */
  leave(limits: Limits = {}): Promise<void> {
    checkLimits(limits);
    return markTimeoutAmbiguous(abortable(this.#leave(), timeoutSignalOf(this.#deps.reports, limits)));
  }

  async #leave(): Promise<void> {
    clearInterval(this.#timer);
    const { id, reports, presence } = this.#deps;
    presence.off('returned', this.#beat);
    // Wait for pending reports, because one that arrives after the deletion would remain forever.
    await this.#reported;
    await reports.delete(id).finally(() => presence.leave());
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.leave();
  }
}
