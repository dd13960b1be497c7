/**
 * The ports of a server: for other members, for clients, for HTTP only, and for metrics.
 *
 * They are bound before anything is written, so that a busy port cannot leave a half-finished start. Connections are
 * held until the server can serve them.
 */
import type { Logger } from '../base/logger.js';
import type { Serve } from '../http/exchange.js';
import type { StartingPort } from '../http/starting-port.js';
import { withoutBrowsers } from '../http/web-pages.js';
import { isSecure, type NetAddress } from '../net/address.js';
import type { ConnectionLimiter } from '../net/connection-limiter.js';
import { type Http1Limits, type Http1Serve, Http1Server } from '../net/http1/server.js';
import { Listener } from '../net/listener.js';
import { checkHttp2Ciphers } from '../net/tls/cipher-suites.js';
import { hasCertificate, type TlsSettings } from '../net/tls/tls-settings.js';
import { tlsWarnings } from '../net/tls/tls-warnings.js';
import type { Turn } from '../net/turn.js';
import type { Server } from '../server/server.js';
import { asListenerError } from './listener-error.js';
import type { MemberUrls } from './logging/lifecycle-log.js';

/** The idle timeout of peer connections. Requests have no overall timeout, because snapshots can be slow. */
const peerIdleMs = 60_000;

/** TLS settings for clients and peers. HTTP-only and metrics URLs use the client settings. */
export interface MemberTls {
  readonly client?: TlsSettings | undefined;
  readonly peer?: TlsSettings | undefined;
}

export interface PortsDeps {
  readonly log: Logger;
  readonly turn: Turn;
  readonly limits: Http1Limits;
  /** Separate limits for client connections and for all other connections. */
  readonly clients: ConnectionLimiter;
  readonly others: ConnectionLimiter;
  readonly reusePort: boolean;
  /** If true, the open ports do not keep the process alive. */
  readonly isBackground: boolean;
}

export class Ports {
  readonly #limits: Http1Limits;
  readonly #turn: Turn;
  readonly #peer: Listener;
  readonly #client: Listener;
  readonly #clientHttp: Listener;
  readonly #metrics: Listener;
  #servePeers: Http1Serve | undefined;
  #serveMetrics: Serve | undefined;
  readonly peerAddresses: NetAddress[] = [];
  readonly clientAddresses: NetAddress[] = [];
  readonly clientHttpAddresses: NetAddress[] = [];
  /** The configured client URLs, with the ports that the system chose. */
  readonly clientUrls: string[] = [];

  constructor({ log, turn, limits, clients, others, reusePort, isBackground }: PortsDeps) {
    this.#limits = limits;
    this.#turn = turn;
    const common = { turn, warnings: tlsWarnings(log, 'client'), reusePort, isBackground };
    this.#peer = new Listener({
      // Accept in large batches: after this process stalls, new peer streams queue behind abandoned requests.
      acceptsAtOnce: 128,
      turn,
      connections: others,
      warnings: tlsWarnings(log, 'peer'),
      checksAddresses: true,
      isPriority: true,
      reusePort,
      isBackground,
    });
    this.#client = new Listener({ ...common, connections: clients });
    this.#clientHttp = new Listener({ ...common, connections: clients });
    this.#metrics = new Listener({ ...common, connections: others, checksAddresses: true, isPriority: true });
  }

  async bind(urls: MemberUrls, { client = {}, peer = {} }: MemberTls): Promise<void> {
    for (const url of urls.listenPeerUrls) this.peerAddresses.push(await this.#peer.listen({ url, tls: peer }));
    const { listenClientUrls, listenClientHttpUrls, listenMetricsUrls } = urls;
    const secureUrl = [...listenClientUrls, ...listenClientHttpUrls].find(isSecure);
    if (secureUrl !== undefined && !hasCertificate(client))
      throw new Error(
        `TLS key/cert (--cert-file, --key-file) must be provided for client url ${secureUrl} with HTTPS scheme`,
      );
    for (const url of listenClientUrls) {
      const address = await asListenerError(() => this.#client.listen({ url, tls: client }));
      this.clientAddresses.push(address);
      this.clientUrls.push(withPort(url, address.port));
    }
    if (listenClientUrls.some(isSecure)) await asListenerError(() => checkHttp2Ciphers(client));
    for (const url of listenClientHttpUrls)
      this.clientHttpAddresses.push(await asListenerError(() => this.#clientHttp.listen({ url, tls: client })));
    if (listenMetricsUrls.some(isSecure) && !hasCertificate(client))
      throw new Error('client TLS key/cert (--cert-file, --key-file) must be provided for metrics secure url');
    for (const url of listenMetricsUrls) await this.#metrics.listen({ url, tls: isSecure(url) ? client : undefined });
  }

  get unfinishedPeerHandshakes(): number {
    return this.#peer.unfinishedHandshakes;
  }

  /** Sets or replaces the peer port's handler. A member without data uses a temporary one until it has started. */
  servePeers(serve: Http1Serve): void {
    const isFirst = this.#servePeers === undefined;
    this.#servePeers = serve;
    if (!isFirst) return;
    const limits = {
      ...this.#limits,
      requestTimeoutMs: peerIdleMs,
      renewsTimeout: true,
      idleMs: peerIdleMs,
      // A message or snapshot that has arrived is useful even if its sender has disconnected.
      halfCloseMs: undefined,
    };
    // This must not refer to `serve`, which would keep the first server's state in memory after a repair.
    const latest: Http1Serve = withoutBrowsers((exchange) => (this.#servePeers as Http1Serve)(exchange));
    this.#peer.serve({ http1: new Http1Server(latest, limits, this.#turn) });
  }

  /** See `servePeers`. */
  serveMetrics(serve: Serve): void {
    const isFirst = this.#serveMetrics === undefined;
    this.#serveMetrics = serve;
    if (isFirst) this.#metrics.serve({ http1: this.#http1((exchange) => (this.#serveMetrics as Serve)(exchange)) });
  }

  get metricsHandler(): Serve | undefined {
    return this.#serveMetrics;
  }

  /** Serves the dashboard and the probes until `serveClients` or `standBy`, on the port that will have HTTP. */
  serveWhileStarting({ serve, servesPath }: StartingPort): void {
    const once: Http1Serve = (exchange) => {
      // The connection's next request may be one that must wait.
      exchange.keepAlive = false;
      return serve(exchange);
    };
    const listener = this.clientHttpAddresses.length > 0 ? this.#clientHttp : this.#client;
    listener.serveEarly({ http1: new Http1Server(once, this.#limits, this.#turn), servesPath });
  }

  serveClients({ grpc, http, services: { transit, connections } }: Server): void {
    const hasHttpPort = this.clientHttpAddresses.length > 0;
    const newServer = () => new Http1Server(http.client, this.#limits, this.#turn, transit, connections.http1);
    this.#client.serve({ grpc, ...(!hasHttpPort && { http1: newServer() }) });
    this.#clientHttp.serve({ http1: newServer(), isForClients: true });
  }

  /** Serves only HTTP on the client ports until `serveClients`, so that gRPC clients choose another member. */
  standBy(serve: Serve): void {
    for (const listener of [this.#client, this.#clientHttp]) listener.serve({ http1: this.#http1(serve) });
  }

  /** If `holds` is true, client connections wait for `serveClients` or `standBy`. Otherwise they are closed. */
  holdClients(holds: boolean): void {
    for (const listener of [this.#client, this.#clientHttp]) listener.hold(holds);
  }

  /** Serves calls in flight for up to `graceMs`, then closes all client connections. */
  async closeClientPorts(graceMs: number): Promise<void> {
    await Promise.all([this.#client.close(graceMs), this.#clientHttp.close(graceMs)]);
  }

  async close(): Promise<void> {
    await Promise.all([this.closeClientPorts(0), this.#peer.close(0), this.#metrics.close(0)]);
  }

  #http1(serve: Serve): Http1Server {
    return new Http1Server(serve, this.#limits, this.#turn);
  }
}

/** Replaces port 0 in a URL with the port that the system chose. */
function withPort(url: string, port: number): string {
  return port > 0 ? url.replace(/:0$/, `:${port}`) : url;
}
