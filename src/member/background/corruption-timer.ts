/**
 * Runs a check of the members at a fixed interval while this member leads. A new run never starts before the last one
 * has ended.
 */

import { idToHex } from '../../base/ids.js';
import type { BackgroundTask } from '../../base/task-queue.js';
import type { Assembled } from '../assembly.js';
import type { CorruptionChecker } from './corruption.js';

export interface TimedCheck {
  readonly intervalMs: number;
  isLeader(): boolean;
  /** Calls `done` when the check is over. */
  check(done: () => void): void;
}

export class CorruptionTimer implements BackgroundTask {
  readonly #timed: TimedCheck;
  #dueMs = -1;
  #running = false;

  constructor(timed: TimedCheck) {
    this.#timed = timed;
  }

  step(nowMs: number): number {
    const { intervalMs } = this.#timed;
    if (this.#dueMs < 0) this.#dueMs = nowMs + intervalMs;
    if (nowMs >= this.#dueMs) {
      this.#dueMs = nowMs + intervalMs;
      this.#begin();
    }
    return this.#dueMs - nowMs;
  }

  #begin(): void {
    if (this.#running || !this.#timed.isLeader()) return;
    this.#running = true;
    this.#timed.check(() => {
      this.#running = false;
    });
  }
}

/** The regular checks that are enabled in this member's options. */
export function corruptionTimers(
  { options, member, log }: Assembled,
  checker: CorruptionChecker,
): readonly BackgroundTask[] {
  const { corruptCheckMs, compactHashCheckMs } = options;
  const isLeader = () => member.isLeader;
  const timers: BackgroundTask[] = [];
  if (corruptCheckMs > 0) {
    const interval = `${corruptCheckMs / 1000}s`;
    log.info('enabled corruption checking', { 'local-member-id': idToHex(member.memberId), interval });
    const check = (done: () => void) =>
      checker.checkNow((fault) => {
        if (fault !== undefined) log.warn('failed to check hash KV', { error: fault });
        done();
      });
    timers.push(new CorruptionTimer({ intervalMs: corruptCheckMs, isLeader, check }));
  }
  if (compactHashCheckMs > 0) {
    const check = (done: () => void) => checker.checkCompactions(done);
    timers.push(new CorruptionTimer({ intervalMs: compactHashCheckMs, isLeader, check }));
  }
  return timers;
}
