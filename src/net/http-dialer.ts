/**
 * Dials an HTTP server: directly or through a proxy, with or without TLS.
 *
 * As in Go, a request without TLS is handed to an HTTP proxy with its absolute URL. All others use a tunnel.
 */
import type { OnReadOpts, Socket } from 'node:net';
import type { NetAddress } from './address.js';
import { dial } from './dial.js';
import { type ProxyServer, proxyAuthHeader, proxyFor } from './proxy-rules.js';
import type { SecureDialing } from './tls/secure-dialing.js';

export interface HttpOrigin extends NetAddress {
  /** Value of the `Host` header. */
  readonly authority: string;
}

export interface HttpDialerOptions {
  readonly dialing: SecureDialing;
  /** Default: the proxy set by environment variables. */
  readonly proxy?: ProxyServer | 'none' | undefined;
  /** The name that the server's certificate must be valid for. Default: its host. */
  readonly serverName?: string | undefined;
}

export class HttpDialer {
  readonly server: HttpOrigin;
  readonly #options: HttpDialerOptions;
  readonly #proxy: ProxyServer | undefined;
  /** The error from choosing a proxy, if any. `dial` throws it. */
  readonly #proxyError: unknown;

  constructor(server: HttpOrigin, options: HttpDialerOptions) {
    this.server = server;
    this.#options = options;
    const { proxy } = options;
    if (proxy === 'none' || server.path !== '') return;
    try {
      this.#proxy = proxy ?? proxyFor(server, server.secure ? 'https' : 'http');
    } catch (cause) {
      this.#proxyError = cause;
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
    return { Host: this.server.authority, ...(this.#proxy && this.#isForwarded && proxyAuthHeader(this.#proxy)) };
  }

  async dial(signal: AbortSignal, onread?: OnReadOpts): Promise<Socket> {
    if (this.#proxyError !== undefined) throw this.#proxyError;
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
