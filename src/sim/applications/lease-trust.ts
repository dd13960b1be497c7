/** Checks the property `leaseTrust`: a client's deadline for a lease must not be later than the leader's. */
import type { LeaseId } from '../../base/ids.js';
import type { Lease } from '../../client/index.js';
import type { Applications } from './applications.js';

/** For rounding errors. */
const toleranceMs = 0.001;

/** Returns a function that checks one lease at the present moment. */
export function leaseTrustChecker(run: Applications): (lease: Lease) => void {
  let newestTerm = 0;
  return ({ id, endMs }) => {
    for (const { machine } of run.deployment.members)
      newestTerm = Math.max(newestTerm, machine.host?.assembled.member.term ?? 0);
    const leader = run.deployment.leader?.machine.host?.assembled;
    // A leader that has been replaced can no longer revoke a lease.
    if (leader?.member.term !== newestTerm) return;
    const slot = leader.leases.slotOf(id as LeaseId);
    const excessMs = slot < 0 ? 0 : endMs - run.nowMs - leader.deadlines.remainingMs(slot);
    run.check('leaseTrust', excessMs <= toleranceMs, `lease ${id} is trusted for ${excessMs} ms more`);
  };
}
