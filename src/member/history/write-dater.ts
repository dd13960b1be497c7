/**
 * Dates the revisions that this member applies. A time is a pair of bounds:
 *
 *     not before    when the last confirming read began that was confirmed before the revision was applied
 *     not after     the end of the turn that applied it
 *
 * A replay or a backlog therefore needs no special case: its bounds are wide, or the lower one is missing.
 *
 * Rule: a bound is recorded only if a comparison that began later has found the clock trusted, and the clock has not
 * jumped in between. An earlier comparison is not enough, because a machine that was suspended applies its backlog
 * before it can notice that its clock is behind.
 */
import type { Mode } from '../ports/mode.js';
import type { ClockCheck } from '../time/clock-check.js';
import { type ClockReading, hasJumped } from '../time/clock-reading.js';
import type { ConfirmingRead } from '../time/confirming-read.js';
import type { WriteHistory } from './write-history.js';

/** Keeps the bounds within the two seconds that count as a precise time, with few messages between idle members. */
const confirmEveryMs = 1500;
/** Revisions that are applied within this time share their bounds. */
const runMsMax = 100;
/** The shortest time between comparisons. There are none while nothing is written. */
const checkEveryMs = 1500;
/** At least a minute of writes. Beyond that, the oldest unchecked times are given up. */
const uncheckedRunsMax = 600;

export interface WriteDaterDeps {
  readonly history: WriteHistory;
  readonly confirmingRead: Pick<ConfirmingRead, 'listeners' | 'refresh'>;
  readonly clockCheck: Pick<ClockCheck, 'verify' | 'verifyWithOne' | 'isOnlyVoter'>;
  readonly mode: Pick<Mode, 'current'>;
  readonly boundary: { run(action: () => void): void };
  readonly committer: { recordChanged(): void };
  readClocks(): ClockReading;
}

interface UncheckedRun {
  readonly first: number;
  last: number;
  readonly notBefore: ClockReading | undefined;
  notAfter: ClockReading;
  /** The monotonic time until which further revisions may join. */
  openUntilMs: number;
}

export class WriteDater {
  readonly #deps: WriteDaterDeps;
  readonly #history: WriteHistory;
  #unchecked: UncheckedRun[] = [];
  #datedRevision: number;
  #notBefore: ClockReading | undefined;
  #checkDueMs = 0;

  constructor(deps: WriteDaterDeps) {
    this.#deps = deps;
    this.#history = deps.history;
    this.#datedRevision = deps.history.revision;
    deps.confirmingRead.listeners.add((began) => {
      this.endTurn();
      this.#notBefore = began;
    });
  }

  /** Dates the revisions that were applied since the last call. */
  endTurn(): void {
    const last = this.#history.revision;
    if (last <= this.#datedRevision) return;
    const now = this.#deps.readClocks();
    const notBefore = this.#notBefore;
    const newest = this.#unchecked.at(-1);
    if (newest !== undefined && newest.notBefore === notBefore && now.monotonicMs < newest.openUntilMs) {
      newest.last = last;
      newest.notAfter = now;
    } else {
      const [first, openUntilMs] = [this.#datedRevision + 1, now.monotonicMs + runMsMax];
      if (this.#unchecked.push({ first, last, notBefore, notAfter: now, openUntilMs }) > uncheckedRunsMax)
        this.#unchecked.shift();
    }
    this.#datedRevision = last;
  }

  tick(nowMs: number): void {
    this.#deps.confirmingRead.refresh(confirmEveryMs);
    if (this.#unchecked.length === 0 || (nowMs < this.#checkDueMs && !this.#deps.clockCheck.isOnlyVoter)) return;
    this.#checkDueMs = nowMs + checkEveryMs;
    this.#check('verifyWithOne', () => {});
  }

  /** Records the times of all applied revisions, if the clock turns out to be trusted. Then calls `done` in any case. */
  settle(done: () => void): void {
    this.#check('verify', done);
  }

  #check(comparison: 'verify' | 'verifyWithOne', done: () => void): void {
    this.endTurn();
    const newest = this.#unchecked.at(-1);
    if (newest === undefined) return done();
    newest.openUntilMs = 0;
    this.#deps.clockCheck[comparison]((isTrusted) => {
      if (isTrusted && this.#deps.mode.current === 'running') this.#deps.boundary.run(() => this.#record(newest.last));
      done();
    });
  }

  #record(checkedRevision: number): void {
    const now = this.#deps.readClocks();
    const checked = this.#unchecked.filter(({ last }) => last <= checkedRevision);
    this.#unchecked = this.#unchecked.slice(checked.length);
    for (const { first, last, notBefore, notAfter } of checked) {
      if (hasJumped(notAfter, now) || notAfter.wallMs <= 0) continue;
      const notAfterMs = Math.ceil(notAfter.wallMs);
      const notBeforeMs = notBefore === undefined || hasJumped(notBefore, now) ? 0 : Math.floor(notBefore.wallMs);
      // The clock may have stepped back by less than a jump.
      this.#history.times.append(first, last, { notBeforeMs: Math.min(notBeforeMs, notAfterMs), notAfterMs });
      this.#deps.committer.recordChanged();
    }
  }
}
