/** The user of `quorate dev --auth`. */
import { Channel } from '../../client/channel/channel.js';
import { type ErrorName, EtcdError } from '../../client/errors.js';
import { authService } from '../../gen/api.js';
import type { MemberConfig } from './member-process.js';

const name = 'root';
const password = 'root';
/** The value of etcdctl's `--user` flag. */
export const rootLogin = `${name}:${password}`;

/** On a busy machine, the first calls to a new cluster take long. */
const longTimeouts = { timeoutMs: 180_000 };

/** Opens a client of one member. Once auth is enabled, it is root. */
export function clientOf({ clientUrl, certificates, hasUsers }: MemberConfig): Channel {
  const user = hasUsers ? { user: name, password } : {};
  return new Channel({ endpoints: clientUrl, tls: certificates?.client, ...user });
}

/** Creates the user, and makes all clients log in. Does nothing if an earlier run on the same data has done so. */
export async function enableAuth(config: MemberConfig): Promise<void> {
  using client = clientOf(config);
  await client.call(authService.userAdd, { name, password }, longTimeouts).catch(unless('userExists'));
  await client.call(authService.userGrantRole, { user: name, role: name }, longTimeouts);
  await client.call(authService.authEnable, {}, longTimeouts);
}

/** Ignores one error of the server. */
function unless(ignored: ErrorName) {
  return (cause: unknown) => {
    if (!(cause instanceof EtcdError) || !cause.is(ignored)) throw cause;
  };
}
