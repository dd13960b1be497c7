/** Checks whether auth is enabled, for the diagnosis of permission checks in older etcd releases. */
import { EtcdError } from '../../../client/errors.js';
import { requiredUpgradeFor } from '../../../diagnosis/older-etcd.js';
import { authService } from '../../../gen/api.js';
import { isExpected } from '../failure.js';
import type { Session } from '../session.js';
import type { MemberInfo } from './member-info.js';

/** Returns whether auth is enabled, or undefined if it is unknown or no member runs an affected release. */
export async function hasAuthOnOlderEtcd(
  session: Session,
  members: readonly MemberInfo[],
): Promise<boolean | undefined> {
  const hasOlder = members.some(({ status }) => requiredUpgradeFor('txnPermissions', status?.version) !== undefined);
  // Those releases serve `AuthStatus` through the Raft log, so they need a leader.
  if (!hasOlder || !members.some(({ status }) => status?.leader)) return undefined;
  try {
    return (await session.call(authService.authStatus, {})).enabled;
  } catch (cause) {
    if (!isExpected(cause)) throw cause;
    // Those releases restrict `AuthStatus` to root, so a denial shows that auth is enabled.
    return cause instanceof EtcdError && (cause.is('userEmpty') || cause.is('permissionDenied')) ? true : undefined;
  }
}
