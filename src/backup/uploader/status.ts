/** The uploader's report, failures and pending actions. A persistent failure is logged once a minute. */
import type { Fields } from '../../base/logger.js';
import { idleReport, type Report, type UploaderSettings } from '../member/source.js';
import type { Action, BrokenChain } from './protocol.js';

export type Task = 'changes' | 'snapshot' | 'verification' | 'retention';

const logIntervalMs = 60_000;

export class Status {
  report: Report;
  /** The last chain that this member found broken. Peers find out from the chain that replaces it. */
  broken: BrokenChain | undefined;
  readonly #place: string;
  readonly #failing = new Map<Task, { readonly error: string; readonly loggedMs: number }>();
  #actions: Action[] = [];
  #sent: Report | undefined;

  constructor({ place, chain, savedMs, savedIndex }: UploaderSettings) {
    this.report = { ...idleReport, chain, savedMs, savedIndex };
    this.#place = place;
  }

  emit(action: Action): void {
    this.#actions.push(action);
  }

  takeActions(): Action[] {
    const { report } = this;
    if (report !== this.#sent) this.#actions.unshift({ kind: 'report', report });
    this.#sent = report;
    return this.#actions.splice(0);
  }

  log(level: 'info' | 'warn', message: string, fields: Fields): void {
    this.emit({ kind: 'log', level, message, fields });
  }

  update(changes: Partial<Report>): void {
    const [oldest] = this.#failing.values();
    const error = (this.#failing.get('changes') ?? this.#failing.get('snapshot') ?? oldest)?.error ?? '';
    this.report = { ...this.report, ...changes, error };
  }

  /** Lowers the reported time of the last good backup to `restorableMs`, if it is later than that. */
  capSavedMs(restorableMs: number): void {
    if (restorableMs < this.report.savedMs) this.update({ savedMs: restorableMs });
  }

  markBroken(broken: BrokenChain, restorableMs: number): void {
    this.broken = broken;
    this.capSavedMs(restorableMs);
  }

  recordFailure(task: Task, error: string, monotonicMs: number): void {
    const lastLoggedMs = this.#failing.get(task)?.loggedMs ?? -Infinity;
    const shouldLog = monotonicMs - lastLoggedMs >= logIntervalMs;
    if (shouldLog) this.log('warn', 'backup failed', { task, place: this.#place, error });
    this.#failing.set(task, { error, loggedMs: shouldLog ? monotonicMs : lastLoggedMs });
    this.emit({ kind: 'failure', error });
    this.update({ uploadFailures: this.report.uploadFailures + Number(task === 'changes' || task === 'snapshot') });
  }

  recordSuccess(task: Task): void {
    if (!this.#failing.delete(task)) return;
    this.log('info', 'backup has recovered', { task });
    this.update({});
  }

  /** Called when another member becomes the uploader, and so takes over reporting. */
  clearFailures(): void {
    this.#failing.clear();
  }
}
