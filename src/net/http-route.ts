/**
 * How HTTP requests reach a server: directly or through a proxy, with or without TLS.
 *
 * As in Go, a request without TLS is handed to an HTTP proxy with its whole URL. All others use a tunnel.
 */
import { Agent, type ClientRequest, type IncomingMessage, type OutgoingHttpHeaders, request } from 'node:http';
import type { OnReadOpts, Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import type { NetAddress } from './address.js';
import { dial } from './dial.js';
import { loginHeader, type ProxyServer, proxyFor } from './proxy-rules.js';
import type { SecureDialing } from './tls/secure-dialing.js';

export interface HttpServer extends NetAddress {
  /** Value of the `Host` header. */
  readonly authority: string;
}

export interface RouteOptions {
  readonly dialing: SecureDialing;
  /** Default: the proxy set by environment variables. */
  readonly proxy?: ProxyServer | 'none' | undefined;
  /** The name that the server's certificate must be valid for. Default: its host. */
  readonly serverName?: string | undefined;
}

export class HttpRoute {
  readonly server: HttpServer;
  readonly #options: RouteOptions;
  readonly #proxy: ProxyServer | undefined;
  /** The error to report instead of connecting, if any. */
  readonly #refusal: unknown;

  constructor(server: HttpServer, options: RouteOptions) {
    this.server = server;
    this.#options = options;
    const { proxy } = options;
    if (proxy === 'none' || server.path !== '') return;
    try {
      this.#proxy = proxy ?? proxyFor(server, server.secure ? 'https' : 'http');
    } catch (cause) {
      this.#refusal = cause;
    }
  }

  get #isForwarded(): boolean {
    return this.#proxy !== undefined && this.#proxy.protocol !== 'socks5' && !this.server.secure;
  }

  /** Returns the target for the request line. It is an absolute URL if a proxy forwards the request. */
  target(path: string): string {
    return this.#isForwarded ? `http://${this.server.authority}${path}` : path;
  }

  /** The headers that each request needs. */
  get headers(): Readonly<Record<string, string>> {
    return { Host: this.server.authority, ...(this.#proxy && this.#isForwarded && loginHeader(this.#proxy)) };
  }

  async dial(signal: AbortSignal, onread?: OnReadOpts): Promise<Socket> {
    if (this.#refusal !== undefined) throw this.#refusal;
    const { host, port, path, secure } = this.server;
    const { dialing, serverName = path === '' ? host : 'localhost' } = this.#options;
    const proxy = this.#proxy;
    return dial({
      ...{ host, port, path, proxy, signal, isForwarded: this.#isForwarded, ...dialing.from },
      ...(onread && { onread }),
      tls: secure ? dialing.to(serverName) : undefined,
      proxyTls: proxy?.protocol === 'https' ? dialing.to(proxy.host) : undefined,
    });
  }
}

export interface RequestHead {
  readonly method: string;
  readonly path: string;
  readonly headers?: OutgoingHttpHeaders;
  readonly signal?: AbortSignal | undefined;
}

/** As in Go's default transport. Most callers give up sooner. */
const dialMsMax = 30_000;

/** Sends requests along their routes. With `keepAlive`, it reuses connections. */
export class RouteAgent extends Agent {
  readonly #dials = new Set<AbortController>();

  /** Opens a request whose body the caller writes. It emits 'socket' when the connection is established. */
  open(route: HttpRoute, head: RequestHead, answered: (response: IncomingMessage) => void): ClientRequest {
    const { host, port, path, secure } = route.server;
    let dialing: AbortController | undefined;
    const options = {
      ...head,
      // The agent uses this as the key of its connection pool.
      host: `${secure ? 'tls' : 'tcp'} ${host} ${port} ${path}`,
      path: route.target(head.path),
      headers: { ...route.headers, ...head.headers },
      agent: this,
      connect: () => {
        dialing = new AbortController();
        if (head.signal?.aborted === true) dialing.abort(head.signal.reason);
        return this.#dial(route, dialing);
      },
    };
    const sent = request(options, answered);
    if (dialing === undefined) return sent;
    // A destroyed request emits no event until it has a socket.
    sent.destroy = (error) => {
      dialing?.abort(error);
      return Object.getPrototypeOf(sent).destroy.call(sent, error);
    };
    return sent;
  }

  async #dial(route: HttpRoute, dialing: AbortController): Promise<Socket> {
    const late = setTimeout(
      () => dialing.abort(new Error(`dial tcp ${route.server.authority}: i/o timeout`)),
      dialMsMax,
    );
    this.#dials.add(dialing);
    try {
      return await route.dial(dialing.signal);
    } finally {
      clearTimeout(late);
      this.#dials.delete(dialing);
    }
  }

  override destroy(): void {
    for (const dialing of this.#dials) dialing.abort();
    super.destroy();
  }

  override createConnection(options: object, done?: (error: Error | null, socket: Duplex) => void): undefined {
    const { connect } = options as { connect: () => Promise<Duplex> };
    connect().then((socket) => done?.(null, socket), done as (error: unknown) => void);
  }
}
