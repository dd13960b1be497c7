/** `auth enable` and `auth disable`. */
import { callAuthApi } from '../client/accounts.js';
import type { Command, Group } from '../command-line/command.js';
import { adminAction } from '../failure.js';
import { requireNoArguments } from './only-arguments.js';

const authSwitch = (name: string, method: 'PUT' | 'DELETE', successText: string): Command => ({
  name,
  about: `${name} auth access controls`,
  arguments: ' ',
  flags: [],
  run: adminAction(async (session) => {
    requireNoArguments(session);
    await callAuthApi(session, method, 'enable');
    session.print(successText);
  }),
});

export const authCommands: Group = {
  name: 'auth',
  about: 'overall auth controls',
  commands: [
    authSwitch('enable', 'PUT', 'Authentication Enabled'),
    authSwitch('disable', 'DELETE', 'Authentication Disabled'),
  ],
};
