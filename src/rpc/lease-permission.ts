/** Whether a caller may read or write the keys of a lease. There may be a million, so they are checked in slices. */
import { leaseRefusal } from '../apply/permissions.js';
import type { Caller } from '../auth/caller.js';
import type { Refusal } from '../auth/guard.js';
import type { LeaseId } from '../base/ids.js';
import type { TaskQueue } from '../base/task-queue.js';
import { Budget } from '../base/work.js';
import type { LeaseStore } from '../lease/store.js';
import type { Restoring } from '../member/snapshot/restoring.js';
import type { Answers } from './answers.js';

export interface LeasePermissionParts {
  readonly answers: Answers;
  readonly store: LeaseStore;
  readonly taskQueue: TaskQueue;
  readonly restoring: Pick<Restoring, 'phase'>;
}

interface LeaseAccess {
  readonly id: LeaseId;
  readonly access: 'read' | 'write';
}

/**
 * Checks whether the caller may read, or write, all keys that are attached to a lease. `checked` gets the refusal, or
 * undefined. A lease that is unknown here has no keys.
 */
export function checkLease(
  parts: LeasePermissionParts,
  caller: Caller,
  asked: LeaseAccess,
  checked: (refusal: Refusal) => void,
): void {
  const { answers, store: leases, taskQueue, restoring } = parts;
  const { guard } = answers;
  if (guard.isOpen) return checked(undefined);
  if (restoring.phase !== 'none') return checked(checkDuringInstall(parts, caller, asked));
  taskQueue.compute(
    function* (budget) {
      const slot = leases.slotOf(asked.id);
      return slot < 0 ? undefined : yield* leaseRefusal({ guard, caller, leases, budget }, slot, asked.access);
    },
    checked,
    caller.usage,
  );
}

/**
 * Tasks are paused during an installation, which may outlast the lease. So the check gets one slice, on the state from before
 * the snapshot. If that is not possible, the error sends the client to another member.
 */
function checkDuringInstall(
  { answers: { guard }, store: leases, restoring }: LeasePermissionParts,
  caller: Caller,
  { id, access }: LeaseAccess,
): Refusal {
  if (guard.root(caller) === undefined) return undefined;
  if (restoring.phase === 'loading') return 'readInterrupted';
  const slot = leases.slotOf(id);
  if (slot < 0) return undefined;
  const budget = new Budget();
  budget.renew();
  const check = leaseRefusal({ guard, caller, leases, budget }, slot, access);
  const { done, value } = check.next();
  check.return(undefined);
  return done === true ? value : 'readInterrupted';
}
