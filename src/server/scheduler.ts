/**
 * Runs all work of a member that does not run as soon as its request or message arrives. There are two kinds:
 *
 *     periodic tasks    short; `tick` runs those that are due, in the order of the table in `periodic-tasks.ts`
 *     queued work       `work` runs slices of it, and gives each class its share of the thread (`time-shares.ts`)
 *
 * Every task runs inside the boundary, so none runs after a halt. While a snapshot replaces the state, queued work
 * is held, and so is every periodic task that does not ask to go on. A task does not have to check either of these.
 */

import { noMember } from '../base/ids.js';
import { TaskQueue } from '../base/task-queue.js';
import type { ThreadTime } from '../base/thread-time.js';
import type { ErrorBoundary } from '../member/lifecycle/boundary.js';
import type { MemberApi } from '../member/ports/member-api.js';
import type { Mode } from '../member/ports/mode.js';
import type { Restorer } from '../member/snapshot/restoring.js';
import { TimeShares } from './time-shares.js';

export interface PeriodicTask {
  /** The time before its first run and between two runs. By default it runs at each heartbeat, and with 0 or less never. */
  readonly everyMs?: number;
  /** The task is held while no leader is known, or while this member does not lead. */
  readonly needs?: 'leader' | 'leadership';
  /** The task goes on while a snapshot replaces the state. It must then read no key, lease or revision. */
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

/** All of these have one shape, unlike the rows of the table, so a tick reads them quickly. */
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

  /** Returns true if `work` must be called, because work is queued or a long task rests. */
  endTurn(): boolean {
    return this.shares.endTurn() || this.longTasks.busy;
  }

  /** Runs slices, and `endSlice` after each. Returns the milliseconds until one is due again, or `Infinity`. */
  work(endSlice = (): void => {}): number {
    const { boundary, mode } = this.#deps;
    if (boundary.run(() => this.shares.run(endSlice)) === true) return 0;
    return mode.current === 'running' ? this.longTasks.sleepMs() : Number.POSITIVE_INFINITY;
  }
}
