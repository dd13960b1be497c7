/**
 * Client connections: sockets driven by `ClientConnection`, with their own clock and turn.
 *
 *     const dialer = new Dialer();
 *     const connection = await dialer.dial({ host: '127.0.0.1', port: 2379 });
 *     connection.call(head, message, events);
 *     ...
 *     dialer.close();
 *
 * All calls made in one turn of the event loop are sent in one socket write.
 */
import type { OnReadOpts, Socket } from 'node:net';
import { performance } from 'node:perf_hooks';
import type { ConnectionOptions } from 'node:tls';
import type { Bytes } from '../base/bytes.js';
import { dial } from '../net/dial.js';
import { Http2Socket } from '../net/http2-socket.js';
import { proxyFor } from '../net/proxy-rules.js';
import { Turn } from '../net/turn.js';
import { ClientConnection, type ClientLimits } from '../wire/grpc/client.js';
import type { ClientCall } from '../wire/grpc/client-call.js';
import { ChunkPool } from '../wire/http2/output.js';

export interface Target {
  readonly host?: string;
  readonly port?: number;
  /** Path of a unix socket, instead of host and port. */
  readonly path?: string;
  /**
   * Makes the connection secure. `ca` must have signed the server's certificate, which must be valid for `servername`,
   * or for `host` if that is not given. `cert` and `key` are presented to servers that request a client certificate.
   */
  readonly tls?: ConnectionOptions;
  /** The timeout for connecting. The default allows for very slow servers. */
  readonly dialTimeoutMs?: number;
  readonly limits?: Partial<ClientLimits>;
  /** If true, the connection does not keep the process alive. */
  readonly isBackground?: boolean;
  /** Called when the connection is lost, or the server accepts no more calls on it. */
  readonly onGone?: (reason: string) => void;
}

const tickMs = 25;
const defaultTimeoutMs = 180_000;
const readBufferBytes = 65_536;
/** A client keeps at most 1 MiB of output chunks, because a program may have many clients. */
const idleChunksMax = 16;
/** Gates the use of TCP resets, which are untested on Bun and Deno. */
const isNode = !('bun' in process.versions || 'deno' in process.versions);

const timeoutText = 'context deadline exceeded';
const closedEarlyText = 'the server closed the connection before responding';
const tlsHint = '; it may require TLS: try https://';
/** A hint for error messages, because the server's TLS alert can be lost and some servers send none. */
const certificateHint = '; it may have rejected the client certificate';

export class Dialer {
  readonly turn: Turn;
  readonly #pool = new ChunkPool(idleChunksMax);
  /** All sockets read into this buffer, one at a time. It is not a `Buffer`, because `slice` must return a copy. */
  readonly #readBuffer = new Uint8Array(readBufferBytes);
  readonly #h2Sockets = new Set<Http2Socket<ClientCall>>();
  readonly #sockets = new Set<Socket>();
  /** Connection attempts in progress. */
  readonly #dials = new Set<AbortController>();
  readonly #ownsTimer: boolean;
  #timer: NodeJS.Timeout | undefined;

  /** With `ownsTimer` false, the caller must call `tick` while calls are open. Idle connections then cost nothing. */
  constructor(turn = new Turn(), ownsTimer = true) {
    this.turn = turn;
    this.#ownsTimer = ownsTimer;
  }

  nowMs = (): number => performance.now();

  /** Connects, and resolves once the server has responded. Rejects with the reason if the connection fails. */
  async dial(target: Target): Promise<ClientConnection> {
    const controller = new AbortController();
    const timer = setTimeout(() => controller.abort(new Error(timeoutText)), target.dialTimeoutMs ?? defaultTimeoutMs);
    if (target.isBackground) timer.unref();
    this.#dials.add(controller);
    try {
      let machine: Http2Socket<ClientCall> | undefined;
      const { socket, tcp } = await this.#connect(target, controller.signal, (chunk) => machine?.receive(chunk));
      return await new Promise((resolve, reject) => {
        let isReady = false;
        const ready = () => {
          isReady = true;
          resolve(connection);
        };
        machine = new Http2Socket<ClientCall>(socket, this.turn, this.nowMs, (closed) => {
          this.#h2Sockets.delete(closed);
          this.#sockets.delete(socket);
          if (isReady) target.onGone?.(connection.http2.failure);
          else reject(new Error(`${closedEarlyText}${target.tls === undefined ? tlsHint : certificateHint}`));
        });
        machine.socketToReset = tcp;
        const connection = this.#newConnection(machine, target, ready);
        socket.once('error', reject);
        this.#attach(machine, connection);
        const abort = () => socket.destroy(controller.signal.reason);
        if (controller.signal.aborted) abort();
        else controller.signal.addEventListener('abort', abort);
      });
    } finally {
      clearTimeout(timer);
      this.#dials.delete(controller);
    }
  }

  #newConnection(machine: Http2Socket<ClientCall>, { onGone, limits }: Target, ready: () => void): ClientConnection {
    const wake = () => this.turn.markDirty(machine);
    const host = { pool: this.#pool, nowMs: this.nowMs(), wake, ready, ...(onGone && { goAwayReceived: onGone }) };
    return new ClientConnection(host, limits);
  }

  /** Attaches the HTTP/2 connection to its connected socket. */
  #attach(machine: Http2Socket<ClientCall>, connection: ClientConnection): void {
    this.#h2Sockets.add(machine);
    this.#sockets.add(machine.socket);
    machine.attach(connection);
    // Flush the HTTP/2 preface, which was queued before the socket existed.
    this.turn.markDirty(machine);
    if (this.#ownsTimer) this.#timer ??= setInterval(() => this.tick(this.nowMs()), tickMs).unref();
  }

  async #connect(
    target: Target,
    signal: AbortSignal,
    onData: (chunk: Bytes) => void,
  ): Promise<{ socket: Socket; tcp: Socket | undefined }> {
    const { host = '127.0.0.1', port = 2379, path, isBackground = false } = target;
    const onread: OnReadOpts = {
      buffer: this.#readBuffer,
      callback: (length) => {
        onData(this.#readBuffer.subarray(0, length));
        return true;
      },
    };
    const tls = target.tls && { ALPNProtocols: ['h2'], ...target.tls };
    let tcp: Socket | undefined;
    const onTcp = isNode
      ? (socket: Socket) => {
          tcp = socket;
        }
      : undefined;
    const proxy = proxyFor({ host, port }, 'grpc');
    const socket = await dial({ host, port, path, tls, proxy, onread, onTcp, isBackground, signal });
    return { socket, tcp };
  }

  /** Checks all timeouts. Must be called a few times a second while there are calls. */
  tick(nowMs: number): void {
    for (const machine of this.#h2Sockets) machine.tick(nowMs);
  }

  /** Restarts the connections' clocks after an idle period without ticks. */
  resume(nowMs: number): void {
    for (const { machine } of this.#h2Sockets) machine?.http2.resumeClock(nowMs);
  }

  /** The sockets of all connections, for callers that need access to them. */
  sockets(): Iterable<Socket> {
    return this.#sockets.values();
  }

  /** Closes all connections. Calls in flight end with `unavailable`. */
  close(): void {
    for (const controller of this.#dials) controller.abort(new Error('the client is closed'));
    for (const socket of this.#sockets) socket.destroy();
    clearInterval(this.#timer);
    this.#timer = undefined;
  }
}
