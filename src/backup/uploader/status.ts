/**
 * The uploader's report and failures, and the actions of its current step. A persistent failure is logged once a
 * minute.
 */
import type { Fields } from '../../base/logger.js';
import {
  type BrokenChain,
  idleReport,
  type PeerStatus,
  type Report,
  type UploaderSettings,
  type Verdict,
} from '../member/source.js';
import type { Action } from './protocol.js';

export type Task = 'changes' | 'snapshot' | 'verification' | 'retention';

const repeatMs = 60_000;

export class Status {
  report: Report;
  readonly #place: string;
  readonly #failing = new Map<Task, { readonly error: string; readonly loggedMs: number }>();
  #actions: Action[] = [];
  #sent: Report | undefined;

  constructor({ place, chain, savedMs }: UploaderSettings) {
    this.report = { ...idleReport, chain, savedMs };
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

  update(changes: Partial<Omit<Report, keyof Verdict>>): void {
    const [oldest] = this.#failing.values();
    const error = (this.#failing.get('changes') ?? this.#failing.get('snapshot') ?? oldest)?.error ?? '';
    this.report = { ...this.report, ...changes, error };
  }

  /** Records that the backup is good up to this time. */
  confirm(savedMs: number): void {
    this.#judge(savedMs, this.report.broken);
  }

  /** Records that the backup is good up to this time at most. */
  limit(restorableMs: number): void {
    if (restorableMs < this.report.savedMs) this.#judge(restorableMs, this.report.broken);
  }

  markBroken(broken: BrokenChain, restorableMs: number): void {
    this.#judge(Math.min(this.report.savedMs, restorableMs), broken);
  }

  /** Takes the newest verdict of these members. Of two that were made at once, the worse one counts. */
  share(peers: readonly PeerStatus[]): void {
    for (const { chain, version, savedMs, broken, isActive, isWorking } of peers) {
      const own = this.report;
      // This peer has yet to learn that its chain is broken.
      if (chain === own.broken?.chain && chain !== broken?.chain) continue;
      if (version === 0) {
        if (isActive && isWorking && savedMs > 0 && savedMs !== own.savedMs) this.confirm(savedMs);
      } else if (version > own.version || (version === own.version && savedMs < own.savedMs))
        this.report = { ...own, version, savedMs, broken: broken ?? own.broken };
    }
  }

  #judge(savedMs: number, broken: BrokenChain | undefined): void {
    this.report = { ...this.report, version: this.report.version + 1, savedMs, broken };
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
