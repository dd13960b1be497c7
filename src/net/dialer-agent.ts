/** A `node:http` agent that connects through an `HttpDialer`. Loading `node:http` takes 5 ms. */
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
import type { HttpDialer } from './http-dialer.js';

export interface RequestHead {
  readonly method: string;
  readonly path: string;
  readonly headers?: OutgoingHttpHeaders;
  readonly signal?: AbortSignal | undefined;
}

/** As in Go's default transport. Most callers give up sooner. */
const dialTimeoutMsDefault = 30_000;

interface DialerAgentOptions {
  /** Whether connections are reused. */
  readonly keepAlive?: boolean;
  /** The dial timeout, including the TLS handshake. */
  readonly dialTimeoutMs?: number | undefined;
}

export class DialerAgent extends Agent {
  readonly #dials = new Set<AbortController>();
  readonly #dialTimeoutMs: number;

  constructor({ keepAlive = false, dialTimeoutMs = dialTimeoutMsDefault }: DialerAgentOptions = {}) {
    super({ keepAlive });
    this.#dialTimeoutMs = dialTimeoutMs;
  }

  /** Opens a request whose body the caller writes. It emits 'socket' when the connection is established. */
  open(dialer: HttpDialer, head: RequestHead, onResponse: (response: IncomingMessage) => void): ClientRequest {
    const { host, port, path, secure } = dialer.server;
    let dialAbort: AbortController | undefined;
    const options = {
      ...head,
      // The agent uses this as the key of its connection pool.
      host: `${secure ? 'tls' : 'tcp'} ${host} ${port} ${path}`,
      path: dialer.target(head.path),
      headers: { ...dialer.headers, ...head.headers },
      agent: this,
      connect: () => {
        dialAbort = new AbortController();
        if (head.signal?.aborted === true) dialAbort.abort(head.signal.reason);
        return this.#dial(dialer, dialAbort);
      },
    };
    const clientRequest = this.#request(options, onResponse);
    if (dialAbort === undefined) return clientRequest;
    // Abort the dial too, because a destroyed request emits no event until it has a socket.
    clientRequest.destroy = (error) => {
      dialAbort?.abort(error);
      return Object.getPrototypeOf(clientRequest).destroy.call(clientRequest, error);
    };
    return clientRequest;
  }

  /** Creates the request. If Node throws for an invalid header or path, the request emits that as a dial error. */
  #request(options: RequestOptions, onResponse: (response: IncomingMessage) => void): ClientRequest {
    try {
      return request(options, onResponse);
    } catch (cause) {
      const failing = { agent: this, connect: () => Promise.reject(cause) };
      return request(failing);
    }
  }

  async #dial(dialer: HttpDialer, dialAbort: AbortController): Promise<Socket> {
    const timer = setTimeout(
      () => dialAbort.abort(new Error(`dial tcp ${dialer.server.authority}: i/o timeout`)),
      this.#dialTimeoutMs,
    );
    this.#dials.add(dialAbort);
    try {
      return await dialer.dial(dialAbort.signal);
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
