/** Names that released versions exported. Programs that use them keep working. */
import { type BarrierEntry, BarrierFullError } from './double-barrier.js';
import type { LeaderCallback } from './presence/leading.js';
import type { ScheduledRun, ScheduleSpec } from './schedules/schedule.js';
import { TaskFailedError } from './tasks/task.js';
import type { AssignedTask, TaskHandler } from './tasks/worker.js';

/** @deprecated Use `BarrierFullError`. */
export const BarrierFull = BarrierFullError;
/** @deprecated Use `BarrierFullError`. */
export type BarrierFull = BarrierFullError;

/** @deprecated Use `TaskFailedError`. */
export const TaskFailed = TaskFailedError;
/** @deprecated Use `TaskFailedError`. */
export type TaskFailed = TaskFailedError;

/** @deprecated Use `BarrierEntry`. */
export type Entered = BarrierEntry;

/** @deprecated Use `AssignedTask`. */
export type Assigned<Input, Progress> = AssignedTask<Input, Progress>;

/** @deprecated Use `TaskHandler`. */
export type Work<Input, Result, Progress> = TaskHandler<Input, Result, Progress>;

/** @deprecated Use `LeaderCallback`. */
export type Lead = LeaderCallback;

/** @deprecated Use `ScheduleSpec`. */
export type When = ScheduleSpec;

/** @deprecated Use `ScheduledRun`. */
export type Run = ScheduledRun;
