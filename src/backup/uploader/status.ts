/**
 * The uploader's report and failures, and the actions of its current step. A persistent failure is logged once a
 * minute.
 */
import type { Fields } from '../../base/logger.js';
import { idleReport, type PeerStatus, type Report } from '../member/source.js';
import type { Action } from './protocol.js';

export type Task = 'changes' | 'snapshot' | 'verification' | 'retention';

const repeatMs = 60_000;

export class Status {
  report: Report;
  readonly #place: string;
  readonly #failing = new Map<Task, { readonly error: string; readonly loggedMs: number }>();
  #actions: Action[] = [];
  #sent: Report | undefined;

  constructor(place: string, chain: string) {
    this.report = { ...idleReport, chain };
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
    // A later claim was made after the chain had passed an inspection again.
    const isRenewed = (changes.savedMs ?? 0) > this.report.savedMs;
    this.report = { ...this.report, ...(isRenewed && { retractedMs: 0 }), ...changes, error };
  }

  /** Takes back the claim that the backup reaches beyond this time. */
  retract(restorableMs: number): void {
    const { savedMs, retractedMs } = this.report;
    if (restorableMs < savedMs) this.update({ savedMs: restorableMs, retractedMs: Math.max(savedMs, retractedMs) });
  }

  /** Takes back a claim that a peer has taken back. */
  shareRetractions(peers: readonly PeerStatus[]): void {
    for (const { chain, savedMs, retractedMs } of peers)
      if (chain === this.report.chain && this.report.savedMs <= retractedMs) this.retract(savedMs);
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
