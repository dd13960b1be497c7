/** Connection options for a client. */

import type { Logger } from '../../base/logger.js';
import { checkMilliseconds } from '../../base/option-checks.js';
import type { SrvResolver } from '../../net/srv-records.js';
import type { TlsSettings } from '../../net/tls/tls-settings.js';
import type { ClientLogger } from '../log.js';
import type { AuthCredentials } from './credentials.js';
import type { CallHeaders } from './headers.js';

export interface ChannelOptions {
  /**
   * The addresses of one or more members: `http://10.0.0.1:2379`, `https://...`, `unix:///run/etcd.sock`,
   * `unixs://...`, or `10.0.0.1:2379`, which uses TLS if `tls` is set. A string may hold several, separated by commas.
   * Default `127.0.0.1:2379`.
   */
  readonly endpoints?: string | readonly string[] | undefined;
  /**
   * A domain whose SRV records (`_etcd-client._tcp`, `_etcd-client-ssl._tcp`) list the endpoints. An alternative to
   * `endpoints`.
   */
  readonly srv?: string | undefined;
  /**
   * A suffix for the SRV service names, when the endpoints are discovered through DNS. With `prod`, the client looks up
   * the services `etcd-client-ssl-prod` and `etcd-client-prod`.
   */
  readonly srvName?: string | undefined;
  /** The resolver for SRV records. Default: the system's name servers. */
  readonly dns?: SrvResolver | undefined;
  /**
   * How often to fetch the member list and add the members' client URLs to the endpoints. Default: never, because
   * members may advertise URLs that are reachable only from the cluster's own network.
   */
  readonly syncIntervalMs?: number | undefined;
  /**
   * Endpoints to use whenever one of them can serve, such as nearby read replicas. The client falls back to the other
   * endpoints, and returns once a preferred one has caught up. Open streams stay where they are. Default: none.
   */
  readonly prefer?: string | readonly string[] | undefined;
  /** The order in which endpoints are tried. Default: `random`, which spreads clients across the members. */
  readonly order?: 'random' | 'given' | undefined;
  /**
   * The client certificate (`cert`, `key`) and the trusted CAs (`ca`), as paths or PEM. Files are reloaded when they
   * change. `isSelfSigned` accepts any server certificate.
   */
  readonly tls?: TlsSettings | undefined;
  /** The host name to verify server certificates against. Default: the host of the endpoint. */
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
  /** Rejects endpoints without TLS. Default: true if the channel has both `tls` and credentials. */
  readonly requiresTls?: boolean | undefined;
  /** How long a call waits for a connection when no endpoint is reachable. Default: 5 seconds. */
  readonly dialTimeoutMs?: number | undefined;
  /**
   * The timeout of a call, including retries. Default: 10 seconds. A member that has lost its quorum fails a request
   * with an error after 7 seconds. The default is longer than that, so you get the member's error instead of a timeout
   * in the client. The timeout does not apply to streams or to long-running methods such as `Defragment`.
   */
  readonly requestTimeoutMs?: number | undefined;
  /**
   * The minimum interval between keepalive pings. Default: 10 seconds. Lower values are raised to 10 seconds, because
   * servers disconnect clients that ping too often. The client pings a member only when calls are open and the
   * connection is idle.
   */
  readonly keepaliveTimeMs?: number | undefined;
  /**
   * How long to wait for the response to a ping. Default: 5 seconds, or up to 20 while the connection renews leases and
   * no new connection succeeds.
   */
  readonly keepaliveTimeoutMs?: number | undefined;
  /**
   * Headers to send with every call, including logins. If you pass a function that returns the headers, the client runs
   * it for each call.
   */
  readonly headers?: CallHeaders | (() => CallHeaders) | undefined;
  /** Default: nothing is logged. */
  readonly log?: Logger | undefined;
}

/** The channel options, extended with callbacks and application loggers. */
export interface ClientChannelOptions extends Omit<ChannelOptions, 'tls' | 'log'> {
  /**
   * The client certificate (`cert`, `key`) and the trusted CAs (`ca`), as paths or PEM. Files are reloaded when they
   * change. With `isSelfSigned: true`, the client accepts any server certificate. You can also pass a function that
   * returns these settings. The client calls it for each new connection.
   *
   * With this option, the client rejects an `http://` endpoint, and skips any that it discovers.
   */
  readonly tls?: TlsSettings | (() => TlsSettings | Promise<TlsSettings>) | undefined;
  /** Receives log messages about connections, retries, logins and restores. Default: nothing is logged. */
  readonly log?: ClientLogger | Logger | undefined;
}

export const channelDefaults = {
  endpoints: '127.0.0.1:2379',
  dialTimeoutMs: 5_000,
  requestTimeoutMs: 10_000,
  keepaliveTimeoutMs: 5_000,
} as const;

const durationOptions = [
  'syncIntervalMs',
  'dialTimeoutMs',
  'requestTimeoutMs',
  'keepaliveTimeMs',
  'keepaliveTimeoutMs',
] as const satisfies readonly (keyof ChannelOptions)[];

export function checkDurations(options: ClientChannelOptions): void {
  for (const name of durationOptions) checkMilliseconds(name, options[name] ?? 0);
}
