/** Runs work that a caller waits for. Short work completes at once, longer work runs in one slice per turn. */

import type { TaskQueue } from './task-queue.js';
import type { Usage } from './usage.js';
import { Budget, type Work } from './work.js';

export function inSlices<T>(
  taskQueue: TaskQueue,
  begin: (budget: Budget) => Work<T>,
  done: (result: T) => void,
  usage?: Usage,
): void {
  const budget = new Budget();
  const work = begin(budget);
  const step = (): number => {
    budget.renew();
    const { done: isDone, value } = work.next();
    if (isDone !== true) return 0;
    done(value);
    return Number.POSITIVE_INFINITY;
  };
  if (step() === 0) taskQueue.wake({ step, usage });
}
