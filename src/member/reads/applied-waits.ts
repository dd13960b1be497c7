/** Lets callers wait, with a timeout, until this member has applied everything that it now knows to be committed. */
import type { ErrorName } from '../../wire/errors.js';
import type { ReadWaiter } from '../ports/member-api.js';

/** Source: etcd `applyTimeout`. */
const timeoutMs = 1000;

/** How far a member has committed and applied its log. */
export interface LogProgress {
  readonly committed: number;
  readonly applied: number;
  nowMs(): number;
}

type AppliedWait = { readonly index: number; readonly untilMs: number; readonly waiter: Omit<ReadWaiter, 'context'> };

export class AppliedWaits {
  readonly #progress: LogProgress;
  /** In the order of arrival, so both `index` and `untilMs` increase. */
  #waiting: AppliedWait[] = [];

  constructor(progress: LogProgress) {
    this.#progress = progress;
  }

  get count(): number {
    return this.#waiting.length;
  }

  whenApplied(waiter: Omit<ReadWaiter, 'context'>): void {
    const { committed, applied } = this.#progress;
    if (applied >= committed) waiter.confirmed();
    else this.#waiting.push({ index: committed, untilMs: this.#progress.nowMs() + timeoutMs, waiter });
  }

  /** Confirms or fails the waiters that are done. Called after entries were applied, and regularly for the timeouts. */
  check(applied = this.#progress.applied): void {
    if (this.#waiting.length > 0) this.#finish(applied);
  }

  /** Separate from `check`, because the closures here make each call allocate. */
  #finish(applied: number): void {
    const nowMs = this.#progress.nowMs();
    const finished = this.#waiting.filter(({ index, untilMs }) => index <= applied || untilMs <= nowMs);
    this.#waiting = this.#waiting.filter(({ index, untilMs }) => index > applied && untilMs > nowMs);
    for (const { index, waiter } of finished) {
      if (index <= applied) waiter.confirmed();
      else waiter.failed('timeoutAppliedIndex');
    }
  }

  failAll(error: ErrorName): void {
    const waiting = this.#waiting;
    this.#waiting = [];
    for (const { waiter } of waiting) waiter.failed(error);
  }
}
