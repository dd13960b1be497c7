/** Parses the input file of `quoratectl reconcile users`. It is fully validated before any change is made. */

import { readFileSync } from 'node:fs';
import { dirname, resolve } from 'node:path';
import { noBytes } from '../../../base/bytes.js';
import { errorText } from '../../../base/error-text.js';
import { readJson } from '../../../base/text/json-file.js';
import { decodeTextFile } from '../../../base/text/text-file.js';
import { spanOf } from '../../../client/kv/keys.js';
import { PermissionType } from '../../../gen/api.js';
import { keyBytesMax } from '../../../wire/bolt/format.js';
import { badArguments } from '../failure.js';
import { type HasOutput, readPasswordFile } from '../passwords.js';
import { type DesiredRole, type DesiredState, type DesiredUser, type Grant, isSameRange } from './user-changes.js';

export function readUsersFile(session: HasOutput, path: string): DesiredState {
  try {
    const text = decodeTextFile(readFileSync(path));
    if (!text.ok) throw new Error(text.why);
    const file = fieldsOf(readJson(text.value), 'the file', ['roles', 'users']);
    const roles = eachOf(listOf(file.roles, 'roles'), 'role', roleOf);
    const users = eachOf(listOf(file.users, 'users'), 'user', (user) => userOf(session, user, dirname(path)));
    for (const list of [roles, users]) checkNames(list.map(({ name }) => name));
    const known = ['root', ...roles.map(({ name }) => name)];
    const unknown = users.flatMap((user) => user.roles).find((role) => !known.includes(role));
    if (unknown !== undefined)
      throw new Error(`a user has the role ${JSON.stringify(unknown)}, which is not defined under "roles"`);
    return { roles, users };
  } catch (cause) {
    throw badArguments(`${path}: ${errorText(cause)}`);
  }
}

/** bcrypt's limit, which servers enforce when a password is set. */
const passwordBytesMax = 72;

export function readNewPassword(session: HasOutput, path: string): string {
  const password = readPasswordFile(session, path);
  if (Buffer.byteLength(password) > passwordBytesMax)
    throw badArguments(`${path}: the password is longer than ${passwordBytesMax} bytes`);
  return password;
}

function checkNames(names: readonly string[]): void {
  if (names.some((name) => Buffer.byteLength(name) > keyBytesMax))
    throw new Error(`a name is longer than ${keyBytesMax} bytes`);
  const duplicate = names.find((name, i) => name === 'root' || names.indexOf(name) < i);
  if (duplicate !== undefined) throw new Error(`${JSON.stringify(duplicate)} is listed twice, or is built in`);
}

function roleOf(value: unknown): DesiredRole {
  const { name, permissions } = fieldsOf(value, 'a role', ['name', 'permissions']);
  const listed = eachOf(listOf(permissions, 'permissions'), 'permission', grantOf);
  // A role has one permission for each range, so `read` and `write` on the same keys add up.
  const grants = listed
    .filter((grant, at) => listed.findIndex((each) => isSameRange(each, grant)) === at)
    .map((grant) =>
      listed.some((each) => isSameRange(each, grant) && each.permType !== grant.permType)
        ? { ...grant, permType: PermissionType.READWRITE }
        : grant,
    );
  return { name: requireText(name, 'the name of a role'), grants };
}

const types = { read: PermissionType.READ, write: PermissionType.WRITE, readwrite: PermissionType.READWRITE } as const;

function grantOf(value: unknown): Grant {
  const { access, key, prefix } = fieldsOf(value, 'a permission', ['access', 'key', 'prefix']);
  if (access !== 'read' && access !== 'write' && access !== 'readwrite')
    throw new Error('access must be "read", "write" or "readwrite"');
  // The permission would cover only keys with a literal star, and replace the one that was meant.
  if (typeof prefix === 'string' && /\*$|(^|[/:])\*+\//.test(prefix))
    throw new Error(`the prefix ${JSON.stringify(prefix)} takes no wildcard: it covers all keys that begin with it`);
  if (typeof key === 'string' && /(^|[/:])\*+$/.test(key))
    throw new Error(`the key ${JSON.stringify(key)} takes no wildcard: use "prefix"`);
  if (typeof prefix === 'string' && prefix !== '') requireText(prefix, 'a prefix');
  const permType = types[access];
  if (prefix === undefined && key !== undefined) return { permType, ...spanOf(requireText(key, 'a key'), noBytes) };
  if (key === undefined && typeof prefix === 'string') return { permType, ...spanOf({ prefix }, noBytes) };
  throw new Error('a permission needs either a key or a prefix');
}

function userOf(session: HasOutput, value: unknown, folder: string): DesiredUser {
  const { name, roles, passwordFile } = fieldsOf(value, 'a user', ['name', 'roles', 'passwordFile']);
  return {
    name: requireText(name, 'the name of a user'),
    roles: listOf(roles, 'the roles of a user').map((role) => requireText(role, 'a role of a user')),
    password:
      passwordFile === undefined
        ? undefined
        : readNewPassword(session, resolve(folder, requireText(passwordFile, 'passwordFile'))),
  };
}

/** Maps the items, and says in an error which one is wrong. */
function eachOf<T>(items: readonly unknown[], noun: string, read: (item: unknown) => T): T[] {
  return items.map((item, at) => {
    try {
      return read(item);
    } catch (cause) {
      throw new Error(`${noun} ${at + 1}: ${errorText(cause)}`);
    }
  });
}

function fieldsOf(value: unknown, what: string, names: readonly string[]): Partial<Record<string, unknown>> {
  if (typeof value !== 'object' || value === null || Array.isArray(value)) throw new Error(`${what} must be an object`);
  const unknown = Object.keys(value).find((name) => !names.includes(name));
  if (unknown !== undefined)
    throw new Error(`${what} has no field ${JSON.stringify(unknown)}: use ${names.join(', ')}`);
  return { ...value };
}

function listOf(value: unknown, what: string): readonly unknown[] {
  if (value === undefined || Array.isArray(value)) return value ?? [];
  throw new Error(`${what} must be a list`);
}

function requireText(value: unknown, what: string): string {
  // Reject lone surrogates, because UTF-8 encoding replaces them and the stored name would never match the file.
  if (typeof value === 'string' && /\p{Surrogate}/u.test(value)) throw new Error(`${what} must be valid Unicode`);
  if (typeof value === 'string' && value !== '') return value;
  throw new Error(`${what} must be a non-empty string`);
}
