/** `quoratectl role` */

import { type Bytes, equalBytes, noBytes } from '../../../base/bytes.js';
import { rangeEndOfPrefix } from '../../../base/keys/range-ends.js';
import { quote } from '../../../base/text/go-text.js';
import { shellWord } from '../../../base/text/shell-word.js';
import type { Span } from '../../../client/kv/keys.js';
import { type AuthRoleGetResponse, authService, type Permission, PermissionType } from '../../../gen/api.js';
import type { Command, CommandFlag } from '../../command-tree.js';
import { bool } from '../../flags.js';
import { argumentBytes } from '../argument-bytes.js';
import { limitArguments } from '../argument-limit.js';
import { callAndConfirm, formatConfirmation } from '../confirmation.js';
import { badArguments } from '../failure.js';
import { field, headerFields, textField } from '../fields.js';
import { groups } from '../groups.js';
import type { Text } from '../output-text.js';
import { messageFormats, type Printable } from '../printable.js';
import { inSession, type Session } from '../session.js';

const rangeFlags = (verb: 'grant' | 'revoke'): readonly CommandFlag[] => [
  bool('prefix', `${verb} a prefix permission`),
  bool('from-key', `${verb} a permission of keys that are greater than or equal to the given key using byte compare`),
];

const roleArgument = (session: Session, command: string): string =>
  session.onlyArgument(`role ${command} command requires role name as its argument`);

const addCommand: Command = {
  use: 'add <role name>',
  short: 'Adds a new role',
  flags: [],
  run: inSession(async (session) => {
    const name = roleArgument(session, 'add');
    await callAndConfirm(session, authService.roleAdd, { name }, `Role ${name} created`);
  }),
};

const deleteCommand: Command = {
  use: 'delete <role name>',
  short: 'Deletes a role',
  flags: [],
  run: inSession(async (session) => {
    const role = roleArgument(session, 'delete');
    await callAndConfirm(session, authService.roleDelete, { role }, `Role ${role} deleted`);
  }),
};

const getCommand: Command = {
  use: 'get <role name>',
  short: 'Gets detailed information of a role',
  flags: [],
  run: inSession(async (session) => {
    const role = roleArgument(session, 'get');
    session.show(formatRole(role, await session.call(authService.roleGet, { role }), session.isHex));
  }),
};

export function formatRole(role: string, response: AuthRoleGetResponse, isHex: boolean): Printable {
  const { header, perm } = response;
  // The root role has full access without explicit permissions.
  const all = '\t[, <open ended>\n';
  const isUnlimited = role === 'root' && perm.length === 0;
  return {
    simple: () => [`Role ${role}\n`, isUnlimited ? `KV Read:\n${all}KV Write:\n${all}` : permissionLines(perm)],
    fields: () => [
      headerFields(header, isHex),
      ...perm.map(({ permType, key, rangeEnd }) => [
        field('PermType', ` ${typeName(permType)}`),
        textField('Key', key),
        textField('RangeEnd', rangeEnd),
      ]),
    ],
    ...messageFormats(authService.roleGet.response, response),
  };
}

const typeName = (type: PermissionType): string =>
  Object.entries(PermissionType).find(([, each]) => each === type)?.[0] ?? String(type);

const listCommand: Command = {
  use: 'list',
  short: 'Lists all roles',
  flags: [],
  run: inSession(async (session) => {
    if (session.args.length > 0) throw badArguments('role list command requires no arguments');
    const response = await session.call(authService.roleList, {});
    const { header, roles } = response;
    session.show({
      simple: () => roles.map((role) => `${role}\n`),
      fields: () => [
        headerFields(header, session.isHex),
        `"Roles" :${roles.map((role) => ` ${quote(role)}`).join('')}\n`,
      ],
      ...messageFormats(authService.roleList.response, response),
    });
  }),
};

const grantCommand: Command = {
  use: 'grant-permission [options] <role name> <permission type> <key> [endkey]',
  short: 'Grants a key to a role',
  flags: rangeFlags('grant'),
  run: inSession(async (session) => {
    const [name, type, ...keys] = session.args;
    if (name === undefined || type === undefined || keys.length === 0)
      throw badArguments('role grant command requires role name, permission type, and key [endkey] as its argument');
    limitArguments('role grant-permission', session.args, 4);
    const perm = { permType: permissionType(type), ...permittedRange(session, keys) };
    await callAndConfirm(session, authService.roleGrantPermission, { name, perm }, `Role ${name} updated`);
    const starred = keys.find((key) => key.includes('*'));
    if (starred !== undefined)
      session.output.err(
        `Warning: * is no wildcard here, so the permission is for keys with a * in their name. For all keys that begin alike, grant ${shellWord(starred.slice(0, starred.indexOf('*')))} with --prefix.\n`,
      );
  }),
};

const revokeCommand: Command = {
  use: 'revoke-permission <role name> <key> [endkey]',
  short: 'Revokes a key from a role',
  flags: rangeFlags('revoke'),
  run: inSession(async (session) => {
    const [role, ...keys] = session.args;
    const [key] = keys;
    if (role === undefined || key === undefined)
      throw badArguments('role revoke-permission command requires role name and key [endkey] as its argument');
    limitArguments('role revoke-permission', session.args, 3);
    const range = permittedRange(session, keys);
    const response = await session.call(authService.roleRevokePermission, { role, ...range });
    const what = range.rangeEnd.length === 0 ? `key ${key}` : ['range ', rangeText(key, range.rangeEnd)];
    session.show({
      ...formatConfirmation(authService.roleRevokePermission.response, response, '', session.isHex),
      simple: () => ['Permission of ', what, ` is revoked from role ${role}\n`],
    });
  }),
};

export const roleCommand: Command = {
  use: 'role <subcommand>',
  short: 'Role related commands. Use `quoratectl role --help` to see subcommands',
  long: 'Role related commands',
  group: groups.authentication,
  flags: [],
  commands: [addCommand, deleteCommand, getCommand, listCommand, grantCommand, revokeCommand],
};

/** The smallest key. As a range end, it means that the range is unbounded. */
const zeroKey: Bytes = Uint8Array.of(0);

function permissionType(word: string): PermissionType {
  const type = Object.entries(PermissionType).find(([name]) => name === word.toUpperCase())?.[1];
  if (type === undefined) throw badArguments(`invalid permission type: ${word}`);
  return type;
}

/** Reads `<key> [endkey]` with `--prefix` and `--from-key`. */
function permittedRange(session: Session, [word = '', end]: readonly string[]): Span {
  const [isPrefix, isFrom] = [session.isOn('prefix'), session.isOn('from-key')];
  if (isPrefix && isFrom && (word === '' || end === undefined))
    throw badArguments('--from-key and --prefix flags are mutually exclusive');
  if (word === '' && end) throw badArguments('an empty key takes no endkey argument');
  if (word === '') return { key: zeroKey, rangeEnd: isPrefix || isFrom ? zeroKey : noBytes };
  const key = argumentBytes(word);
  if (end === undefined) return { key, rangeEnd: isPrefix ? rangeEndOfPrefix(key) : isFrom ? zeroKey : noBytes };
  if (isPrefix) throw badArguments('unexpected endkey argument with --prefix flag');
  if (isFrom) throw badArguments('unexpected endkey argument with --from-key flag');
  return { key, rangeEnd: argumentBytes(end) };
}

/** Formats a key range as `[a, b)` or `[a, <open ended>`. */
function rangeText(key: Text, rangeEnd: Bytes): Text {
  return ['[', key, ', ', ...(equalBytes(rangeEnd, zeroKey) ? ['<open ended>'] : [rangeEnd, ')'])];
}

/** Formats a role's read permissions, followed by its write permissions. */
function permissionLines(permissions: readonly Permission[]): Text {
  const { READ, WRITE, READWRITE } = PermissionType;
  const linesOf = (type: PermissionType) =>
    permissions.filter(({ permType }) => permType === type || permType === READWRITE).map(permissionLine);
  return ['KV Read:\n', ...linesOf(READ), 'KV Write:\n', ...linesOf(WRITE)];
}

function permissionLine({ key, rangeEnd }: Permission): Text {
  if (rangeEnd.length === 0) return ['\t', key, '\n'];
  const isPrefix = key.length > 0 && equalBytes(rangeEndOfPrefix(key), rangeEnd);
  return ['\t', rangeText(key, rangeEnd), isPrefix ? [' (prefix ', key, ')'] : '', '\n'];
}
