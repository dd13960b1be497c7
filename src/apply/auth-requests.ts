/**
 * Applies requests that change users, roles or permissions, and logins. The log lines are etcd's, because operators
 * search for them.
 */
import type { Refusal } from '../auth/guard.js';
import { decodeLoggedHash, isDisputedHash } from '../auth/logged-hash.js';
import { type Bytes, noBytes, text } from '../base/bytes.js';
import { Unservable } from '../base/unservable.js';
import { Permission_Type as PermissionType } from '../gen/authpb/auth_pb.js';
import type { InternalAuthenticateRequest } from '../gen/etcdserverpb/raft_internal_pb.js';
import type {
  AuthDisableRequest,
  AuthEnableRequest,
  AuthRoleAddRequest,
  AuthRoleDeleteRequest,
  AuthRoleGrantPermissionRequest,
  AuthRoleRevokePermissionRequest,
  AuthUserAddRequest,
  AuthUserChangePasswordRequest,
  AuthUserDeleteRequest,
  AuthUserGrantRoleRequest,
  AuthUserRevokeRoleRequest,
} from '../gen/etcdserverpb/rpc_pb.js';
import type { MachineParts } from './machine-parts.js';
import { type Outcome, refused } from './outcome.js';

type PasswordRequest = AuthUserAddRequest | AuthUserChangePasswordRequest;

export function enableAuth(_: AuthEnableRequest, parts: MachineParts): Outcome {
  return settled(parts, parts.auth.enable(), 'enabled authentication');
}

export function disableAuth(_: AuthDisableRequest, parts: MachineParts): Outcome {
  parts.auth.disable();
  return settled(parts, undefined, 'disabled authentication');
}

/** The member that got the login has checked the password. The entry does not contain it. */
export function authenticate(
  { name, simpleToken }: InternalAuthenticateRequest,
  { auth, tokens, store }: MachineParts,
  _wanted: boolean,
  index: number,
): Outcome {
  const { revision } = store;
  if (!auth.isEnabled) return refused('authNotEnabled', revision);
  const user = auth.user(name);
  if (user === undefined || user.options?.noPassword === true) return refused('authFailed', revision);
  const issued = tokens.issue({ username: name, authRevision: auth.revision, secret: simpleToken, index });
  return issued.ok ? { kind: 'login', revision, token: issued.token } : refused(issued.error, revision);
}

export function addUser(request: AuthUserAddRequest, parts: MachineParts): Outcome {
  const { name, options } = request;
  const fields = { 'user-name': name };
  // As in etcd, a name is refused before the password is read.
  if (options?.noPassword === true || name === '' || parts.auth.user(name) !== undefined)
    return settled(parts, parts.auth.addUser(name, undefined), 'added a user', fields);
  const password = hashOf(request, parts);
  const refusal = password === undefined ? 'noPasswordUser' : parts.auth.addUser(name, password);
  return settled(parts, refusal, 'added a user', fields);
}

export function deleteUser({ name }: AuthUserDeleteRequest, parts: MachineParts): Outcome {
  return settled(parts, parts.auth.deleteUser(name), 'deleted a user', { 'user-name': name });
}

export function changePassword(request: AuthUserChangePasswordRequest, parts: MachineParts): Outcome {
  const { name } = request;
  const user = parts.auth.user(name);
  const isNeeded = user !== undefined && user.options?.noPassword !== true;
  const password = isNeeded ? hashOf(request, parts) : noBytes;
  const refusal = password === undefined ? 'noPasswordUser' : parts.auth.changePassword(name, password);
  return settled(parts, refusal, 'changed a password of a user', { 'user-name': name });
}

export function grantRole({ user, role }: AuthUserGrantRoleRequest, parts: MachineParts): Outcome {
  const fields = { 'user-name': user, 'added-role-name': role };
  return settled(parts, parts.auth.grantRole(user, role), 'granted a role to a user', fields);
}

export function revokeRole({ name, role }: AuthUserRevokeRoleRequest, parts: MachineParts): Outcome {
  const fields = { 'user-name': name, 'revoked-role-name': role };
  return settled(parts, parts.auth.revokeRole(name, role), 'revoked a role from a user', fields);
}

export function addRole({ name }: AuthRoleAddRequest, parts: MachineParts): Outcome {
  return settled(parts, parts.auth.addRole(name), 'created a role', { 'role-name': name });
}

export function deleteRole({ role }: AuthRoleDeleteRequest, parts: MachineParts): Outcome {
  return settled(parts, parts.auth.deleteRole(role), 'deleted a role', { 'role-name': role });
}

export function grantPermission({ name, perm }: AuthRoleGrantPermissionRequest, parts: MachineParts): Outcome {
  const refusal = parts.auth.grantPermission(name, perm);
  return settled(parts, refusal, 'granted/updated a permission to a user', {
    'user-name': name,
    'permission-name': PermissionType[perm?.permType ?? 0],
    ...rangeFields(perm?.key, perm?.rangeEnd),
  });
}

export function revokePermission(request: AuthRoleRevokePermissionRequest, parts: MachineParts): Outcome {
  const { role, key, rangeEnd } = request;
  const refusal = parts.auth.revokePermission(role, key, rangeEnd);
  const fields = { 'role-name': role, ...rangeFields(key, rangeEnd) };
  return settled(parts, refusal, 'revoked a permission on range', fields);
}

const rangeFields = (key = noBytes, rangeEnd = noBytes) => ({ key: text(key), 'range-end': text(rangeEnd) });

function settled(
  { store, log }: MachineParts,
  refusal: Refusal,
  done: string,
  fields: Readonly<Record<string, string | undefined>> = {},
): Outcome {
  if (refusal !== undefined) return refused(refusal, store.revision);
  log.info(done, fields);
  return { kind: 'done', revision: store.revision };
}

/**
 * The password as a bcrypt hash, or undefined if it is not encoded correctly. Only etcd before 3.5 wrote passwords to
 * the log in plain text.
 */
function hashOf(request: PasswordRequest, { log }: MachineParts): Bytes | undefined {
  const { name, password, hashedPassword } = request;
  if (password !== '' && hashedPassword === '')
    throw new Unservable(
      'the log contains a password in plain text, written by an etcd older than 3.5',
      'upgrade that member first, then replace this one; see docs/how-to/recovery.md',
    );
  if (isDisputedHash(hashedPassword)) {
    log.warn('etcd reads the password hash in this entry differently, so its members now differ from this one', {
      'user-name': name,
      'what-to-do': 'if the cluster had etcd members at this entry, see docs/reference/known-limits.md',
    });
  }
  return decodeLoggedHash(hashedPassword);
}
