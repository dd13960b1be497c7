/** Opens a client. */

import { Channel } from './channel/channel.js';
import { type AuthCredentials, checkCredentials } from './channel/credentials.js';
import type { ChannelOptions, ClientChannelOptions } from './channel/options.js';
import { Etcd, type EtcdOptions } from './etcd.js';
import { logEvents, loggerOf } from './log.js';
import { checkConnectOptions } from './mistyped-options.js';

/** Where the cluster is: URLs of some members, or a domain whose SRV records name them. */
export type Endpoints = string | readonly string[] | Required<Pick<ChannelOptions, 'srv'>>;

export interface ConnectOptions
  extends Omit<
      ClientChannelOptions,
      'endpoints' | 'srv' | 'user' | 'password' | 'authToken' | 'credentials' | 'detectsHistoryReset'
    >,
    EtcdOptions {
  /**
   * The user as whom all calls are made. The client logs in by itself, also when its token has expired. A function is
   * called before each login, so the password or the token can change while the client runs.
   */
  readonly auth?: AuthCredentials | (() => AuthCredentials | Promise<AuthCredentials>) | undefined;
}

/**
 * Opens a client for a cluster. Name as many of its members as you like, in a list or separated by commas. The first call
 * connects to one of them, and when that fails, the next is used.
 *
 *     await using etcd = connect('https://a:2379,https://b:2379', { auth: { user, password }, tls: { ca: 'ca.crt' } });
 *
 * With `{ srv: 'example.org' }`, DNS tells where the members are.
 *
 * An idle client does not keep the process running, but open watches and leases do. Throws if an endpoint or a
 * certificate is invalid, or if `auth` lacks something.
 */
export function connect(endpoints: Endpoints, { auth, ...options }: ConnectOptions = {}): Etcd {
  checkConnectOptions(options);
  const credentials = auth === undefined ? {} : credentialsOf(auth);
  const found = typeof endpoints === 'object' && 'srv' in endpoints ? endpoints : { endpoints };
  const log = options.log && loggerOf(options.log);
  const channel = new Channel({ ...options, ...credentials, ...found, detectsHistoryReset: true });
  if (log) logEvents(channel.monitor, log);
  return new Etcd(channel, options);
}

function credentialsOf(auth: NonNullable<ConnectOptions['auth']>): ChannelOptions {
  if (typeof auth === 'function') return { credentials: auth };
  const checked = checkCredentials(auth);
  return 'token' in checked ? { authToken: checked.token } : checked;
}
