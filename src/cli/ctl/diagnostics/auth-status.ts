/** Finds out whether authentication is enabled, for the rule about older releases of etcd. */
import { EtcdError } from '../../../client/errors.js';
import { releaseWith } from '../../../diagnosis/older-etcd.js';
import { authService } from '../../../gen/api.js';
import { isExpected } from '../failure.js';
import type { Session } from '../session.js';
import type { MemberInfo } from './member-info.js';

/** Returns undefined if that is unknown, or irrelevant because no member runs such a release. */
export async function hasAuthOnOlderEtcd(
  session: Session,
  members: readonly MemberInfo[],
): Promise<boolean | undefined> {
  const hasOlder = members.some(({ status }) => releaseWith('txnPermissions', status?.version) !== undefined);
  // Those releases serve `AuthStatus` through the Raft log, so they need a leader.
  if (!hasOlder || !members.some(({ status }) => status?.leader)) return undefined;
  try {
    return (await session.call(authService.authStatus, {})).enabled;
  } catch (cause) {
    if (!isExpected(cause)) throw cause;
    // They allow only root to call it, so a denial shows that auth is enabled.
    return cause instanceof EtcdError && (cause.is('userEmpty') || cause.is('permissionDenied')) ? true : undefined;
  }
}
