/** `quoratectl user` */
import { authService } from '../../../gen/api.js';
import type { Command } from '../../command-tree.js';
import { bool, text } from '../../flags.js';
import { callAndConfirm } from '../confirmation.js';
import { badArguments, invalidInput } from '../failure.js';
import { groups } from '../groups.js';
import { checkedPassword } from '../passwords.js';
import { messageFormats } from '../printable.js';
import { promptNewPassword, promptPassword } from '../prompt-password.js';
import { inSession, type Session } from '../session.js';
import { readLine, requireEndOfInput } from '../stdin.js';
import { formatRole } from './role.js';

const userArgument = (session: Session, command: string): string =>
  session.onlyArgument(`user ${command} command requires user name as its argument`);

/** Prompts for a new password, or reads it from standard input in non-interactive mode. */
async function newPassword(session: Session, user: string): Promise<string> {
  const password = session.isOn('interactive') ? await promptTwice(session, user) : await pipedPassword(session);
  // As in etcdctl, the password of `--user` may follow.
  await session.channel();
  await requireEndOfInput('the password');
  return password;
}

async function pipedPassword({ output }: Session): Promise<string> {
  const line = (await readLine()).replace(/[\r\n]+$/, '');
  const password = line.trim();
  if (password === '') throw invalidInput('standard input: line 1: the password is empty');
  // etcdctl and the prompts strip it too, but it counts if the same file is later used as a password file.
  if (password !== line) output.err('Warning: the white space around the password is not part of it.\n');
  return password;
}

const addCommand: Command = {
  use: 'add <user name or user:password> [options]',
  short: 'Adds a new user',
  flags: [
    bool('interactive', 'Read password from stdin instead of interactive terminal', 'true'),
    text('new-user-password', 'Supply password from the command line flag'),
    bool('no-password', 'Create a user without password (CN based auth only)'),
  ],
  run: inSession(async (session) => {
    const credentials = await newUser(session, userArgument(session, 'add'));
    checkedPassword(session, credentials.password);
    const request = { ...credentials, options: { noPassword: session.isOn('no-password') } };
    await callAndConfirm(session, authService.userAdd, request, `User ${credentials.name} created`);
  }),
};

async function newUser(session: Session, word: string): Promise<{ name: string; password: string }> {
  const fromFlag = session.text('new-user-password');
  if (session.isOn('no-password') && fromFlag !== '')
    throw badArguments('pass either --no-password or --new-user-password');
  if (session.isOn('no-password') || fromFlag !== '') return { name: word, password: fromFlag };
  const colon = word.indexOf(':');
  if (colon < 0) return { name: word, password: await newPassword(session, word) };
  if (colon === 0) throw badArguments('empty user name is not allowed');
  if (colon === word.length - 1) throw badArguments('empty password: for a user without one, pass --no-password');
  return { name: word.slice(0, colon), password: word.slice(colon + 1) };
}

const deleteCommand: Command = {
  use: 'delete <user name>',
  short: 'Deletes a user',
  flags: [],
  run: inSession(async (session) => {
    const name = userArgument(session, 'delete');
    await callAndConfirm(session, authService.userDelete, { name }, `User ${name} deleted`);
  }),
};

const getCommand: Command = {
  use: 'get <user name> [options]',
  short: 'Gets detailed information of a user',
  flags: [bool('detail', 'Show permissions of roles granted to the user')],
  run: inSession(async (session) => {
    const name = userArgument(session, 'get');
    const response = await session.call(authService.userGet, { name });
    if (session.isOn('detail')) return showRoles(session, name, response.roles);
    session.show({
      simple: () => `User: ${name}\nRoles:${response.roles.map((role) => ` ${role}`).join('')}\n`,
      ...messageFormats(authService.userGet.response, response),
    });
  }),
};

async function showRoles(session: Session, user: string, roles: readonly string[]): Promise<void> {
  session.print(`User: ${user}\n`);
  for (const role of roles) {
    session.print('\n');
    session.show(formatRole(role, await session.call(authService.roleGet, { role }), session.isHex));
  }
}

const listCommand: Command = {
  use: 'list',
  short: 'Lists all users',
  flags: [],
  run: inSession(async (session) => {
    if (session.args.length > 0) throw badArguments('user list command requires no arguments');
    const response = await session.call(authService.userList, {});
    session.show({
      simple: () => response.users.map((user) => `${user}\n`),
      ...messageFormats(authService.userList.response, response),
    });
  }),
};

const passwordCommand: Command = {
  use: 'passwd <user name> [options]',
  short: 'Changes password of user',
  flags: [bool('interactive', 'If true, read password from stdin instead of interactive terminal', 'true')],
  run: inSession(async (session) => {
    const name = userArgument(session, 'passwd');
    const password = checkedPassword(session, await newPassword(session, name));
    await callAndConfirm(session, authService.userChangePassword, { name, password }, 'Password updated');
  }),
};

function userAndRole({ args }: Session, message: string): readonly [user: string, role: string] {
  const [user, role] = args;
  if (user === undefined || role === undefined || args.length !== 2) throw badArguments(message);
  return [user, role];
}

const grantCommand: Command = {
  use: 'grant-role <user name> <role name>',
  short: 'Grants a role to a user',
  flags: [],
  run: inSession(async (session) => {
    const message = 'user grant command requires user name and role name as its argument';
    const [user, role] = userAndRole(session, message);
    await callAndConfirm(session, authService.userGrantRole, { user, role }, `Role ${role} is granted to user ${user}`);
  }),
};

const revokeCommand: Command = {
  use: 'revoke-role <user name> <role name>',
  short: 'Revokes a role from a user',
  flags: [],
  run: inSession(async (session) => {
    const message = 'user revoke-role requires user name and role name as its argument';
    const [name, role] = userAndRole(session, message);
    await callAndConfirm(
      session,
      authService.userRevokeRole,
      { name, role },
      `Role ${role} is revoked from user ${name}`,
    );
  }),
};

export const userCommand: Command = {
  use: 'user <subcommand>',
  short: 'User related commands. Use `quoratectl user --help` to see subcommands',
  long: 'User related commands',
  group: groups.authentication,
  flags: [],
  commands: [addCommand, deleteCommand, getCommand, listCommand, passwordCommand, grantCommand, revokeCommand],
};

/** Prompts twice, because the input is hidden. */
async function promptTwice(session: Session, user: string): Promise<string> {
  const password = await promptNewPassword(session.output, `Password of ${user}: `);
  const confirmation = await promptPassword(session.output, `Type password of ${user} again for confirmation: `);
  if (password !== confirmation) throw badArguments('given passwords are different');
  return password;
}
