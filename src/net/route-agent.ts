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
  open(route: HttpRoute, head: RequestHead, onResponse: (response: IncomingMessage) => void): ClientRequest {
    const { host, port, path, secure } = route.server;
    let dialAbort: AbortController | undefined;
    const options = {
      ...head,
      // The agent uses this as the key of its connection pool.
      host: `${secure ? 'tls' : 'tcp'} ${host} ${port} ${path}`,
      path: route.target(head.path),
      headers: { ...route.headers, ...head.headers },
      agent: this,
      connect: () => {
        dialAbort = new AbortController();
        if (head.signal?.aborted === true) dialAbort.abort(head.signal.reason);
        return this.#dial(route, dialAbort);
      },
    };
    const sent = this.#request(options, onResponse);
    if (dialAbort === undefined) return sent;
    // A destroyed request emits no event until it has a socket.
    sent.destroy = (error) => {
      dialAbort?.abort(error);
      return Object.getPrototypeOf(sent).destroy.call(sent, error);
    };
    return sent;
  }

  /** Node throws if a header or the path has a character that it cannot send. Such a request fails like a dial instead. */
  #request(options: RequestOptions, onResponse: (response: IncomingMessage) => void): ClientRequest {
    try {
      return request(options, onResponse);
    } catch (cause) {
      const failing = { agent: this, connect: () => Promise.reject(cause) };
      return request(failing);
    }
  }

  async #dial(route: HttpRoute, dialAbort: AbortController): Promise<Socket> {
    const timer = setTimeout(
      () => dialAbort.abort(new Error(`dial tcp ${route.server.authority}: i/o timeout`)),
      this.#dialTimeoutMs,
    );
    this.#dials.add(dialAbort);
    try {
      return await route.dial(dialAbort.signal);
    } finally {
      clearTimeout(timer);
      this.#dials.delete(dialAbort);
    }
  }

  override destroy(): void {
    for (const dialAbort of this.#dials) dialAbort.abort();
    super.destroy();
  }

  override createConnection(options: object, done?: (error: Error | null, socket: Duplex) => void): undefined {
    const { connect } = options as { connect: () => Promise<Duplex> };
    connect().then((socket) => done?.(null, socket), done as (error: unknown) => void);
  }
}
