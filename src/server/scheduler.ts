/**
 * Runs a member's deferred and background work. There are two kinds:
 *
 *     periodic tasks    short; `tick` runs those that are due, in the order of the table in `periodic-tasks.ts`
 *     queued work       `work` runs slices of it, and gives each class its share of the thread (`time-shares.ts`)
 *
 * Every task runs inside `ErrorBoundary`, so none runs after a halt. During a snapshot install, queued work is paused,
 * and so are periodic tasks without `duringInstall`. Tasks need not check either condition themselves.
 */

import { noMember } from '../base/ids.js';
import { TaskQueue } from '../base/tasks/task-queue.js';
import type { ThreadTime } from '../base/tasks/thread-time.js';
import type { ErrorBoundary } from '../member/ports/error-boundary.js';
import type { MemberApi } from '../member/ports/member-api.js';
import type { Mode } from '../member/ports/mode.js';
import type { Restorer } from '../member/snapshot/restorer.js';
import { TimeShares } from './time-shares.js';

export interface PeriodicTask {
  /** The initial delay and the interval. By default the task runs at each heartbeat. 0 or less disables it. */
  readonly everyMs?: number;
  /** The task runs only while a leader is known (`leader`), or while this member is the leader (`leadership`). */
  readonly needs?: 'leader' | 'leadership';
  /** The task also runs during a snapshot install. It must not read keys, leases or revisions then. */
  readonly duringInstall?: true;
  readonly run: (nowMs: number) => void;
}

export interface SchedulerDeps {
  readonly member: Pick<MemberApi, 'leader' | 'isLeader' | 'nowMs'>;
  readonly boundary: Pick<ErrorBoundary, 'run'>;
  readonly mode: Pick<Mode, 'current'>;
  readonly restorer: Pick<Restorer, 'addListener'>;
  readonly thread: ThreadTime;
}

/** A `PeriodicTask` with every field present, so that `tick` sees a single object shape and stays fast. */
interface ScheduledTask {
  readonly run: (nowMs: number) => void;
  readonly everyMs: number;
  readonly needs: PeriodicTask['needs'];
  readonly duringInstall: boolean;
  dueMs: number;
}

export class Scheduler {
  readonly longTasks: TaskQueue;
  readonly shares: TimeShares;
  readonly #deps: SchedulerDeps;
  readonly #periodic: ScheduledTask[] = [];

  constructor(deps: SchedulerDeps) {
    this.#deps = deps;
    this.longTasks = new TaskQueue(() => deps.member.nowMs());
    this.shares = new TimeShares(deps.thread, () => deps.mode.current !== 'running');
    deps.restorer.addListener({
      restoreStarted: () => this.longTasks.pause(),
      restoreEnded: () => this.longTasks.resume(),
    });
  }

  add({ run, everyMs, needs, duringInstall }: PeriodicTask): void {
    if (everyMs !== undefined && !(everyMs > 0)) return;
    const dueMs = this.#deps.member.nowMs() + (everyMs ?? 0);
    this.#periodic.push({ run, everyMs: everyMs ?? 0, needs, duringInstall: duringInstall === true, dueMs });
  }

  /** Called once per heartbeat interval. */
  tick(): void {
    const { member, boundary } = this.#deps;
    const nowMs = member.nowMs();
    for (const task of this.#periodic) {
      if (nowMs < task.dueMs) continue;
      task.dueMs = nowMs + task.everyMs;
      if (this.#mayRun(task)) boundary.run(() => task.run(nowMs));
    }
  }

  #mayRun({ needs, duringInstall }: ScheduledTask): boolean {
    const { member, mode } = this.#deps;
    if (mode.current === 'restoring' && !duringInstall) return false;
    return needs === undefined || (needs === 'leader' ? member.leader !== noMember : member.isLeader);
  }

  /** Runs no more periodic tasks. */
  stop(): void {
    this.#periodic.length = 0;
  }

  /** Returns true if `work` must be called, because work is queued or a long task is sleeping. */
  endTurn(): boolean {
    return this.shares.endTurn() || this.longTasks.hasActiveTasks;
  }

  /** Runs slices, calling `endSlice` after each. Returns the milliseconds until the next one is due, or `Infinity`. */
  work(endSlice = (): void => {}): number {
    const { boundary, mode } = this.#deps;
    if (boundary.run(() => this.shares.run(endSlice)) === true) return 0;
    return mode.current === 'running' ? this.longTasks.sleepMs() : Number.POSITIVE_INFINITY;
  }
}
