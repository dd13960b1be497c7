/** Opens a client. */
import { Channel } from './channel/channel.js';
import type { ChannelOptions } from './channel/options.js';
import { Etcd, type EtcdOptions } from './etcd.js';

/** Where the cluster is: URLs of some members, or a domain whose SRV records name them. */
export type Endpoints = string | readonly string[] | Required<Pick<ChannelOptions, 'srv'>>;

export interface ConnectOptions
  extends Omit<ChannelOptions, 'endpoints' | 'srv' | 'user' | 'password' | 'authToken'>,
    EtcdOptions {
  /** The user as whom all calls are made. The client logs in by itself, also when its token has expired. */
  readonly auth?: { readonly user: string; readonly password: string } | { readonly token: string } | undefined;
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
export function connect(place: Endpoints, { auth, ...options }: ConnectOptions = {}): Etcd {
  const credentials = auth === undefined ? {} : credentialsOf(auth);
  const found = typeof place === 'object' && 'srv' in place ? place : { endpoints: place };
  return new Etcd(new Channel({ ...options, ...credentials, ...found }), options);
}

/** A variable of the environment that is not set must not lead to calls without a user. */
function credentialsOf(auth: NonNullable<ConnectOptions['auth']>) {
  if ('token' in auth) {
    if (!auth.token) throw new TypeError('auth has an empty token');
    return { authToken: auth.token };
  }
  if (!auth.user) throw new TypeError('auth has no user');
  if (!auth.password) throw new TypeError(`auth has no password for the user '${auth.user}'`);
  return auth;
}
