/**
 * Serves HTTP/1.1, and presents each request as an `Exchange`.
 *
 *     const server = new Http1Server(serve, http1Limits(maxRequestBytes), turn);
 *     server.connect(socket);     // for each connection; `Listener` does this
 *     server.close();             // no further requests
 */
import { performance } from 'node:perf_hooks';
import type { Duplex } from 'node:stream';
import type { Receiver } from '../../http/exchange.js';
import type { Http1Client } from '../../rpc/clients/connections.js';
import type { TransitBudget } from '../../wire/transit/budget.js';
import { connectionInfoOf } from '../socket-info.js';
import { Turn } from '../turn.js';
import { Ticker } from '../wake-ups.js';
import { Http1Connection } from './connection.js';
import type { Http1Exchange } from './exchange.js';
import { ResponseHeadCache } from './response-head.js';

export type Http1Limits = {
  /** Handlers that need the entire body reject a larger one with 413. */
  readonly bodyBytesMax: number;
  /** Timeout for the headers of a request. It keeps slow senders from holding connections open. */
  readonly headersTimeoutMs: number;
  /** Timeout for receiving a complete request. Long-lived requests are exempt. */
  readonly requestTimeoutMs: number;
  /** If true, each body chunk resets the request timeout, so a slow snapshot times out only if it stalls. */
  readonly renewsTimeout?: boolean;
  /** How long a connection may be idle between requests. Go's server sets no limit. */
  readonly idleMs: number;
  /**
   * A FIN that arrives this long after the request cancels it, as any FIN does in Go's server. An earlier FIN is
   * treated as a half-close, which TCP cannot distinguish from a close. By default, a FIN never cancels.
   */
  readonly halfCloseMs?: number | undefined;
};

const overheadBytes = 512 * 1024;
const tickMs = 500;

/** Returns the default limits for a value of `--max-request-bytes`. */
export function http1Limits(requestBytesMax: number): Http1Limits {
  // JSON makes a request a third larger because of base64, and field names add to that.
  const bodyBytesMax = requestBytesMax * 2 + overheadBytes;
  return { bodyBytesMax, headersTimeoutMs: 10_000, requestTimeoutMs: 60_000, idleMs: 300_000, halfCloseMs: 200 };
}

/** Like `Serve`, but with access to the HTTP/1-specific methods of the exchange. */
export type Http1Serve = (exchange: Http1Exchange) => Receiver;

/** What the connections of a server share. */
export interface Http1Deps {
  readonly serve: Http1Serve;
  readonly limits: Http1Limits;
  readonly turn: Turn;
  readonly transit: TransitBudget | undefined;
  /** The time of the last tick. */
  readonly nowMs: number;
  /** The time of the last tick, formatted for the `Date` header. */
  readonly date: string;
  readonly responseHeads: ResponseHeadCache;
  closed(connection: Http1Connection): void;
}

export class Http1Server implements Http1Deps {
  nowMs = performance.now();
  date = new Date().toUTCString();
  readonly responseHeads = new ResponseHeadCache();
  readonly #connections = new Set<Http1Connection>();
  #timer: Ticker | undefined;
  #isClosing = false;

  constructor(
    readonly serve: Http1Serve,
    readonly limits: Http1Limits,
    readonly turn = new Turn(),
    /** Only ports for clients have a budget, because peers and probes must never wait. */
    readonly transit: TransitBudget | undefined = undefined,
    /** The member's list of clients, which may include those of other ports. */
    readonly clients: Set<Http1Client> | undefined = undefined,
  ) {}

  connect(socket: Duplex): void {
    this.#timer ??= new Ticker(Math.min(tickMs, this.limits.requestTimeoutMs), () => this.#tick()).unref();
    if (this.#connections.size === 0) this.#tick();
    const connection = new Http1Connection(this, socket, connectionInfoOf(socket));
    this.#connections.add(connection);
    this.clients?.add(connection);
    if (this.#isClosing) connection.closeWhenIdle();
  }

  closed(connection: Http1Connection): void {
    this.#connections.delete(connection);
    this.clients?.delete(connection);
  }

  /** Ends idle connections now, and the others after their current response. */
  close(): void {
    this.#isClosing = true;
    for (const connection of this.#connections) connection.closeWhenIdle();
  }

  #tick(): void {
    this.nowMs = performance.now();
    this.date = new Date().toUTCString();
    for (const connection of this.#connections) connection.tick(this.nowMs);
    if (!this.#isClosing || this.#connections.size > 0) return;
    this.#timer?.stop();
    this.#timer = undefined;
  }
}
