/** Tracks this process's repairs for logs, metrics and status requests, and backs off if they keep recurring. */

import { exponentialMs } from '../../base/backoff.js';
import type { Logger } from '../../base/logger.js';
import { printDuration } from '../../base/text/go-text.js';
import type { Damage, RepairCause } from '../../member/ports/damage.js';
import { noSpaceFailure, type RepairPhase, type RepairStatus, waitingStatus } from './status.js';

/** A repair counts as repeated if the member has served for less than this since the last one. */
const repeatWindowMs = 60_000;
/** After this many repeats in a row, each repair waits twice as long as the one before. */
const undelayedRepeats = 3;
const warnIntervalMs = 30_000;
const delayMsMax = 600_000;
const spaceAdvice =
  'make room on the disk, or delete keys and compact through the other members; the repair then goes on; see docs/how-to/recovery.md';

export interface Clocks {
  nowMs(): number;
  wallMs(): number;
}

export class RepairProgress {
  /** The current repair, or the last one. */
  status: RepairStatus | undefined;
  readonly counts: Record<RepairCause, number> = { values: 0, log: 0, hash: 0 };
  /** The end of the repair's backoff, on the `nowMs` clock. */
  notBeforeMs = 0;
  readonly #log: Logger;
  readonly #clocks: Clocks;
  #repeats = 0;
  #warnedMs = 0;
  #endedMs = Number.NEGATIVE_INFINITY;

  constructor(log: Logger, clocks: Clocks) {
    this.#log = log;
    this.#clocks = clocks;
  }

  get isActive(): boolean {
    return this.status !== undefined && this.status.phase !== 'done';
  }

  start({ cause, path, error }: Damage, beganAtMs: number, votes: boolean): void {
    const nowMs = this.#clocks.nowMs();
    this.#repeats = this.isActive || nowMs - this.#endedMs < repeatWindowMs ? this.#repeats + 1 : 0;
    this.counts[cause]++;
    this.#warnedMs = nowMs;
    this.status = { ...waitingStatus({ cause, path, error }, votes), beganAtMs };
    this.#log.warn('repairing this member', { cause, path, error });
    if (this.#repeats < undelayedRepeats) return;
    const delayMs = exponentialMs(1000, this.#repeats - undelayedRepeats, delayMsMax);
    this.notBeforeMs = nowMs + delayMs;
    this.#log.warn('this member is damaged again and again; delaying its repair', {
      'repairs-in-a-row': this.#repeats + 1,
      delay: printDuration(delayMs),
      'what-to-do': 'check the disk and the memory of this machine, and replace the member',
    });
  }

  /** Sets the phase and its detail, and logs them if they have changed. */
  advance(phase: RepairPhase, detail: string): void {
    if (this.status === undefined) return;
    if (this.status.phase === phase && this.status.detail === detail) return;
    this.update({ phase, detail });
    this.#log.info('repair in progress', { phase, detail });
  }

  wait(detail: string): void {
    this.advance('waiting', detail);
    const nowMs = this.#clocks.nowMs();
    if (nowMs - this.#warnedMs < warnIntervalMs) return;
    this.#warnedMs = nowMs;
    const { path, error } = this.status ?? {};
    const advice =
      'keep its files, and start the other members; if they are lost or damaged, see docs/how-to/recovery.md';
    const fields = { path, error, detail, 'what-to-do': advice };
    this.#log.warn('this member is damaged, and no peer can repair it yet', fields);
  }

  /** Cancels the repair: the member serves from its existing files. */
  cancel(): void {
    if (!this.isActive) return;
    this.status = undefined;
    this.#log.info('the repair has ended without a change to the files');
  }

  /** Records a failed attempt. Lack of space needs an operator, so it is logged, but only once. */
  recordFailure(failure: string, freeBytes: number): void {
    if (!this.isActive) return;
    if (failure === noSpaceFailure && this.status?.failure !== failure)
      this.#log.warn('the repair lacks disk space', { 'available-bytes': freeBytes, 'what-to-do': spaceAdvice });
    this.update({ failure, freeBytes: Number.isFinite(freeBytes) ? freeBytes : 0 });
  }

  clearFailure(): void {
    this.update({ failure: '', freeBytes: 0 });
  }

  update(change: Partial<RepairStatus>): void {
    if (this.status !== undefined) this.status = { ...this.status, ...change };
  }

  end(): void {
    const { status } = this;
    if (status === undefined || !this.isActive) return;
    const endedAtMs = this.#clocks.wallMs();
    this.#endedMs = this.#clocks.nowMs();
    this.clearFailure();
    this.update({ phase: 'done', detail: 'the member serves again', votes: true, endedAtMs });
    const took = printDuration(Math.max(0, endedAtMs - status.beganAtMs));
    this.#log.info('repaired this member', { cause: status.cause, took, 'damaged-files': status.setAside });
  }
}
