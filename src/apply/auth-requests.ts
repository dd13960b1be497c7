/**
 * Applies requests that change users, roles or permissions, and logins. The log lines are etcd's, because operators
 * search for them.
 */
import type { AuthError } from '../auth/guard.js';
import { decodeEntryHash, isAmbiguousHash } from '../auth/logged-hash.js';
import { type Bytes, noBytes, text } from '../base/bytes.js';
import { Unservable } from '../base/storage/unservable.js';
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
import type { ApplyDeps } from './apply-deps.js';
import { type Outcome, rejected } from './outcome.js';

type PasswordRequest = AuthUserAddRequest | AuthUserChangePasswordRequest;

export function enableAuth(_: AuthEnableRequest, deps: ApplyDeps): Outcome {
  return toOutcome(deps, deps.auth.enable(), 'enabled authentication');
}

export function disableAuth(_: AuthDisableRequest, deps: ApplyDeps): Outcome {
  deps.auth.disable();
  return toOutcome(deps, undefined, 'disabled authentication');
}

/** Issues a token. The member that proposed the login has checked the password, which is not in the entry. */
export function authenticate(
  { name, simpleToken }: InternalAuthenticateRequest,
  { auth, tokens, store }: ApplyDeps,
  _hasWaiter: boolean,
  index: number,
): Outcome {
  const { revision } = store;
  if (!auth.isEnabled) return rejected('authNotEnabled', revision);
  const user = auth.user(name);
  if (user === undefined || user.options?.noPassword === true) return rejected('authFailed', revision);
  const issued = tokens.issue({ username: name, authRevision: auth.revision, secret: simpleToken, index });
  return issued.ok ? { kind: 'login', revision, token: issued.token } : rejected(issued.error, revision);
}

export function addUser(request: AuthUserAddRequest, deps: ApplyDeps): Outcome {
  const { name, options } = request;
  const fields = { 'user-name': name };
  // As in etcd, an empty or duplicate name fails before the password is decoded.
  if (options?.noPassword === true || name === '' || deps.auth.user(name) !== undefined)
    return toOutcome(deps, deps.auth.addUser(name, undefined), 'added a user', fields);
  const password = hashOf(request, deps);
  const error = password === undefined ? 'noPasswordUser' : deps.auth.addUser(name, password);
  return toOutcome(deps, error, 'added a user', fields);
}

export function deleteUser({ name }: AuthUserDeleteRequest, deps: ApplyDeps): Outcome {
  return toOutcome(deps, deps.auth.deleteUser(name), 'deleted a user', { 'user-name': name });
}

export function changePassword(request: AuthUserChangePasswordRequest, deps: ApplyDeps): Outcome {
  const { name } = request;
  const user = deps.auth.user(name);
  const needsHash = user !== undefined && user.options?.noPassword !== true;
  const password = needsHash ? hashOf(request, deps) : noBytes;
  const error = password === undefined ? 'noPasswordUser' : deps.auth.changePassword(name, password);
  return toOutcome(deps, error, 'changed a password of a user', { 'user-name': name });
}

export function grantRole({ user, role }: AuthUserGrantRoleRequest, deps: ApplyDeps): Outcome {
  const fields = { 'user-name': user, 'added-role-name': role };
  return toOutcome(deps, deps.auth.grantRole(user, role), 'granted a role to a user', fields);
}

export function revokeRole({ name, role }: AuthUserRevokeRoleRequest, deps: ApplyDeps): Outcome {
  const fields = { 'user-name': name, 'revoked-role-name': role };
  return toOutcome(deps, deps.auth.revokeRole(name, role), 'revoked a role from a user', fields);
}

export function addRole({ name }: AuthRoleAddRequest, deps: ApplyDeps): Outcome {
  return toOutcome(deps, deps.auth.addRole(name), 'created a role', { 'role-name': name });
}

export function deleteRole({ role }: AuthRoleDeleteRequest, deps: ApplyDeps): Outcome {
  return toOutcome(deps, deps.auth.deleteRole(role), 'deleted a role', { 'role-name': role });
}

export function grantPermission({ name, perm }: AuthRoleGrantPermissionRequest, deps: ApplyDeps): Outcome {
  const error = deps.auth.grantPermission(name, perm);
  return toOutcome(deps, error, 'granted/updated a permission to a user', {
    'user-name': name,
    'permission-name': PermissionType[perm?.permType ?? 0],
    ...rangeFields(perm?.key, perm?.rangeEnd),
  });
}

export function revokePermission(request: AuthRoleRevokePermissionRequest, deps: ApplyDeps): Outcome {
  const { role, key, rangeEnd } = request;
  const error = deps.auth.revokePermission(role, key, rangeEnd);
  const fields = { 'role-name': role, ...rangeFields(key, rangeEnd) };
  return toOutcome(deps, error, 'revoked a permission on range', fields);
}

const rangeFields = (key = noBytes, rangeEnd = noBytes) => ({ key: text(key), 'range-end': text(rangeEnd) });

function toOutcome(
  { store, log }: ApplyDeps,
  error: AuthError,
  message: string,
  fields: Readonly<Record<string, string | undefined>> = {},
): Outcome {
  if (error !== undefined) return rejected(error, store.revision);
  log.info(message, fields);
  return { kind: 'done', revision: store.revision };
}

/**
 * The password as a bcrypt hash, or undefined if it is not encoded correctly. Only etcd before 3.5 wrote passwords to
 * the log in plain text.
 */
function hashOf(request: PasswordRequest, { log }: ApplyDeps): Bytes | undefined {
  const { name, password, hashedPassword } = request;
  if (password !== '' && hashedPassword === '')
    throw new Unservable(
      'the log contains a password in plain text, written by an etcd older than 3.5',
      'upgrade that member first, then replace this one; see docs/how-to/recovery.md',
    );
  if (isAmbiguousHash(hashedPassword)) {
    log.warn('etcd reads the password hash in this entry differently, so its members now differ from this one', {
      'user-name': name,
      'what-to-do': 'if the cluster had etcd members at this entry, see docs/reference/known-limits.md',
    });
  }
  return decodeEntryHash(hashedPassword);
}
