/** Whether a caller may read or write the keys of a lease. There may be a million, so they are checked in slices. */
import { leaseRefusal } from '../apply/permissions.js';
import type { Caller } from '../auth/caller.js';
import type { Refusal } from '../auth/guard.js';
import type { LeaseId } from '../base/ids.js';
import type { TaskQueue } from '../base/task-queue.js';
import type { LeaseStore } from '../lease/store.js';
import type { Answers } from './answers.js';

export interface LeasePermissionParts {
  readonly answers: Answers;
  readonly store: LeaseStore;
  readonly taskQueue: TaskQueue;
}

/**
 * Checks whether the caller may read, or write, all keys that are attached to a lease. `checked` gets the refusal, or
 * undefined. A lease that is unknown here has no keys.
 */
export function checkLease(
  { answers, store: leases, taskQueue }: LeasePermissionParts,
  caller: Caller,
  asked: { readonly id: LeaseId; readonly access: 'read' | 'write' },
  checked: (refusal: Refusal) => void,
): void {
  const { guard } = answers;
  if (guard.isOpen) return checked(undefined);
  taskQueue.compute(
    function* (budget) {
      const slot = leases.slotOf(asked.id);
      return slot < 0 ? undefined : yield* leaseRefusal({ guard, caller, leases, budget }, slot, asked.access);
    },
    checked,
    caller.usage,
  );
}
