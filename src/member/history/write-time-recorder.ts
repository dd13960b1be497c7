/**
 * Records when each revision that this member applies was written. Entries have no timestamps, so a time is two bounds:
 *
 *     not before    when the last confirming read began that was confirmed before the revision was applied
 *     not after     the end of the turn that applied it
 *
 * A replay or a backlog therefore needs no special case: its bounds are wide, or the lower one is missing.
 *
 * Rule: a bound is recorded only if a comparison that began later has found the clock trusted, and the clock has not
 * jumped in between. An earlier comparison is not enough, because a machine that was suspended applies its backlog
 * before it can notice that its clock is behind.
 *
 * Rule: recorded times are in order, because the search for a time relies on that. If the clock is behind the newest
 * record, one of the two is wrong, and nothing is recorded or searched until that ends:
 *
 *     the clock jumps past the record      the clock was wrong, as after a boot without a battery
 *     the clock runs past the record       the records that were ahead of it may be wrong, and are deleted
 */
import type { Logger } from '../../base/logger.js';
import { finish } from '../../base/tasks/work.js';
import { printDuration } from '../../base/text/go-text.js';
import type { Mode } from '../ports/mode.js';
import type { ClockCheck } from '../time/clock-check.js';
import { type ClockReading, clockStepMsMax, hasJumped } from '../time/clock-reading.js';
import type { ConfirmingRead } from '../time/confirming-read.js';
import { searchTime } from './time-search.js';
import type { WriteHistory } from './write-history.js';

/** Keeps the bounds within the two seconds that count as a precise time, with few messages between idle members. */
const confirmEveryMs = 1500;
/** Revisions that are applied within this time share their bounds. */
const runMsMax = 100;
/** The shortest time between comparisons. There are none while nothing is written. */
const checkEveryMs = 1500;
/** At least a minute of writes. Beyond that, the oldest unchecked times are given up. */
const uncheckedRunsMax = 600;

export interface WriteTimeRecorderDeps {
  readonly history: WriteHistory;
  readonly log: Pick<Logger, 'warn'>;
  readonly confirmingRead: Pick<ConfirmingRead, 'listeners' | 'refresh'>;
  readonly clockCheck: Pick<ClockCheck, 'verify' | 'verifyWithOne' | 'isOnlyVoter'>;
  readonly mode: Pick<Mode, 'current'>;
  readonly boundary: { run(action: () => void): void };
  readonly committer: { recordChanged(): void };
  readClocks(): ClockReading;
}

/** Consecutive revisions with the same bounds, which wait for a comparison of clocks before they are recorded. */
interface UncheckedRun {
  readonly first: number;
  last: number;
  readonly notBefore: ClockReading | undefined;
  notAfter: ClockReading;
  /** The monotonic time until which further revisions may join. */
  openUntilMs: number;
}

export class WriteTimeRecorder {
  readonly #deps: WriteTimeRecorderDeps;
  readonly #history: WriteHistory;
  #unchecked: UncheckedRun[] = [];
  #datedRevision: number;
  #notBefore: ClockReading | undefined;
  #checkDueMs = 0;
  /** When the clock was first seen behind the newest record, since it last jumped. */
  #behindSince: ClockReading | undefined;

  constructor(deps: WriteTimeRecorderDeps) {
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
    const extendsNewest =
      newest !== undefined && newest.notBefore === notBefore && now.monotonicMs < newest.openUntilMs;
    if (extendsNewest) {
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
    this.checkOrder();
    if (this.#unchecked.length === 0) return;
    // A sole voter has no peer to ask, so its check costs nothing.
    const isCheckDue = nowMs >= this.#checkDueMs || this.#deps.clockCheck.isOnlyVoter;
    if (!isCheckDue) return;
    this.#checkDueMs = nowMs + checkEveryMs;
    this.#check('verifyWithOne', () => {});
  }

  /** Returns false while the clock is behind the recorded times. */
  checkOrder(): boolean {
    const now = this.#deps.readClocks();
    if (this.#behindSince !== undefined && hasJumped(this.#behindSince, now)) this.#behindSince = undefined;
    if (this.#precedesRecords(now)) {
      if (this.#behindSince === undefined)
        this.#deps.log.warn('the clock is behind the time of the last write, so no times are recorded or searched', {
          behind: printDuration((this.#history.times.newest?.notAfterMs ?? 0) - now.wallMs),
          'what-to-do': 'correct the clock; if it is right, compact past that write',
        });
      this.#behindSince ??= now;
      return false;
    }
    if (this.#behindSince === undefined) return true;
    const { times, revision: latest } = this.#history;
    times.dropAfter(finish(searchTime(times, this.#behindSince.wallMs, { oldest: 1, latest })).revision);
    this.#deps.committer.recordChanged();
    this.#behindSince = undefined;
    return true;
  }

  #precedesRecords({ wallMs }: ClockReading): boolean {
    return wallMs + clockStepMsMax < (this.#history.times.newest?.notAfterMs ?? 0);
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
    this.checkOrder();
    const now = this.#deps.readClocks();
    const checked = this.#unchecked.filter(({ last }) => last <= checkedRevision);
    this.#unchecked = this.#unchecked.slice(checked.length);
    for (const { first, last, notBefore, notAfter } of checked) {
      const isUnreliable = hasJumped(notAfter, now) || notAfter.wallMs <= 0;
      if (isUnreliable || this.#precedesRecords(notAfter)) continue;
      const notAfterMs = Math.ceil(notAfter.wallMs);
      const notBeforeMs = notBefore === undefined || hasJumped(notBefore, now) ? 0 : Math.floor(notBefore.wallMs);
      // The clock may have stepped back by less than a jump.
      this.#history.times.append(first, last, { notBeforeMs: Math.min(notBeforeMs, notAfterMs), notAfterMs });
      this.#deps.committer.recordChanged();
    }
  }
}
