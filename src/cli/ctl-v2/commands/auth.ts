/** `auth enable` and `auth disable`. */
import { manage } from '../client/accounts.js';
import type { Command, Group } from '../command-line/command.js';
import { forAdministration } from '../failure.js';
import { noArguments } from './only-arguments.js';

const authSwitch = (name: string, method: 'PUT' | 'DELETE', done: string): Command => ({
  name,
  about: `${name} auth access controls`,
  arguments: ' ',
  flags: [],
  run: forAdministration(async (session) => {
    noArguments(session);
    await manage(session, method, 'enable');
    session.print(done);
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
