/** Manages users, roles and permissions. */

import { type Bytes, equalBytes, noBytes, text } from '../../base/bytes.js';
import { rangeEndOfPrefix } from '../../base/keys/range-ends.js';
import { authService, type Permission as PermissionMessage, PermissionType } from '../../gen/api.js';
import type { Caller, CallOptions } from '../caller.js';
import { type Keys, spanOf } from '../kv/keys.js';

export type Access = 'read' | 'write' | 'readwrite';

/** A role's access to a key or a range. */
export interface Permission {
  readonly access: Access;
  readonly keys: Keys;
}

const types = {
  read: PermissionType.READ,
  write: PermissionType.WRITE,
  readwrite: PermissionType.READWRITE,
} as const;

const accesses: readonly Access[] = ['read', 'write', 'readwrite'];

/** Converts an access name to a permission type. Throws on a typo, which the protocol would treat as `read`. */
function typeOf(access: Access): PermissionType {
  if (accesses.includes(access)) return types[access];
  throw new TypeError(`access must be 'read', 'write' or 'readwrite', not '${access}'`);
}

/** Manages users, roles and permissions. Available as `etcd.auth`. */
export class Auth {
  readonly #caller: Caller;

  constructor(caller: Caller) {
    this.#caller = caller;
  }

  /**
   * Enables authentication: from then on, clients must log in as a user. The user `root` must exist and have the `root`
   * role.
   */
  async enable(options?: CallOptions): Promise<void> {
    await this.#caller.call(authService.authEnable, {}, options);
  }

  async disable(options?: CallOptions): Promise<void> {
    await this.#caller.call(authService.authDisable, {}, options);
  }

  async isEnabled(options?: CallOptions): Promise<boolean> {
    return (await this.#caller.call(authService.authStatus, {}, options)).enabled;
  }

  /** Adds a user. A user without a password can log in only with a certificate. */
  async addUser(name: string, password?: string, options?: CallOptions): Promise<void> {
    const noPassword = password === undefined;
    await this.#caller.call(authService.userAdd, { name, password, options: { noPassword } }, options);
  }

  async deleteUser(name: string, options?: CallOptions): Promise<void> {
    await this.#caller.call(authService.userDelete, { name }, options);
  }

  async changePassword(name: string, password: string, options?: CallOptions): Promise<void> {
    await this.#caller.call(authService.userChangePassword, { name, password }, options);
  }

  async users(options?: CallOptions): Promise<readonly string[]> {
    return (await this.#caller.call(authService.userList, {}, options)).users;
  }

  async rolesOf(user: string, options?: CallOptions): Promise<readonly string[]> {
    return (await this.#caller.call(authService.userGet, { name: user }, options)).roles;
  }

  async grantRole(user: string, role: string, options?: CallOptions): Promise<void> {
    await this.#caller.call(authService.userGrantRole, { user, role }, options);
  }

  async revokeRole(user: string, role: string, options?: CallOptions): Promise<void> {
    await this.#caller.call(authService.userRevokeRole, { name: user, role }, options);
  }

  async addRole(name: string, options?: CallOptions): Promise<void> {
    await this.#caller.call(authService.roleAdd, { name }, options);
  }

  async deleteRole(name: string, options?: CallOptions): Promise<void> {
    await this.#caller.call(authService.roleDelete, { role: name }, options);
  }

  async roles(options?: CallOptions): Promise<readonly string[]> {
    return (await this.#caller.call(authService.roleList, {}, options)).roles;
  }

  async permissionsOf(role: string, options?: CallOptions): Promise<readonly Permission[]> {
    const { perm } = await this.#caller.call(authService.roleGet, { role }, options);
    return perm.map((permission) => ({
      access: accesses[permission.permType] ?? 'read',
      keys: keysOf(permission),
    }));
  }

  /**
   * Grants a role read or write access to a key or range.
   *
   *     await etcd.auth.grantPermission('deployer', 'readwrite', { prefix: 'deploy/' });
   */
  async grantPermission(role: string, access: Access, keys: Keys, options?: CallOptions): Promise<void> {
    const perm = { permType: typeOf(access), ...spanOf(keys, noBytes) };
    await this.#caller.call(authService.roleGrantPermission, { name: role, perm }, options);
  }

  /** Revokes a permission. `keys` must be exactly the key or range that was granted. */
  async revokePermission(role: string, keys: Keys, options?: CallOptions): Promise<void> {
    await this.#caller.call(authService.roleRevokePermission, { role, ...spanOf(keys, noBytes) }, options);
  }
}

const isZero = (bytes: Bytes) => bytes.length === 1 && bytes[0] === 0;

/** Converts a permission's range to the form that callers use. */
function keysOf({ key, rangeEnd }: PermissionMessage): Keys {
  if (rangeEnd.length === 0) return text(key);
  if (isZero(rangeEnd)) return isZero(key) || key.length === 0 ? { prefix: '' } : { from: text(key) };
  return equalBytes(rangeEndOfPrefix(key), rangeEnd) ? { prefix: text(key) } : { from: text(key), to: text(rangeEnd) };
}
