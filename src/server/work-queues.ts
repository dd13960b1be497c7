/** The scheduler's work queues and their weights. */
import type { TaskQueue } from '../base/tasks/task-queue.js';
import type { Store } from '../mvcc/store.js';
import type { AssembledMember } from './assembly.js';
import type { MemberServices } from './services.js';
import type { WorkQueue } from './time-shares.js';

/**
 * The weight of work that has fallen behind the writes. Sending a change to its watchers, or compacting it, can take
 * several times as long as applying it, so with an equal share that work would never catch up.
 */
const laggingWeight = 8;

export function workQueues(
  { member, hub, store, thread }: Pick<AssembledMember, 'member' | 'hub' | 'store' | 'thread'>,
  { shares, watch }: Pick<MemberServices, 'shares' | 'watch'>,
  longTasks: TaskQueue,
): WorkQueue[] {
  const { rounds } = hub;
  const catchUp = () => {
    const startedMs = thread.enteredMs;
    hub.catchUp();
    if (rounds.servedClient !== undefined) rounds.servedClient.workMs += thread.busyMs() - startedMs;
    if (rounds.isBetweenRounds) watch.caughtUp();
  };
  return [
    { name: 'apply', hasWork: () => member.isApplying, step: () => member.applyMore() },
    {
      name: 'watch',
      hasWork: () => rounds.hasWork,
      step: catchUp,
      weight: () => (rounds.isReplaying ? 1 : laggingWeight),
    },
    {
      name: 'queued',
      hasWork: () => shares.hasWork,
      step: () => shares.step(),
      // Lagging watchers must outweigh applying, which then queues too, but not the start of a light request.
      weight: () => (hub.isLiveBehind ? laggingWeight : 1),
    },
    { name: 'long', hasWork: () => longTasks.isClientTaskDue, step: () => longTasks.stepClientTask() },
    backgroundQueue(longTasks, store),
  ];
}

export const backgroundQueue = (longTasks: TaskQueue, { compactor }: Store): WorkQueue => ({
  name: 'background',
  hasWork: () => longTasks.isOwnTaskDue,
  step: () => longTasks.stepOwnTask(),
  weight: () => (compactor.isBehind ? laggingWeight : 1),
});
