/** What the worker reports of itself, and its failures. A failure that lasts is logged once a minute. */
import { faultText } from '../../base/fault.js';
import type { Report, Reporter } from '../member/source.js';

export type Task = 'changes' | 'snapshot' | 'verification' | 'retention';

const repeatMs = 60_000;

export class Status {
  now: Report;
  readonly #reporter: Reporter;
  readonly #place: string;
  readonly #failing = new Map<Task, { readonly error: string; readonly loggedMs: number }>();

  constructor(reporter: Reporter, place: string, chain: string) {
    this.now = { chain, savedIndex: 0, savedMs: 0, verifiedMs: 0, isActive: false, workedMs: 0, error: '' };
    this.#reporter = reporter;
    this.#place = place;
  }

  update(changes: Partial<Report>): void {
    const [failure] = this.#failing.values();
    this.now = { ...this.now, ...changes, error: failure?.error ?? '' };
    this.#reporter.report(this.now);
  }

  failed(task: Task, cause: unknown): void {
    const error = faultText(cause);
    const before = this.#failing.get(task)?.loggedMs ?? Number.NEGATIVE_INFINITY;
    const isLogged = performance.now() - before >= repeatMs;
    if (isLogged) this.#reporter.log('warn', 'backup failed', { task, place: this.#place, error });
    this.#failing.set(task, { error, loggedMs: isLogged ? performance.now() : before });
    this.#reporter.countFailure();
    this.update({});
  }

  succeeded(task: Task): void {
    if (!this.#failing.delete(task)) return;
    this.#reporter.log('info', 'backup works again', { task });
    this.update({});
  }

  /** Another member does the work now, and reports how it goes. */
  handedOver(): void {
    this.#failing.clear();
  }
}
