/** Parses users and roles from request bodies. The functions return undefined for JSON of the wrong shape. */
import type { Permissions, RoleChange, UserChange } from '../../v2/users.js';
import { parseBody } from './body-json.js';

type Members = Readonly<Record<string, unknown>>;
type List = readonly string[] | null;

export function readUser(json: string): UserChange | undefined {
  return tryRead(json, (members) => ({
    user: optionalString(members.user),
    password: optionalString(members.password) || undefined,
    roles: listOf(members.roles),
    grant: listOf(members.grant),
    revoke: listOf(members.revoke),
  }));
}

export function readRole(json: string): RoleChange | undefined {
  return tryRead(json, (members) => ({
    role: optionalString(members.role),
    permissions: permissionsOf(members.permissions),
    grant: members.grant == null ? undefined : permissionsOf(members.grant),
    revoke: members.revoke == null ? undefined : permissionsOf(members.revoke),
  }));
}

/** Never escapes this file. */
class InvalidShape {}

function tryRead<Result>(json: string, read: (members: Members) => Result): Result | undefined {
  try {
    return read(membersOf(parseBody(json)));
  } catch (cause) {
    if (cause instanceof InvalidShape || cause instanceof SyntaxError) return undefined;
    throw cause;
  }
}

/** As in Go, names may be written in any case, and null counts as absent. */
function membersOf(value: unknown): Members {
  if (value === null || value === undefined) return {};
  if (typeof value !== 'object' || Array.isArray(value)) throw new InvalidShape();
  return Object.fromEntries(Object.entries(value).map(([name, member]) => [name.toLowerCase(), member]));
}

function permissionsOf(value: unknown): Permissions {
  const { read, write } = membersOf(membersOf(value).kv);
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
