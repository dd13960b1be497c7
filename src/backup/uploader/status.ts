/** The uploader's report, failures and pending actions. A persistent failure is logged once a minute. */
import type { Fields } from '../../base/logger.js';
import { idleReport, type Report, type UploaderSettings } from '../member/source.js';
import type { Action, BrokenChain } from './protocol.js';

export type Task = 'changes' | 'snapshot' | 'verification' | 'retention';

const repeatMs = 60_000;

export class Status {
  report: Report;
  /** The last chain that this member found broken. The others learn of it from the chain that takes its place. */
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

  /** Records that the backup is good up to this time at most. */
  capSavedMs(restorableMs: number): void {
    if (restorableMs < this.report.savedMs) this.update({ savedMs: restorableMs });
  }

  markBroken(broken: BrokenChain, restorableMs: number): void {
    this.broken = broken;
    this.capSavedMs(restorableMs);
  }

  failed(task: Task, error: string, monotonicMs: number): void {
    const before = this.#failing.get(task)?.loggedMs ?? -Infinity;
    const isLogged = monotonicMs - before >= repeatMs;
    if (isLogged) this.log('warn', 'backup failed', { task, place: this.#place, error });
    this.#failing.set(task, { error, loggedMs: isLogged ? monotonicMs : before });
    this.emit({ kind: 'failure', error });
    this.update({ uploadFailures: this.report.uploadFailures + Number(task === 'changes' || task === 'snapshot') });
  }

  succeeded(task: Task): void {
    if (!this.#failing.delete(task)) return;
    this.log('info', 'backup has recovered', { task });
    this.update({});
  }

  /** Called when another member becomes the uploader, and so takes over reporting. */
  handedOver(): void {
    this.#failing.clear();
  }
}
