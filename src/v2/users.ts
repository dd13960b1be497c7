/**
 * The users of the v2 API, and what their roles permit. They have nothing to do with those of the v3 API.
 *
 * All texts and rules are etcd's. An unset list is null, not empty: etcd returns the two differently, and treats a
 * switch between them as a change.
 */
import { base64Decode } from '@bufbuild/protobuf/wire';
import { text } from '../base/bytes.js';
import { jsonText } from '../base/text/json.js';
import { privateRoot } from './node.js';
import type { V2Store } from './store.js';

type List = readonly string[] | null;
export type Permissions = { readonly kv: { readonly read: List; readonly write: List } };
export type User = { readonly user: string; readonly password?: string | undefined; readonly roles: List };
export type Role = { readonly role: string; readonly permissions: Permissions };

/** The body of a request that updates a user or a role. */
export type UserChange = User & { readonly grant: List; readonly revoke: List };
export type RoleChange = Role & {
  readonly grant: Permissions | undefined;
  readonly revoke: Permissions | undefined;
};

/** Why a request for a user or a role is rejected: the status and the text of its response. */
export interface UserError {
  readonly status: number;
  readonly reason: string;
}
export const userError = (status: number, reason: string): UserError => ({ status, reason });
export const isUserError = <Other extends object>(result: Other | UserError): result is UserError => 'reason' in result;

export const enabledPath = `${privateRoot}/enabled`;
export const isAuthEnabled = (v2: V2Store): boolean => v2.hasPrivateNodes && v2.valueOf(enabledPath) === 'true';

export const rootName = 'root';
export const guestName = 'guest';
const everything: Permissions = { kv: { read: ['/*'], write: ['/*'] } };
export const rootRole: Role = { role: rootName, permissions: everything };
export const guestRole: Role = { role: guestName, permissions: everything };

export const isEmpty = (permissions: Permissions | undefined): boolean =>
  permissions === undefined || ((permissions.kv.read ?? []).length === 0 && (permissions.kv.write ?? []).length === 0);

/** The user root always has the role root. */
export function withRootRole<Named extends User>(user: Named): Named {
  if (user.user !== rootName || user.roles?.includes(rootName) === true) return user;
  return { ...user, roles: [...(user.roles ?? []), rootName] };
}

export const usersPath = `${privateRoot}/users`;

export function storedUser(v2: V2Store, name: string): User | undefined {
  const json = v2.valueOf(`${usersPath}/${name}`);
  return json === undefined ? undefined : withRootRole(JSON.parse(json) as User);
}

export type Login = { readonly name: string; readonly password: string };

/** Matches only complete base64 groups, because others cannot be decoded. */
const basicAuthPattern = /^basic ((?:[\w+/]{4})*(?:[\w+/]{2}==|[\w+/]{3}=)?)$/i;

/** Parses an `Authorization` header of HTTP's basic authentication. */
export function parseBasicAuth(header: string): Login | undefined {
  const [, encoded] = basicAuthPattern.exec(header) ?? [];
  const [, name, password] = /^([^:]*):(.*)$/s.exec(encoded === undefined ? '' : text(base64Decode(encoded))) ?? [];
  return name === undefined || password === undefined ? undefined : { name, password };
}

/** Applies a change to a user. `password` is the hash of a new password, if there is one. */
export function applyUserChange(old: User, change: UserChange, password = old.password): User | UserError {
  const { user } = old;
  const roles = new Set(old.roles);
  for (const role of change.grant ?? []) {
    if (roles.has(role)) return userError(409, `auth: Granting duplicate role ${role} for user ${user}`);
    roles.add(role);
  }
  for (const role of change.revoke ?? [])
    if (!roles.delete(role)) return userError(409, `auth: Revoking ungranted role ${role} for user ${user}`);
  const changed = { user, password, roles: [...roles].sort() };
  if (jsonText(changed) !== jsonText({ user, password: old.password, roles: old.roles })) return changed;
  return userError(400, 'auth: User not updated. Use grant/revoke/password to update the user.');
}

/** Applies a change to a role. Revoking what was not granted is ignored. */
export function applyRoleChange(old: Role, { grant, revoke }: RoleChange): Role | UserError {
  const lists: Record<'read' | 'write', List> = { ...old.permissions.kv };
  for (const kind of ['read', 'write'] as const) {
    const list = new Set(lists[kind]);
    for (const pattern of grant?.kv[kind] ?? []) {
      if (list.has(pattern)) return userError(409, `auth: Granting duplicate ${kind} permission ${pattern}`);
      list.add(pattern);
    }
    for (const pattern of revoke?.kv[kind] ?? []) list.delete(pattern);
    if (grant !== undefined || revoke !== undefined) lists[kind] = [...list].sort();
  }
  const changed = { role: old.role, permissions: { kv: { read: lists.read, write: lists.write } } };
  if (jsonText(changed) !== jsonText(old)) return changed;
  return userError(400, 'auth: Role not updated. Use grant/revoke to update the role.');
}

export interface KeyAccess {
  /** As in the request, without `/v2/keys`. */
  readonly path: string;
  readonly writes: boolean;
  readonly recursive: boolean;
}

/** True if the role permits the access. A trailing `*` makes a prefix pattern, which recursive requests require. */
export function permits({ role, permissions }: Role, { path, writes, recursive }: KeyAccess): boolean {
  if (role === rootName) return true;
  const patterns = (writes ? permissions.kv.write : permissions.kv.read) ?? [];
  return patterns.some((pattern) =>
    pattern.endsWith('*') ? path.startsWith(pattern.slice(0, -1)) : !recursive && path === pattern,
  );
}
