/** Whether a caller may read or write the keys of a lease. There may be a million, so they are checked in slices. */
import { authorizeLease } from '../apply/permissions.js';
import type { Caller } from '../auth/caller.js';
import type { AuthError } from '../auth/guard.js';
import type { LeaseId } from '../base/ids.js';
import type { TaskQueue } from '../base/tasks/task-queue.js';
import { Budget } from '../base/tasks/work.js';
import type { LeaseStore } from '../lease/store.js';
import type { Restorer } from '../member/snapshot/restorer.js';
import type { Responder } from './responder.js';

export interface LeasePermissionDeps {
  readonly responder: Responder;
  readonly store: LeaseStore;
  readonly taskQueue: TaskQueue;
  readonly restorer: Pick<Restorer, 'phase'>;
}

interface LeaseAccess {
  readonly id: LeaseId;
  readonly access: 'read' | 'write';
}

/**
 * Checks whether the caller may read, or write, all keys that are attached to a lease. `done` gets the error, or
 * undefined. A lease that is unknown here has no keys.
 */
export function checkLeasePermission(
  deps: LeasePermissionDeps,
  caller: Caller,
  request: LeaseAccess,
  done: (error: AuthError) => void,
): void {
  const { responder, store: leases, taskQueue, restorer } = deps;
  const { guard } = responder;
  if (guard.allowsAll) return done(undefined);
  if (restorer.phase !== 'none') return done(checkDuringInstall(deps, caller, request));
  taskQueue.compute(
    function* (budget) {
      const slot = leases.slotOf(request.id);
      return slot < 0 ? undefined : yield* authorizeLease({ guard, caller, leases, budget }, slot, request.access);
    },
    done,
    caller.usage,
  );
}

/**
 * Checks within one slice, against the pre-snapshot state, because tasks are paused during a snapshot install, which
 * may outlast the lease. If it cannot finish, the error makes the client retry on another member.
 */
function checkDuringInstall(
  { responder: { guard }, store: leases, restorer }: LeasePermissionDeps,
  caller: Caller,
  { id, access }: LeaseAccess,
): AuthError {
  if (guard.checkRoot(caller) === undefined) return undefined;
  if (restorer.phase === 'loading') return 'readInterrupted';
  const slot = leases.slotOf(id);
  if (slot < 0) return undefined;
  const budget = new Budget();
  budget.renew();
  const check = authorizeLease({ guard, caller, leases, budget }, slot, access);
  const { done, value } = check.next();
  check.return(undefined);
  return done === true ? value : 'readInterrupted';
}
