/**
 * Size limits that keep users and roles small enough for a snapshot. These checks run before a change is proposed, and
 * not when it is applied, because all members must apply an entry identically, whatever their version.
 */

import type { AuthError } from '../auth/guard.js';
import type { AuthStore } from '../auth/store.js';
import { utf8 } from '../base/bytes.js';
import { keyBytesMax } from '../formats/bolt/format.js';
import type { AuthRoleGrantPermissionRequest, AuthUserGrantRoleRequest } from '../gen/etcdserverpb/rpc_pb.js';

/** Limits the total size of a user's or role's grants, because every grant rewrites its entire record. */
export const grantedBytesMax = 16 << 20;

/** Rejects a user or role name that is too long to be a bbolt key. */
export function validateName({ name }: { readonly name: string }): AuthError {
  return utf8(name).length > keyBytesMax ? 'nameTooLong' : undefined;
}

export function validateRoleGrant(
  store: AuthStore,
  { user, role }: AuthUserGrantRoleRequest,
  budgetBytes?: number,
): AuthError {
  let bytes = utf8(role).length;
  for (const granted of store.user(user)?.roles ?? []) bytes += utf8(granted).length;
  return validateSize(bytes, budgetBytes);
}

export function validatePermissionGrant(
  store: AuthStore,
  { name, perm }: AuthRoleGrantPermissionRequest,
  budgetBytes?: number,
): AuthError {
  let bytes = perm === undefined ? 0 : perm.key.length + perm.rangeEnd.length;
  for (const { key, rangeEnd } of store.permissionsOf(name) ?? []) bytes += key.length + rangeEnd.length;
  return validateSize(bytes, budgetBytes);
}

function validateSize(bytes: number, budgetBytes = grantedBytesMax): AuthError {
  if (bytes > grantedBytesMax) return 'tooManyGrants';
  return bytes > budgetBytes ? 'grantsExceedMemory' : undefined;
}
