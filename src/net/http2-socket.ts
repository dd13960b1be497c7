/**
 * Connects a socket to its HTTP/2 state machine: feeds it incoming chunks, writes its output once per turn, and applies
 * backpressure in both directions.
 *
 * If the kernel stops taking output, the connection stops producing it (`sender.blocked`). If replies still pile up, a
 * server no longer reads the socket. A peer that reads nothing for `stalledReplyMs` is disconnected.
 */
import type { Socket } from 'node:net';
import { type Bytes, plainBytes } from '../base/bytes.js';
import { type Connection, pingTimeoutReason } from '../wire/http2/connection.js';
import type { Stream } from '../wire/http2/stream.js';
import type { PacedInput } from '../wire/transit/paced-input.js';
import { type OnChunk, readChunks, writeChunk } from './accepted-socket.js';
import { isEncrypted } from './socket-info.js';
import type { Flushable, Turn } from './turn.js';

/** Reading stops while the socket's write queue exceeds this. */
const unreadBytesMax = 1_048_576;
/** If our own client takes longer than this for a chunk, it reads on in the next turn. A server has `InputPacer`. */
const chunkMsMax = 2;
/** The delay between `end` and `destroy`. Destroying a socket while the peer still sends would lose our last bytes. */
const lingerMs = 1_000;
/** Like `lingerMs`, for a peer that violated the protocol. Its socket is no longer read. */
const failedLingerMs = 300;

/** The state machine behind a socket: `ServerConnection` or `ClientConnection`. */
export interface Http2Machine<S extends Stream> {
  readonly http2: Connection<S>;
  /** True if a timeout is due soon, so `tick` must be called frequently. */
  readonly needsFrequentTicks?: boolean;
  receive(chunk: Bytes, nowMs: number): void;
  takeOutput(): Bytes[];
  /** Reports how much output the socket still holds. */
  flushed?(socketBytes: number): void;
  /** True if the connection holds more than its part of the server's memory. */
  readonly isOverdrawn?: boolean;
  tick(nowMs: number): void;
  /** Called when the socket has closed. `byPeer` is false if this side closed it. */
  lost(byPeer: boolean): void;
  /** Starts a graceful shutdown. */
  drain(): void;
}

/**
 * Whether the other side has closed the connection, or the kernel has found it dead. etcd treats both as a
 * cancellation. If this side has closed it, the client may retry its calls elsewhere.
 */
export const hasPeerClosed = ({ readableEnded, errored }: Pick<Socket, 'readableEnded' | 'errored'>): boolean =>
  readableEnded || errored !== null;

export class Http2Socket<S extends Stream> implements Flushable {
  /** Called after input if the state machine `needsFrequentTicks`. */
  onUrgent: (() => void) | undefined;
  /**
   * The TCP socket to reset if the peer stops responding. After a normal close, the kernel would go on retransmitting
   * requests, which could then be applied after the caller's later ones.
   */
  socketToReset: Socket | undefined;
  #machine: Http2Machine<S> | undefined;
  /** When the length of the socket's write queue last changed, and its length then. */
  #progressMs = 0;
  #queuedBytes = 0;
  #ended = false;
  readonly #isSecure: boolean;
  #input: PacedInput<Buffer> | undefined;

  constructor(
    readonly socket: Socket,
    readonly turn: Turn,
    readonly nowMs: () => number,
    readonly onClose: (socket: Http2Socket<S>) => void,
  ) {
    this.#isSecure = isEncrypted(socket);
  }

  /** Starts passing the socket's bytes to the machine. With `pace`, they may have to wait for their turn. */
  attach(machine: Http2Machine<S>, pace?: (onChunk: OnChunk) => PacedInput<Buffer> | undefined): void {
    this.#machine = machine;
    const { socket } = this;
    socket.setNoDelay(true);
    const onChunk: OnChunk = (chunk) => this.receive(plainBytes(chunk));
    if (pace === undefined) readChunks(socket, onChunk);
    else this.#input = pace(onChunk);
    socket.on('end', () => socket.end());
    socket.on('error', () => socket.destroy());
    socket.on('close', () => {
      machine.lost(hasPeerClosed(socket));
      this.turn.begin();
      this.onClose(this);
    });
  }

  /** Processes bytes from the socket. Callers with their own read buffer call this directly, and may reuse it. */
  readonly receive = (chunk: Bytes): void => {
    const machine = this.#machine;
    if (machine === undefined) return;
    const nowMs = this.nowMs();
    machine.receive(chunk, nowMs);
    if (machine.needsFrequentTicks === true) this.onUrgent?.();
    this.turn.begin();
    if (!machine.http2.isServer && this.nowMs() - nowMs > chunkMsMax) this.#yieldToOthers();
    if (machine.http2.finished) this.turn.markDirty(this);
    if (this.#shouldPauseReads(machine)) this.socket.pause();
  };

  /**
   * Whether to stop reading from a client that keeps sending frames without reading the replies. Queued response data
   * does not count, because new calls are refused if there is too much of it, and keep-alives must still get through.
   *
   * Our own client always reads, because its queue holds requests. If both sides waited for the other one to read,
   * neither ever would.
   */
  #shouldPauseReads(machine: Http2Machine<S>): boolean {
    const { isServer, sender } = machine.http2;
    if (!isServer || !sender.blocked) return false;
    const bytesMax = machine.isOverdrawn === true ? 4 * sender.limits.outputBytesMax : unreadBytesMax;
    return this.socket.writableLength > bytesMax;
  }

  /** Pauses this socket for one turn, so that it cannot starve other sockets with megabytes of input. */
  #yieldToOthers(): void {
    this.socket.pause();
    setImmediate(() => {
      if (!this.#ended) this.socket.resume();
    });
  }

  get machine(): Http2Machine<S> | undefined {
    return this.#machine;
  }

  /** Writes pending output until it is drained or the socket applies backpressure. */
  flush(): void {
    const machine = this.#machine;
    if (machine === undefined || this.socket.destroyed) return;
    const { sender } = machine.http2;
    do {
      const wasIdle = this.#isSecure && this.socket.writableLength === 0;
      this.#write(machine.takeOutput());
      // Usually the kernel takes everything immediately, and the next connection can reuse the same memory. TLS copies
      // the bytes while encrypting them.
      if (wasIdle || this.socket.writableLength === 0) sender.output.written();
      if (this.#isFull(machine)) this.#block(machine);
      else if (sender.queuedBytes > 0) sender.pump();
    } while (!sender.blocked && sender.output.pendingBytes > 0);
    if (machine.http2.finished && sender.output.pendingBytes === 0) this.#finish();
    machine.flushed?.(this.socket.writableLength);
  }

  #isFull({ http2 }: Http2Machine<S>): boolean {
    return this.socket.writableLength > http2.sender.limits.outputBytesMax / 2;
  }

  #write(chunks: readonly Bytes[]): void {
    if (chunks.length === 0 || this.#ended) return;
    if (chunks.length === 1) {
      writeChunk(this.socket, chunks[0] as Bytes, this.#onWritten);
      return;
    }
    this.socket.cork();
    for (const chunk of chunks) this.socket.write(chunk, this.#onWritten);
    this.socket.uncork();
  }

  /** Node emits `drain` only above its own threshold, and the budget may set a lower one. */
  readonly #onWritten = (): void => {
    if (this.#machine !== undefined && this.socket.writableLength === 0) this.#onDrain(this.#machine);
  };

  #block(machine: Http2Machine<S>): void {
    const { sender } = machine.http2;
    if (!sender.blocked) this.#progressMs = this.nowMs();
    sender.blocked = true;
    if (this.#shouldPauseReads(machine)) this.socket.pause();
  }

  #onDrain(machine: Http2Machine<S>): void {
    const { sender } = machine.http2;
    sender.output.written();
    if (!sender.blocked || this.#input !== undefined) machine.flushed?.(0);
    if (!sender.blocked) return;
    if (this.#input === undefined) this.#unblock(machine);
    else this.#input.drained(() => this.#unblock(machine));
  }

  #unblock(machine: Http2Machine<S>): void {
    const { sender } = machine.http2;
    // Control frames may have been written since. A busy client causes some in every turn, so a few must not count.
    if (this.socket.destroyed || this.#isFull(machine)) return;
    sender.blocked = false;
    this.socket.resume();
    sender.pump();
    this.flush();
    // Requests may have waited for this client to read.
    this.turn.begin();
  }

  #finish(): void {
    if (this.#ended) return;
    this.#ended = true;
    // A socket that has been shut down cannot be reset.
    if (this.socketToReset !== undefined && this.#machine?.http2.failure === pingTimeoutReason && this.socket.writable)
      return void this.socketToReset.resetAndDestroy();
    this.socket.end();
    // After a protocol violation, the peer may still have megabytes in flight that are not worth reading.
    const hasFailed = this.#machine?.http2.failure !== '';
    if (hasFailed) this.socket.pause();
    setTimeout(() => this.socket.destroy(), hasFailed ? failedLingerMs : lingerMs).unref();
  }

  tick(nowMs: number): void {
    const machine = this.#machine;
    if (machine === undefined) return;
    const { http2 } = machine;
    http2.isInputWaiting = this.#input?.isWaiting === true;
    machine.tick(nowMs);
    if (this.socket.writableLength === 0) http2.sender.output.written();
    if (http2.sender.blocked) this.#closeIfStalled(nowMs, http2.limits.stalledReplyMs);
    if (http2.finished && !this.#ended) this.turn.markDirty(this);
  }

  #closeIfStalled(nowMs: number, timeoutMs: number): void {
    const queuedBytes = this.socket.writableLength;
    if (queuedBytes !== this.#queuedBytes) {
      this.#queuedBytes = queuedBytes;
      this.#progressMs = nowMs;
    } else if (nowMs - this.#progressMs >= timeoutMs) this.socket.destroy();
  }
}
