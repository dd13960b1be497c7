/** Parses users and roles from request bodies. The functions return undefined for JSON of the wrong shape. */
import type { Permissions, RoleChange, UserChange } from '../../v2/users.js';
import { parseBody } from './body-json.js';

type JsonFields = Readonly<Record<string, unknown>>;
type List = readonly string[] | null;

export function readUser(json: string): UserChange | undefined {
  return tryRead(json, (fields) => ({
    user: optionalString(fields.user),
    password: optionalString(fields.password) || undefined,
    roles: listOf(fields.roles),
    grant: listOf(fields.grant),
    revoke: listOf(fields.revoke),
  }));
}

export function readRole(json: string): RoleChange | undefined {
  return tryRead(json, (fields) => ({
    role: optionalString(fields.role),
    permissions: permissionsOf(fields.permissions),
    grant: fields.grant == null ? undefined : permissionsOf(fields.grant),
    revoke: fields.revoke == null ? undefined : permissionsOf(fields.revoke),
  }));
}

/** Thrown for a value of the wrong JSON type. `tryRead` catches it. */
class InvalidShape {}

function tryRead<Result>(json: string, read: (fields: JsonFields) => Result): Result | undefined {
  try {
    return read(fieldsOf(parseBody(json)));
  } catch (cause) {
    if (cause instanceof InvalidShape || cause instanceof SyntaxError) return undefined;
    throw cause;
  }
}

/** Returns an object's fields with lower-case names, because Go ignores their case. Null counts as absent. */
function fieldsOf(value: unknown): JsonFields {
  if (value === null || value === undefined) return {};
  if (typeof value !== 'object' || Array.isArray(value)) throw new InvalidShape();
  return Object.fromEntries(Object.entries(value).map(([name, member]) => [name.toLowerCase(), member]));
}

function permissionsOf(value: unknown): Permissions {
  const { read, write } = fieldsOf(fieldsOf(value).kv);
  return { kv: { read: listOf(read), write: listOf(write) } };
}

function optionalString(value: unknown): string {
  if (value !== null && value !== undefined && typeof value !== 'string') throw new InvalidShape();
  return value ?? '';
}

function listOf(value: unknown): List {
  if (value === null || value === undefined) return null;
  if (!Array.isArray(value)) throw new InvalidShape();
  return value.map(optionalString);
}
