/** `role`: adds, shows and changes the roles of the v2 API. */
import { bool, text } from '../../flags.js';
import { callAuthApi, type Permissions, type Role } from '../client/accounts.js';
import { cleanPath } from '../client/url-text.js';
import type { Command, Group } from '../command-line/command.js';
import { adminAction, adminFailure } from '../failure.js';
import type { Session } from '../session.js';
import { onlyArgument, requireNoArguments } from './only-arguments.js';

const nameOf = (session: Session): string => onlyArgument(session, 'Please provide a role name');
const noPermissions: Permissions = { kv: { read: null, write: null } };

const roleCommand = (name: string, about: string, run: (session: Session) => Promise<void>): Command => ({
  name,
  about,
  arguments: '<role>',
  flags: [],
  run: adminAction(run),
});

const addCommand: Command = {
  ...roleCommand('add', 'add a new role for the etcd cluster', async (session) => {
    const role = nameOf(session);
    const exists = await callAuthApi(session, 'GET', `roles/${role}`).then(
      () => true,
      () => false,
    );
    if (exists) throw adminFailure(`Role ${role} already exists`);
    await callAuthApi(session, 'PUT', `roles/${role}`, { role, permissions: noPermissions });
    session.print(`Role ${role} created`);
  }),
  arguments: '<role> ',
};

const getCommand = roleCommand('get', 'get details for a role', async (session) => {
  const { role, permissions } = (await callAuthApi(session, 'GET', `roles/${nameOf(session)}`)) as Role;
  const { read, write } = permissions.kv;
  const indented = (paths: readonly string[] | null) => (paths ?? []).map((path) => `\t${path}`);
  session.print([`Role: ${role}`, 'KV Read:', ...indented(read), 'KV Write:', ...indented(write)].join('\n'));
});

const listCommand: Command = {
  ...roleCommand('list', 'list all roles', async (session) => {
    requireNoArguments(session);
    const { roles } = (await callAuthApi(session, 'GET', 'roles')) as { readonly roles: readonly Role[] | null };
    for (const { role } of roles ?? []) session.print(role);
  }),
  arguments: ' ',
};

const removeCommand = roleCommand('remove', 'remove a role from the etcd cluster', async (session) => {
  const role = nameOf(session);
  await callAuthApi(session, 'DELETE', `roles/${role}`);
  session.print(`Role ${role} removed`);
});

/** Builds `role grant` or `role revoke`. `name` is also the request field that carries the permissions. */
const pathCommand = (name: 'grant' | 'revoke', about: string, [path, verb]: readonly [string, string]): Command => ({
  ...roleCommand(name, about, async (session) => {
    const changed = permissionsOf(session);
    const role = nameOf(session);
    await callAuthApi(session, 'GET', `roles/${role}`);
    await callAuthApi(session, 'PUT', `roles/${role}`, { role, permissions: noPermissions, [name]: changed });
    session.print(`Role ${role} updated`);
  }),
  flags: [
    text('path', path),
    bool('read', `${verb} read${name === 'grant' ? '-only' : ''} access`),
    bool('write', `${verb} write${name === 'grant' ? '-only' : ''} access`),
    { ...bool('readwrite', `${verb} read-write access`), short: 'rw' },
  ],
});

function permissionsOf(session: Session): Permissions {
  const path = session.text('path');
  if (path === '') throw adminFailure('No path specified; please use `--path`');
  if (new Set(session.texts('path')).size > 1) throw adminFailure('`--path` is repeated, but takes only one value');
  const clean = cleanPath(path);
  if (clean !== path) throw adminFailure(`Not canonical path; please use \`--path=${clean}\``);
  const chosen = ['read', 'write', 'readwrite'].filter((flag) => session.isOn(flag));
  if (chosen.length !== 1) throw adminFailure('Please specify exactly one of --read, --write or --readwrite');
  const [access = ''] = chosen;
  return { kv: { read: access.includes('read') ? [path] : null, write: access.includes('write') ? [path] : null } };
}

export const roleCommands: Group = {
  name: 'role',
  about: 'role add, grant and revoke subcommands',
  commands: [
    addCommand,
    getCommand,
    listCommand,
    removeCommand,
    pathCommand('grant', 'grant path matches to an etcd role', ['Path granted for the role to access', 'Grant']),
    pathCommand('revoke', 'revoke path matches for an etcd role', ['Path revoked for the role to access', 'Revoke']),
  ],
};
