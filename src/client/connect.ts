/** Opens a client. */

import type { TlsSettings } from '../net/tls/tls-settings.js';
import { Channel } from './channel/channel.js';
import { type AuthCredentials, checkCredentials } from './channel/credentials.js';
import type { ChannelOptions, ClientChannelOptions } from './channel/options.js';
import { Etcd, type EtcdOptions } from './etcd.js';
import { logEvents, loggerOf } from './log.js';
import { checkAuthOptions, checkConnectOptions, checkSrvOptions, checkTlsOptions } from './mistyped-options.js';

/** The URLs of one or more members, or a domain whose SRV records list them. */
export type Endpoints = string | readonly string[] | Required<Pick<ChannelOptions, 'srv'>>;

/** Options for `connect`. */
export interface ConnectOptions
  extends Omit<
      ClientChannelOptions,
      'endpoints' | 'srv' | 'user' | 'password' | 'authToken' | 'credentials' | 'detectsHistoryReset' | 'requiresTls'
    >,
    EtcdOptions {
  /**
   * The credentials for all calls: `{ user, password }` or `{ token }`. The client logs in automatically, and again
   * when its token expires. To rotate the password or token at run time, pass a function that returns the credentials.
   * The client calls it before each login.
   */
  readonly auth?: AuthCredentials | (() => AuthCredentials | Promise<AuthCredentials>) | undefined;
}

/**
 * Creates a client. Pass any number of endpoints, as an array or separated by commas. The client connects to one of
 * them when it sends its first request, and fails over to the others.
 *
 *     await using etcd = connect('https://a:2379,https://b:2379', { auth: { user, password }, tls: { ca: 'ca.crt' } });
 *
 * If you pass `{ srv: 'example.org' }` instead of endpoints, the client looks them up in the domain's SRV records.
 *
 * An idle client does not keep the process alive, but open watches and leases do. `connect` throws if an endpoint or
 * certificate is invalid, if you pass TLS settings with an `http://` endpoint, or if `auth` has a missing or empty user, password or token.
 */
export function connect(endpoints: Endpoints, { auth, ...options }: ConnectOptions = {}): Etcd {
  checkConnectOptions(options);
  if (options.dns && typeof options.dns.resolveSrv !== 'function') throw new TypeError('dns must be a Resolver');
  const credentials = auth === undefined ? {} : credentialsOf(auth);
  const source = typeof endpoints === 'object' && 'srv' in endpoints ? endpoints : { endpoints };
  if (source === endpoints) checkSrvOptions(source);
  const log = options.log && loggerOf(options.log);
  const tls = checkedTls(options.tls) ?? (options.serverName === undefined ? undefined : {});
  const security = { tls, requiresTls: tls !== undefined };
  const channel = new Channel({ ...options, ...security, ...credentials, ...source, detectsHistoryReset: true });
  if (log) logEvents(channel.monitor, log);
  return new Etcd(channel, options);
}

function checkedTls(tls: ConnectOptions['tls']): ConnectOptions['tls'] {
  const checked = (settings: TlsSettings) => {
    // `tls: true` enables TLS with its defaults.
    if (typeof settings === 'object') checkTlsOptions(settings);
    return settings;
  };
  return typeof tls === 'function' ? async () => checked(await tls()) : tls && checked(tls);
}

function credentialsOf(auth: NonNullable<ConnectOptions['auth']>): ChannelOptions {
  if (typeof auth === 'function') return { credentials: auth };
  const checked = checkCredentials(auth);
  checkAuthOptions(auth);
  return 'token' in checked ? { authToken: checked.token } : checked;
}
