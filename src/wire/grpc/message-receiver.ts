/**
 * Receives gRPC messages, on a client or a server. It splits a stream's data into messages, buffers incomplete ones,
 * holds data while the reader is paused, and reopens the flow-control window as messages are consumed.
 *
 * A message larger than the stream's window can be completed only if the stream is lent additional window. The sink
 * decides when there is memory for that.
 *
 * Invariant: `heldBytes` is the sum over all inboxes.
 */

import type { Bytes } from '../../base/bytes.js';
import { readUint32 } from '../../base/bytes.js';
import type { Connection } from '../http2/connection.js';
import { Stream } from '../http2/stream.js';
import { Inbox, type InboxPool } from './inbox.js';
import { messagePrefixBytes } from './messages.js';

export class MessageStream extends Stream {
  /** True once the call's last event has been delivered. */
  ended = false;
  /** An incomplete message, or data that a paused reader has not consumed. Undefined if there is none. */
  inbox: Inbox | undefined = undefined;
  paused = false;
  /** Messages are being delivered. A `resume` from a callback must not start a second, nested delivery. */
  reading = false;
  /** Window granted in addition to the usual one, so that a large message can be completed. */
  loanBytes = 0;
  /** Whether large messages are delivered in parts instead of buffered. See `MessageSink.part`. */
  acceptsParts = false;
  /** Bytes still to come of a message that is delivered in parts. */
  partBytesLeft = 0;
}

/** With `acceptsParts`, a message is delivered in parts if more than this many bytes of it have yet to arrive, or if it exceeds its window. */
const missingBytesMax = 65_536;

/** A client without a memory limit lends any amount. So a buffer exceeds this size only after it has been filled. */
const unprovenBytesMax = 16 << 20;

export interface ReceiverLimits {
  readonly messageBytesMax: number;
}

export interface MessageSink<S extends MessageStream> {
  message(stream: S, format: number, bytes: Bytes, start: number, end: number): void;
  /** Delivers part of a large message to a stream that `acceptsParts`. `stream.partBytesLeft` bytes remain. */
  part?(stream: S, bytes: Bytes, start: number, end: number): void;
  /** Whether a message of `length` bytes may be completed now. After false, the sink calls `lend` once it may. */
  mayComplete(stream: S, length: number): boolean;
  /** A length prefix exceeds the limit. The sink must end the stream. */
  tooLarge(stream: S, length: number): void;
}

export class MessageReceiver<S extends MessageStream> {
  heldBytes = 0;

  constructor(
    readonly http2: Connection<S>,
    readonly limits: ReceiverLimits,
    readonly sink: MessageSink<S>,
    /** Buffers are reused, so pass a pool only if the sink copies the messages that it keeps. */
    readonly pool?: InboxPool,
    /** How many times the bytes that have arrived a buffer may take, unless its message has a loan. */
    readonly growth = 2,
  ) {}

  data(stream: S, bytes: Bytes, start: number, end: number): void {
    if (stream.paused || stream.inbox !== undefined) {
      this.#buffer(stream, bytes, start, end);
      if (!stream.paused) this.#readInbox(stream);
      return;
    }
    const used = this.#read(stream, bytes, start, end);
    if (used === end) return;
    this.#buffer(stream, bytes, used, end);
    this.lend(stream);
  }

  /** Delivers the messages that were buffered while the stream was paused. */
  resume(stream: S): void {
    if (!stream.reading) this.#readInbox(stream);
  }

  /** Releases the inbox of a stream that has ended. It is not pooled, because a message in it may still be in use. */
  drop(stream: S): void {
    if (stream.inbox !== undefined) this.heldBytes -= stream.inbox.length;
    stream.inbox = undefined;
  }

  /** Delivers all complete messages. Returns the offset of the first incomplete one. */
  #read(stream: S, bytes: Bytes, start: number, end: number): number {
    let at = start;
    stream.reading = true;
    while (!stream.ended && !stream.paused && at < end) {
      if (stream.partBytesLeft > 0) {
        at = this.#readPart(stream, bytes, at, end);
        continue;
      }
      if (end - at < messagePrefixBytes) break;
      const length = readUint32(bytes, at + 1);
      if (length > this.limits.messageBytesMax) {
        this.sink.tooLarge(stream, length);
        break;
      }
      const from = at + messagePrefixBytes;
      const format = bytes[at] as number;
      if (length > end - from) {
        if (!stream.acceptsParts || format !== 0 || !this.#isTooLargeToBuffer(length, end - from)) break;
        stream.partBytesLeft = length;
        this.#consume(stream, messagePrefixBytes);
        at = from;
        continue;
      }
      at = from + length;
      this.#consume(stream, messagePrefixBytes + length);
      this.sink.message(stream, format, bytes, from, at);
    }
    stream.reading = false;
    return stream.ended ? end : at;
  }

  #isTooLargeToBuffer(length: number, arrivedBytes: number): boolean {
    return length - arrivedBytes > missingBytesMax || length > this.http2.streamWindowBytes;
  }

  #readPart(stream: S, bytes: Bytes, at: number, end: number): number {
    const until = Math.min(end, at + stream.partBytesLeft);
    stream.partBytesLeft -= until - at;
    this.#consume(stream, until - at);
    this.sink.part?.(stream, bytes, at, until);
    return until;
  }

  #readInbox(stream: S): void {
    const { inbox } = stream;
    if (inbox === undefined) return;
    const used = this.#read(stream, inbox.bytes, 0, inbox.length);
    if (stream.inbox === undefined) return; // The stream has ended, and its inbox is gone.
    this.heldBytes -= used;
    inbox.drop(used);
    if (inbox.length === 0) stream.inbox = undefined;
    else this.lend(stream);
  }

  #buffer(stream: S, bytes: Bytes, start: number, end: number): void {
    if (start === end) return;
    stream.inbox ??= new Inbox(this.pool);
    const arrivedBytes = stream.inbox.length + end - start;
    // Thousands of streams may be waiting with their windows used up, so room beyond the window would add up.
    const spareBytes = Math.min((this.growth - 1) * arrivedBytes, stream.receiveWindow);
    const spareBytesOnLoan = arrivedBytes > unprovenBytesMax ? Infinity : unprovenBytesMax - arrivedBytes;
    stream.inbox.add(bytes, start, end, stream.loanBytes > 0 ? spareBytesOnLoan : spareBytes);
    this.heldBytes += end - start;
  }

  /** Grants the peer window for consumed bytes, except for bytes that were covered by a loan. */
  #consume(stream: S, length: number): void {
    if (stream.remoteClosed) return;
    const lent = Math.min(stream.loanBytes, length);
    stream.loanBytes = 0;
    this.http2.consumed(stream, length - lent);
  }

  /** Lends the window that the stream's incomplete message lacks, if the sink has memory for it. */
  lend(stream: S): void {
    const { inbox } = stream;
    if (inbox === undefined || stream.paused || stream.remoteClosed) return;
    const length = inbox.messageLength();
    const missing = length - inbox.length - stream.receiveWindow - stream.owedBytes;
    if (missing <= 0) {
      if (length - inbox.length > stream.receiveWindow) this.http2.grantOwed(stream, 0);
    } else if (this.sink.mayComplete(stream, length)) {
      stream.loanBytes += missing;
      this.http2.grantOwed(stream, missing);
    }
  }
}
