/** Parses the input file of `quoratectl reconcile users`. It is fully validated before any change is made. */

import { readFileSync } from 'node:fs';
import { dirname, resolve } from 'node:path';
import { noBytes } from '../../base/bytes.js';
import { errorText } from '../../base/error-text.js';
import { type JsonPath, lineOfPath, readJson } from '../../base/text/json-file.js';
import { decodeTextFile } from '../../base/text/text-file.js';
import { spanOf } from '../../client/kv/keys.js';
import { keyBytesMax } from '../../formats/bolt/format.js';
import { PermissionType } from '../../gen/api.js';
import { badArguments } from '../ctl/failure.js';
import { type HasOutput, readPasswordFile } from '../ctl/passwords.js';
import { type DesiredRole, type DesiredState, type DesiredUser, type Grant, isSameRange } from './user-changes.js';

export function readUsersFile(session: HasOutput, path: string): DesiredState {
  try {
    const text = decodeTextFile(readFileSync(path));
    if (!text.ok) throw new Error(text.why);
    const file = readJson(text.value);
    try {
      return stateOf(session, file, dirname(path));
    } catch (cause) {
      throw new Error(`line ${lineOfPath(text.value, pathOf(cause))}: ${errorText(cause)}`);
    }
  } catch (cause) {
    throw badArguments(`${path}: ${errorText(cause)}`);
  }
}

function stateOf(session: HasOutput, value: unknown, folder: string): DesiredState {
  const file = fieldsOf(value, 'the file', ['roles', 'users']);
  const roles = eachOf(file, 'roles', 'role', roleOf);
  const known = ['root', ...roles.map(({ name }) => name)];
  const users = eachOf(file, 'users', 'user', (user) => userOf(session, user, folder, known));
  checkNames('roles', roles);
  checkNames('users', users);
  return { roles, users };
}

/** An error about the value at `path`. */
class InvalidValue extends Error {
  constructor(
    readonly path: JsonPath,
    message: string,
  ) {
    super(message);
  }
}

const pathOf = (cause: unknown): JsonPath => (cause instanceof InvalidValue ? cause.path : []);

/** Runs `read`, which reads the value at `path` below the current one, and records that place in its error. */
function at<T>(path: JsonPath, read: () => T, label = ''): T {
  try {
    return read();
  } catch (cause) {
    throw new InvalidValue([...path, ...pathOf(cause)], label + errorText(cause));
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

function checkNames(field: string, items: readonly { readonly name: string }[]): void {
  for (const [i, { name }] of items.entries()) {
    const path = [field, i, 'name'];
    if (Buffer.byteLength(name) > keyBytesMax)
      throw new InvalidValue(path, `a name is longer than ${keyBytesMax} bytes`);
    if (name === 'root' || items.findIndex((each) => each.name === name) < i)
      throw new InvalidValue(path, `${JSON.stringify(name)} is listed twice, or is built in`);
  }
}

function roleOf(value: unknown): DesiredRole {
  const role = fieldsOf(value, 'a role', ['name', 'permissions']);
  const listed = eachOf(role, 'permissions', 'permission', grantOf);
  // A role has one permission for each range, so `read` and `write` on the same keys add up.
  const grants = listed
    .filter((grant, i) => listed.findIndex((each) => isSameRange(each, grant)) === i)
    .map((grant) =>
      listed.some((each) => isSameRange(each, grant) && each.permType !== grant.permType)
        ? { ...grant, permType: PermissionType.READWRITE }
        : grant,
    );
  return { name: at(['name'], () => requireText(role.name, 'the name of a role')), grants };
}

const types = { read: PermissionType.READ, write: PermissionType.WRITE, readwrite: PermissionType.READWRITE } as const;

function grantOf(value: unknown): Grant {
  const { access, key, prefix } = fieldsOf(value, 'a permission', ['access', 'key', 'prefix']);
  if (access !== 'read' && access !== 'write' && access !== 'readwrite')
    throw new InvalidValue(['access'], 'access must be "read", "write" or "readwrite"');
  // The permission would cover only keys with a literal star, and replace the one that was meant.
  if (typeof prefix === 'string' && /\*$|(^|[/:])\*+\//.test(prefix))
    throw new InvalidValue(
      ['prefix'],
      `the prefix ${JSON.stringify(prefix)} takes no wildcard: it covers all keys that begin with it`,
    );
  if (typeof key === 'string' && /(^|[/:])\*+$/.test(key))
    throw new InvalidValue(['key'], `the key ${JSON.stringify(key)} takes no wildcard: use "prefix"`);
  if (typeof prefix === 'string' && prefix !== '') at(['prefix'], () => requireText(prefix, 'a prefix'));
  const permType = types[access];
  if (prefix === undefined && key !== undefined)
    return {
      permType,
      ...spanOf(
        at(['key'], () => requireText(key, 'a key')),
        noBytes,
      ),
    };
  if (key === undefined && typeof prefix === 'string') return { permType, ...spanOf({ prefix }, noBytes) };
  throw new Error('a permission needs either a key or a prefix');
}

function userOf(session: HasOutput, value: unknown, folder: string, knownRoles: readonly string[]): DesiredUser {
  const { name, roles, passwordFile } = fieldsOf(value, 'a user', ['name', 'roles', 'passwordFile']);
  const roleNameOf = (role: unknown) => {
    const text = requireText(role, 'a role of a user');
    if (knownRoles.includes(text)) return text;
    throw new Error(`a user has the role ${JSON.stringify(text)}, which is not defined under "roles"`);
  };
  const password = () => readNewPassword(session, resolve(folder, requireText(passwordFile, 'passwordFile')));
  return {
    name: at(['name'], () => requireText(name, 'the name of a user')),
    roles: at(['roles'], () => listOf(roles, 'the roles of a user').map((role, i) => at([i], () => roleNameOf(role)))),
    password: passwordFile === undefined ? undefined : at(['passwordFile'], password),
  };
}

type Fields = Partial<Record<string, unknown>>;

/** Maps the items of a list, and says in an error which one is wrong. */
const eachOf = <T>(fields: Fields, field: string, noun: string, read: (item: unknown) => T): T[] =>
  at([field], () => listOf(fields[field], field).map((item, i) => at([i], () => read(item), `${noun} ${i + 1}: `)));

function fieldsOf(value: unknown, what: string, names: readonly string[]): Fields {
  if (typeof value !== 'object' || value === null || Array.isArray(value)) throw new Error(`${what} must be an object`);
  const unknown = Object.keys(value).find((name) => !names.includes(name));
  if (unknown !== undefined)
    throw new InvalidValue([unknown], `${what} has no field ${JSON.stringify(unknown)}: use ${names.join(', ')}`);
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
