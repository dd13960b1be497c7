/** Sends HTTP requests along their routes with `node:http`, which takes 5 ms to load. */
import {
  Agent,
  type ClientRequest,
  type IncomingMessage,
  type OutgoingHttpHeaders,
  type RequestOptions,
  request,
} from 'node:http';
import type { Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import type { HttpRoute } from './http-route.js';

export interface RequestHead {
  readonly method: string;
  readonly path: string;
  readonly headers?: OutgoingHttpHeaders;
  readonly signal?: AbortSignal | undefined;
}

/** As in Go's default transport. Most callers give up sooner. */
const dialTimeoutMsDefault = 30_000;

interface RouteAgentOptions {
  /** Whether connections are reused. */
  readonly keepAlive?: boolean;
  /** Includes the TLS handshake. */
  readonly dialTimeoutMs?: number | undefined;
}

export class RouteAgent extends Agent {
  readonly #dials = new Set<AbortController>();
  readonly #dialTimeoutMs: number;

  constructor({ keepAlive = false, dialTimeoutMs = dialTimeoutMsDefault }: RouteAgentOptions = {}) {
    super({ keepAlive });
    this.#dialTimeoutMs = dialTimeoutMs;
  }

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
    const sent = this.#request(options, answered);
    if (dialing === undefined) return sent;
    // A destroyed request emits no event until it has a socket.
    sent.destroy = (error) => {
      dialing?.abort(error);
      return Object.getPrototypeOf(sent).destroy.call(sent, error);
    };
    return sent;
  }

  /** Node throws if a header or the path has a character that it cannot send. Such a request fails like a dial instead. */
  #request(options: RequestOptions, answered: (response: IncomingMessage) => void): ClientRequest {
    try {
      return request(options, answered);
    } catch (cause) {
      const failing = { agent: this, connect: () => Promise.reject(cause) };
      return request(failing);
    }
  }

  async #dial(route: HttpRoute, dialing: AbortController): Promise<Socket> {
    const late = setTimeout(
      () => dialing.abort(new Error(`dial tcp ${route.server.authority}: i/o timeout`)),
      this.#dialTimeoutMs,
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
