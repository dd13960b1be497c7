/**
 * The users and roles that a member must have after each entry, by etcd's rules. Every state is kept, because a read or
 * a login may be checked against any state between its request and its response.
 *
 * While authentication is on, the simulated roles have permissions for single keys only.
 */
import { text } from '../../base/bytes.js';
import { type Permission, Permission_Type as PermissionType } from '../../gen/authpb/auth_pb.js';
import type { InternalRaftRequest } from '../../gen/etcdserverpb/raft_internal_pb.js';
import type { ErrorName } from '../../wire/errors.js';

interface User {
  /** Undefined if the user cannot log in. */
  readonly hash: string | undefined;
  readonly roles: readonly string[];
}

/** The user who sent a request, and the auth revision at which the member authenticated that user. */
export interface Caller {
  readonly username: string;
  readonly authRevision: bigint;
}

/** The keys that roles get permissions for while authentication is on. */
export const protectedKeys = ['a', 'b'];

const root = 'root';
export const rangeOf = ({ key, rangeEnd }: Pick<Permission, 'key' | 'rangeEnd'>): string =>
  `${text(key)} ${text(rangeEnd)}`;

export class AuthState {
  isEnabled = false;
  revision = 1;
  users = new Map<string, User>();
  /** For each role, the type of its permission by range. */
  roles = new Map<string, ReadonlyMap<string, PermissionType>>();

  /** `index` is the log index of the entry that produced this state. */
  constructor(readonly index: number) {}

  checkRoot(username: string): ErrorName | undefined {
    if (!this.isEnabled) return undefined;
    if (username === '') return 'userEmpty';
    const user = this.users.get(username);
    if (user === undefined) return 'userNotFound';
    return user.roles.includes(root) ? undefined : 'permissionDenied';
  }

  checkKey({ username, authRevision }: Caller, access: 'read' | 'write', key: string): ErrorName | undefined {
    if (!this.isEnabled) return undefined;
    if (authRevision === 0n) return 'userEmpty';
    if (authRevision < this.revision) return 'authOldRevision';
    return this.permits(username, access, key) ? undefined : 'permissionDenied';
  }

  permits(username: string, access: 'read' | 'write', key: string): boolean {
    const sufficient = [PermissionType.READWRITE, access === 'read' ? PermissionType.READ : PermissionType.WRITE];
    const grants = (role: string) => sufficient.some((type) => this.roles.get(role)?.get(`${key} `) === type);
    return this.users.get(username)?.roles.some((role) => role === root || grants(role)) === true;
  }

  hasPassword(username: string, password: string): boolean {
    return this.users.get(username)?.hash === btoa(`plain:${password}`);
  }

  /** Applies `request` in place. Call it on a fresh copy, and discard the copy if it returns an error. */
  change(request: InternalRaftRequest): ErrorName | undefined {
    const { authEnable, authDisable, authUserAdd, authUserDelete, authUserChangePassword } = request;
    const { authUserGrantRole, authUserRevokeRole } = request;
    this.revision++;
    if (authEnable !== undefined) return this.#enable();
    if (authDisable !== undefined) {
      if (!this.isEnabled) this.revision--;
      this.isEnabled = false;
      return undefined;
    }
    if (authUserAdd !== undefined) {
      const { name, hashedPassword, options } = authUserAdd;
      if (this.users.has(name)) return 'userExists';
      return void this.users.set(name, { hash: options?.noPassword ? undefined : hashedPassword, roles: [] });
    }
    if (authUserDelete !== undefined) {
      if (this.isEnabled && authUserDelete.name === root) return 'invalidAuthManagement';
      return this.users.delete(authUserDelete.name) ? undefined : 'userNotFound';
    }
    if (authUserChangePassword !== undefined) {
      const { name, hashedPassword } = authUserChangePassword;
      const user = this.users.get(name);
      if (user === undefined) return 'userNotFound';
      return void this.users.set(name, { ...user, hash: user.hash && hashedPassword });
    }
    if (authUserGrantRole !== undefined) return this.#grantRole(authUserGrantRole.user, authUserGrantRole.role);
    if (authUserRevokeRole !== undefined) return this.#revokeRole(authUserRevokeRole.name, authUserRevokeRole.role);
    return this.#changeRole(request);
  }

  #enable(): ErrorName | undefined {
    const user = this.users.get(root);
    if (user === undefined) return 'rootUserMissing';
    if (!user.roles.includes(root)) return 'rootRoleMissing';
    this.revision--;
    this.isEnabled = true;
    return undefined;
  }

  #grantRole(name: string, role: string): ErrorName | undefined {
    const user = this.users.get(name);
    if (user === undefined) return 'userNotFound';
    if (role !== root && !this.roles.has(role)) return 'roleNotFound';
    if (user.roles.includes(role)) this.revision--;
    else this.users.set(name, { ...user, roles: [...user.roles, role] });
    return undefined;
  }

  #revokeRole(name: string, role: string): ErrorName | undefined {
    if (this.isEnabled && name === root && role === root) return 'invalidAuthManagement';
    const user = this.users.get(name);
    if (user === undefined) return 'userNotFound';
    if (!user.roles.includes(role)) return 'roleNotGranted';
    return void this.users.set(name, withoutRole(user, role));
  }

  #changeRole(request: InternalRaftRequest): ErrorName | undefined {
    const { authRoleAdd, authRoleDelete, authRoleGrantPermission: grant, authRoleRevokePermission: revoke } = request;
    if (authRoleAdd !== undefined)
      return this.roles.has(authRoleAdd.name) ? 'roleExists' : void this.roles.set(authRoleAdd.name, new Map());
    if (authRoleDelete !== undefined) {
      const { role } = authRoleDelete;
      if (this.isEnabled && role === root) return 'invalidAuthManagement';
      for (const [name, user] of this.users) this.users.set(name, withoutRole(user, role));
      return this.roles.delete(role) ? undefined : 'roleNotFound';
    }
    const perm = grant?.perm;
    if (perm !== undefined && !isGrantable(text(perm.key), text(perm.rangeEnd))) return 'invalidAuthManagement';
    const role = grant?.name ?? revoke?.role ?? '';
    if (!this.roles.has(role)) return 'roleNotFound';
    const permissions = new Map(this.roles.get(role));
    this.roles.set(role, permissions);
    if (perm !== undefined) return void permissions.set(rangeOf(perm), perm.permType);
    return revoke !== undefined && permissions.delete(rangeOf(revoke)) ? undefined : 'permissionNotGranted';
  }
}

export class AuthModel {
  now = new AuthState(0);
  readonly #states = [this.now];

  get wasEnabled(): boolean {
    return this.#states.some(({ isEnabled }) => isEnabled);
  }

  at(index: number): AuthState {
    return this.#states.findLast((state) => state.index <= index) ?? this.now;
  }

  /** Returns the last state before `index` in which the user had a different password than at `index`. */
  lastWithOtherPassword(name: string, index: number): AuthState | undefined {
    const hash = this.at(index).users.get(name)?.hash;
    return this.#states.findLast((state) => state.index <= index && (state.users.get(name)?.hash ?? hash) !== hash);
  }

  /** The state after the entry at `index`, and all later ones. */
  since(index: number): AuthState[] {
    return this.#states.slice(this.#states.findLastIndex((state) => state.index <= index));
  }

  /** Applies a request for which `authChangeOf` is defined. */
  apply(index: number, request: InternalRaftRequest): ErrorName | undefined {
    const { isEnabled, revision, users, roles } = this.now;
    const next = Object.assign(new AuthState(index), {
      isEnabled,
      revision,
      users: new Map(users),
      roles: new Map(roles),
    });
    const error = this.now.checkRoot(request.header?.username ?? '') ?? next.change(request);
    if (error !== undefined) return error;
    this.now = next;
    this.#states.push(next);
    return undefined;
  }
}

/** The part of a request that changes users or roles, or turns authentication on or off. */
export function authChangeOf(request: InternalRaftRequest) {
  return (
    request.authEnable ??
    request.authDisable ??
    request.authUserAdd ??
    request.authUserDelete ??
    request.authUserChangePassword ??
    request.authUserGrantRole ??
    request.authUserRevokeRole ??
    request.authRoleAdd ??
    request.authRoleDelete ??
    request.authRoleGrantPermission ??
    request.authRoleRevokePermission
  );
}

const withoutRole = (user: User, role: string): User => ({
  ...user,
  roles: user.roles.filter((each) => each !== role),
});
const isGrantable = (key: string, end: string): boolean => key !== '' && (end === '' || key < end);
