/** `quoratectl auth` */
import { EtcdError } from '../../../client/errors.js';
import { AuthStatusResponse, authService } from '../../../gen/api.js';
import type { Command } from '../../command-tree.js';
import { badArguments } from '../failure.js';
import { groups } from '../groups.js';
import { messageFormats } from '../printable.js';
import { inSession, type Session } from '../session.js';

const command = (name: string, short: string, action: (session: Session) => Promise<void>): Command => ({
  use: name,
  short,
  flags: [],
  run: inSession(async (session) => {
    if (session.args.length > 0) throw badArguments(`auth ${name} command does not accept any arguments`);
    await action(session);
  }),
});

async function enable(session: Session): Promise<void> {
  try {
    await session.call(authService.authEnable, {});
  } catch (cause) {
    // Like etcdctl, create and grant the root role if it is missing, then retry.
    if (!(cause instanceof EtcdError && cause.is('rootRoleMissing'))) throw cause;
    await session.call(authService.roleAdd, { name: 'root' });
    await session.call(authService.userGrantRole, { user: 'root', role: 'root' });
    await session.call(authService.authEnable, {});
  }
  session.print('Authentication Enabled\n');
}

async function disable(session: Session): Promise<void> {
  await session.call(authService.authDisable, {});
  session.print('Authentication Disabled\n');
}

async function status(session: Session): Promise<void> {
  const response = await session.call(authService.authStatus, {});
  session.show({
    simple: () => `Authentication Status: ${response.enabled}\nAuthRevision: ${response.authRevision}\n`,
    ...messageFormats(AuthStatusResponse, response),
  });
}

export const authCommand: Command = {
  use: 'auth <enable or disable>',
  short: 'Enable or disable authentication. Use `quoratectl auth --help` to see subcommands',
  long: 'Enable or disable authentication',
  group: groups.authentication,
  flags: [],
  commands: [
    command('enable', 'Enables authentication', enable),
    command('disable', 'Disables authentication', disable),
    command('status', 'Returns authentication status', status),
  ],
};
