/**
 * The linearizable read with which a member proves that it is up to date. Log entries have no timestamps, so the backups
 * and the write history both date entries by it: whatever this member applies after the confirmation took effect after
 * the read began. A member that is starting, lagging or partitioned gets no confirmation.
 */
import { noMember } from '../../base/ids.js';
import { backgroundContext, type MemberApi } from '../ports/member-api.js';
import type { ClockReading } from './clock-reading.js';

export interface ConfirmingReadDeps {
  readonly member: Pick<MemberApi, 'leader' | 'readIndex' | 'nowMs'>;
  readClocks(): ClockReading;
}

export class ConfirmingRead {
  /** Called for each confirmed read, whoever asked for it, with the time at which it began. */
  readonly listeners = new Set<(began: ClockReading) => void>();
  readonly #deps: ConfirmingReadDeps;
  #inFlight = 0;
  #lastBeganMs = Number.NEGATIVE_INFINITY;

  constructor(deps: ConfirmingReadDeps) {
    this.#deps = deps;
  }

  /** Starts a read, unless one is in flight, or began less than `ageMsMax` ago. */
  refresh(ageMsMax = 0): void {
    if (this.#inFlight === 0 && this.#deps.member.nowMs() - this.#lastBeganMs >= ageMsMax) this.read(() => {});
  }

  read(done: (isConfirmed: boolean) => void): void {
    const { member } = this.#deps;
    if (member.leader === noMember) return done(false);
    const began = this.#deps.readClocks();
    this.#lastBeganMs = began.monotonicMs;
    this.#inFlight++;
    const end = (isConfirmed: boolean) => {
      this.#inFlight--;
      if (isConfirmed) for (const listener of this.listeners) listener(began);
      done(isConfirmed);
    };
    member.readIndex({ context: backgroundContext, confirmed: () => end(true), failed: () => end(false) });
  }
}
