/** The user of `quorate dev --auth`. */
import { Channel } from '../../client/channel/channel.js';
import { type ErrorName, EtcdError } from '../../client/errors.js';
import { authService } from '../../gen/api.js';
import type { MemberConfig } from './member-process.js';

const name = 'root';
const password = 'root';
/** The value of quoratectl's `--user` flag. */
export const rootLogin = `${name}:${password}`;
export const rootAccount = { user: name, password };

/** Generous, because a new cluster responds slowly on a busy machine. */
const longTimeouts = { timeoutMs: 180_000 };

/** Opens a channel to one member, as root if auth is enabled. */
export function clientOf({ clientUrl, certificates, hasUsers }: MemberConfig): Channel {
  const user = hasUsers ? rootAccount : {};
  return new Channel({ endpoints: clientUrl, tls: certificates?.client, ...user });
}

/** Creates the root user and enables auth. It is safe to repeat on existing data. */
export async function enableAuth(config: MemberConfig): Promise<void> {
  using client = clientOf(config);
  await client.call(authService.userAdd, { name, password }, longTimeouts).catch(ignoreError('userExists'));
  await client.call(authService.userGrantRole, { user: name, role: name }, longTimeouts);
  await client.call(authService.authEnable, {}, longTimeouts);
}

/** Returns an error handler that ignores one specific server error. */
function ignoreError(ignored: ErrorName) {
  return (cause: unknown) => {
    if (!(cause instanceof EtcdError) || !cause.is(ignored)) throw cause;
  };
}
