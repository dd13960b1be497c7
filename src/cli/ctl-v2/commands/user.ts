/** `user`: adds, shows and changes the users of the v2 API. */

import { promptNewPassword } from '../../ctl/prompt-password.js';
import { requireEndOfInput } from '../../ctl/stdin.js';
import { texts } from '../../flags.js';
import { callAuthApi, type Role, sendAuthRequest, type UserChange } from '../client/accounts.js';
import { parseAdminReply } from '../client/responses.js';
import type { Command, Group } from '../command-line/command.js';
import { adminAction, adminFailure } from '../failure.js';
import type { Session } from '../session.js';
import { onlyArgument, requireNoArguments } from './only-arguments.js';

const nameOf = (session: Session): string => onlyArgument(session, 'Please provide a username');

async function newPassword({ output }: Session): Promise<string> {
  const password = await promptNewPassword(output, 'New password: ');
  await requireEndOfInput('the password');
  return password;
}

/** Creates or updates a user. Returns whether the user was created. */
async function putUser(session: Session, user: string, changed: Omit<UserChange, 'user' | 'roles'>): Promise<boolean> {
  const { password, grant, revoke } = changed;
  const body = { user, password, roles: null, grant, revoke };
  const reply = await sendAuthRequest(session, 'PUT', `users/${user}`, body);
  parseAdminReply(reply);
  return reply.status === 201;
}

const userCommand = (name: string, about: string, run: (session: Session) => Promise<void>): Command => ({
  name,
  about,
  arguments: '<user>',
  flags: [],
  run: adminAction(run),
});

const addCommand = userCommand('add', 'add a new user for the etcd cluster', async (session) => {
  const [, user = '', inline] = /^(.*?)(?::(.*))?$/s.exec(nameOf(session)) ?? [];
  await session.cluster();
  const password = inline ?? (await newPassword(session));
  const isNew = await putUser(session, user, { password: password || undefined });
  if (!isNew && password === '') throw adminFailure(`User ${user} already exists`);
  // Scripts repeat this command, and expect etcdctl's line.
  session.print(`User ${user} created`);
  if (!isNew) session.output.err(`Warning: user ${user} already existed, and now has this password.\n`);
});

const getCommand = userCommand('get', 'get details for a user', async (session) => {
  const { user, roles } = (await callAuthApi(session, 'GET', `users/${nameOf(session)}`)) as {
    readonly user: string;
    readonly roles: readonly Role[] | null;
  };
  const names = (roles ?? []).map(({ role }) => role);
  // etcdctl prints one extra space per role, and scripts may depend on that.
  session.print(`User: ${user}\nRoles: ${' '.repeat(names.length)}${names.join(' ')}`);
});

const listCommand = userCommand('list', 'list all current users', async (session) => {
  requireNoArguments(session);
  const { users } = (await callAuthApi(session, 'GET', 'users')) as {
    readonly users: readonly { readonly user: string }[] | null;
  };
  for (const { user } of users ?? []) session.print(user);
});

const removeCommand = userCommand('remove', 'remove a user for the etcd cluster', async (session) => {
  const user = nameOf(session);
  await callAuthApi(session, 'DELETE', `users/${user}`);
  session.print(`User ${user} removed`);
});

const passwdCommand = userCommand('passwd', 'change password for a user', async (session) => {
  const user = nameOf(session);
  await session.cluster();
  const password = await newPassword(session);
  if (await putUser(session, user, { password }))
    throw adminFailure(`User ${user} did not exist, and has been created`);
  session.print('Password updated');
});

/** A comma can be part of a name. But the server also grants a role that does not exist, so a list would do nothing. */
async function rejectRoleLists(session: Session, roles: readonly string[]): Promise<void> {
  for (const role of roles.filter((each) => each.includes(',')))
    if ((await sendAuthRequest(session, 'GET', `roles/${role}`)).status === 404)
      throw adminFailure(`Role ${role} does not exist: to grant several roles, repeat --roles`);
}

/** Builds `user grant` or `user revoke`. `name` is also the request field that carries the roles. */
const rolesCommand = (name: 'grant' | 'revoke', about: string): Command => ({
  ...userCommand(name, about, async (session) => {
    const roles = session.texts('roles');
    if (roles.length === 0) throw adminFailure('No roles specified; please use `--roles`');
    const user = nameOf(session);
    if (name === 'grant') await rejectRoleLists(session, roles);
    await putUser(session, user, { [name]: roles });
    session.print(`User ${user} updated`);
  }),
  flags: [texts('roles', 'List of roles to grant or revoke')],
});

export const userCommands: Group = {
  name: 'user',
  about: 'user add, grant and revoke subcommands',
  commands: [
    addCommand,
    getCommand,
    listCommand,
    removeCommand,
    rolesCommand('grant', 'grant roles to an etcd user'),
    rolesCommand('revoke', 'revoke roles for an etcd user'),
    passwdCommand,
  ],
};
