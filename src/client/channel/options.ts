/** How a client reaches its cluster. */

import type { Logger } from '../../base/logger.js';
import { checkMilliseconds } from '../../base/option-checks.js';
import type { SrvResolver } from '../../net/srv-records.js';
import type { TlsSettings } from '../../net/tls/tls-settings.js';
import type { ClientLogger } from '../log.js';
import type { AuthCredentials } from './credentials.js';
import type { CallHeaders } from './headers.js';

export interface ChannelOptions {
  /**
   * Any of the members: `http://10.0.0.1:2379`, `https://...`, `unix:///run/etcd.sock`, `unixs://...`, or
   * `10.0.0.1:2379`, which is secure if there is `tls`. A text may hold several, separated by commas. Default
   * `127.0.0.1:2379`.
   */
  readonly endpoints?: string | readonly string[] | undefined;
  /** A domain whose SRV records name the endpoints (`_etcd-client._tcp`, `_etcd-client-ssl._tcp`), instead of them. */
  readonly srv?: string | undefined;
  /** Appended to the names of the services: `etcd-client-ssl-NAME`. */
  readonly srvName?: string | undefined;
  /** Looks up SRV records. Default: the name servers of this system. */
  readonly dns?: SrvResolver | undefined;
  /**
   * The list of members is read this often, and their client URLs are used in addition to the endpoints. Default: never,
   * because members may announce URLs that can only be reached from within the cluster's network.
   */
  readonly syncIntervalMs?: number | undefined;
  /** Which endpoint is used first. Default `random`, so that many clients spread over the members. */
  readonly order?: 'random' | 'given' | undefined;
  /**
   * Our certificate (`cert`, `key`) and the authorities that have signed the servers' (`ca`): paths, or PEM. Files that
   * change are read again. `isSelfSigned` accepts any certificate.
   */
  readonly tls?: TlsSettings | undefined;
  /** The name that the servers' certificates must be valid for. Default: the host of the endpoint. */
  readonly serverName?: string | undefined;
  readonly user?: string | undefined;
  readonly password?: string | undefined;
  /** A token to send instead of a login. */
  readonly authToken?: string | undefined;
  /** Called before each login, instead of `user`, `password` and `authToken`. */
  readonly credentials?: (() => AuthCredentials | Promise<AuthCredentials>) | undefined;
  /**
   * Emits `historyReset` when the cluster was restored from a backup or replaced. That takes a read or two after each
   * reconnection. Default: false, as in etcd's own clients.
   */
  readonly detectsHistoryReset?: boolean | undefined;
  /** How long a call waits for a connection, if no endpoint can be reached. Default 5 seconds. */
  readonly dialTimeoutMs?: number | undefined;
  /**
   * Time limit for a call with all its attempts. Default 10 seconds, because a member reports after 7 that it has no
   * quorum. It does not apply to streams, nor to methods that may take long, such as `Defragment`.
   */
  readonly requestTimeoutMs?: number | undefined;
  /**
   * While calls are open, the server is pinged at most this often. At least 10 seconds, which is also the default:
   * servers disconnect clients that ping more.
   */
  readonly keepaliveTimeMs?: number | undefined;
  /** Time limit for the answer to a ping. Default 5 seconds. */
  readonly keepaliveTimeoutMs?: number | undefined;
  /** Sent with every call, also with logins. A function is called for each call. */
  readonly headers?: CallHeaders | (() => CallHeaders) | undefined;
  /** Default: nothing is logged. */
  readonly log?: Logger | undefined;
}

/** The same with what only programs can pass: callbacks, and their own loggers. */
export interface ClientChannelOptions extends Omit<ChannelOptions, 'tls' | 'log'> {
  /**
   * Our certificate (`cert`, `key`) and the authorities that have signed the servers' (`ca`): paths, or PEM. Files that
   * change are read again. A function is called for each new connection. `isSelfSigned` accepts any certificate.
   */
  readonly tls?: TlsSettings | (() => TlsSettings | Promise<TlsSettings>) | undefined;
  /** Gets a line for connections, retries, logins and restores. Default: nothing is logged. */
  readonly log?: ClientLogger | Logger | undefined;
}

export const channelDefaults = {
  endpoints: '127.0.0.1:2379',
  dialTimeoutMs: 5_000,
  requestTimeoutMs: 10_000,
  keepaliveTimeoutMs: 5_000,
} as const;

const times = [
  'syncIntervalMs',
  'dialTimeoutMs',
  'requestTimeoutMs',
  'keepaliveTimeMs',
  'keepaliveTimeoutMs',
] as const satisfies readonly (keyof ChannelOptions)[];

export function checkTimes(options: ClientChannelOptions): void {
  for (const name of times) checkMilliseconds(name, options[name] ?? 0);
}
