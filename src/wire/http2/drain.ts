/**
 * The graceful shutdown of a server's connection, as in grpc-go.
 *
 *     server: GOAWAY that allows every stream, PING          GOAWAY that names the last stream
 *     client:                                      PING ack
 *
 * The client may have opened streams before it read the first GOAWAY. The ping ack proves that the client has seen that
 * GOAWAY, and will open no more streams.
 *
 * Rule: no stream is refused before the second GOAWAY. That is sent on the ack, or after half a second without one.
 */
import { type Bytes, noBytes, utf8 } from '../../base/bytes.js';
import { errorCode, streamIdMax } from './protocol.js';

/** The same bytes as in grpc-go. */
const drainPing = Uint8Array.of(1, 6, 1, 8, 0, 3, 3, 9);
const timeoutMs = 500;

/** The part of `Sender` that this uses. */
export interface DrainSender {
  goAway(lastId: number, code: number, debug: Bytes): void;
  ping(data: Bytes, from: number, ack: boolean): void;
}

export class Drain {
  readonly #sender: DrainSender;
  /** When the pending ping was sent, or `Infinity` when there is none. */
  #pingSentMs = Number.POSITIVE_INFINITY;
  #lastId = streamIdMax;

  constructor(sender: DrainSender) {
    this.#sender = sender;
  }

  /** Sends the first GOAWAY and the ping. Further calls do nothing. */
  start(nowMs: number, reason: string): void {
    if (this.#pingSentMs !== Number.POSITIVE_INFINITY) return;
    this.#pingSentMs = nowMs;
    this.#sender.goAway(streamIdMax, errorCode.noError, utf8(reason));
    this.#sender.ping(drainPing, 0, false);
  }

  /** Whether the eight bytes at `at` acknowledge our pending ping. */
  isPingAck(bytes: Bytes, at: number): boolean {
    return this.#pingSentMs !== Number.POSITIVE_INFINITY && drainPing.every((byte, i) => byte === bytes[at + i]);
  }

  isOverdue(nowMs: number): boolean {
    return nowMs - this.#pingSentMs >= timeoutMs;
  }

  /** Sends the second GOAWAY. `lastId` is the last stream that will be served. */
  end(lastId: number): void {
    this.#pingSentMs = Number.POSITIVE_INFINITY;
    this.#lastId = lastId;
    this.#sender.goAway(lastId, errorCode.noError, noBytes);
  }

  /** Whether the client may still open this stream. */
  allows(id: number): boolean {
    return id <= this.#lastId;
  }
}
