/** One call of a client, and the headers that all calls to one method share. */
import type { Bytes } from '../../base/bytes.js';
import type { HeaderBlock } from '../http2/hpack-decoder.js';
import type { Header } from '../http2/hpack-encoder.js';
import type { Claim } from '../transit/lane.js';
import type { ClientConnection } from './client.js';
import { MessageStream } from './message-receiver.js';
import type { ResponseHead } from './response-head.js';
import type { GrpcCode } from './service.js';
import { grpcContentType } from './service.js';
import { encodeTimeout } from './status.js';

/** Callbacks for the events of a call. One object can serve many calls. */
export interface ClientEvents {
  /** One complete message in `bytes[start, end)`. Copy what must outlive this callback. */
  message(call: ClientCall, bytes: Bytes, start: number, end: number): void;
  /**
   * If present, a large message is not buffered for `message`. Its parts arrive here in order, and `call.partBytesLeft`
   * is the number of bytes still to come. Copy what must outlive this callback.
   */
  part?(call: ClientCall, bytes: Bytes, start: number, end: number): void;
  /** The last event of a call, reported exactly once. `code` 0 means success. */
  ended(call: ClientCall, code: GrpcCode, text: string): void;
  /** `call.writable` is true again. */
  drained?(call: ClientCall): void;
}

/** The headers of a request. Create one per method and server and reuse it: it is encoded only once per connection. */
export class CallHead {
  readonly headers: readonly Header[];
  /** The `grpc-timeout` for all calls. If it is 0, each call encodes its own timeout, which is a little slower. */
  readonly timeoutMs: number;

  constructor(
    readonly path: string,
    authority: string,
    options: {
      readonly scheme?: 'http' | 'https';
      readonly metadata?: readonly Header[];
      readonly timeoutMs?: number;
    } = {},
  ) {
    this.timeoutMs = options.timeoutMs ?? 0;
    this.headers = [
      { name: ':method', value: 'POST' },
      { name: ':scheme', value: options.scheme ?? 'http' },
      { name: ':path', value: path },
      { name: ':authority', value: authority },
      { name: 'content-type', value: grpcContentType },
      { name: 'te', value: 'trailers' },
      ...(options.metadata ?? []),
      ...(this.timeoutMs > 0 ? [{ name: 'grpc-timeout', value: encodeTimeout(this.timeoutMs) }] : []),
    ];
  }
}

export class ClientCall extends MessageStream {
  deadlineMs = Number.POSITIVE_INFINITY;
  /** Data that the user attaches to this call. */
  state: unknown = undefined;
  /** The response headers have arrived. */
  hasHeaders = false;
  headers: HeaderBlock | undefined = undefined;
  trailers: HeaderBlock | undefined = undefined;
  status: ResponseHead | undefined = undefined;
  /** The server reset the stream with `REFUSED_STREAM`, before it processed the call. */
  refused = false;
  /** Messages that were sent before the stream could be opened. */
  pendingMessages: Bytes[] = [];
  pendingHalfClose = false;
  /** The memory for the incomplete message, if that is larger than the window. */
  claim: Claim | undefined = undefined;

  constructor(
    readonly connection: ClientConnection,
    readonly head: CallHead,
    readonly events: ClientEvents,
    readonly timeoutMs: number,
  ) {
    super(0);
    this.acceptsParts = events.part !== undefined;
  }

  get writable(): boolean {
    return !this.ended && this.connection.http2.sender.writable(this);
  }

  /** Whether the server has certainly not processed the call, so that it is safe to retry. */
  get isUnprocessed(): boolean {
    return this.id === 0 || this.refused;
  }

  /** The first value of a response header or trailer. */
  metadata(name: string): string | undefined {
    for (const block of [this.headers, this.trailers]) {
      const field = block?.fields.find((each) => each.name === name);
      if (field !== undefined) return field.value;
    }
    return undefined;
  }

  /** Sends `message[start, end)`. Copies it before returning, unless it is `owned`. */
  send(message: Bytes, start = 0, end = message.length, owned = false): void {
    if (!this.ended && !this.localClosed) this.connection.send(this, message, start, end, owned);
  }

  halfClose(): void {
    if (!this.ended && !this.localClosed) this.connection.halfClose(this);
  }

  cancel(): void {
    if (!this.ended) this.connection.cancel(this);
  }

  pause(): void {
    this.paused = true;
  }

  resume(): void {
    if (!this.paused) return;
    this.paused = false;
    if (!this.ended) this.connection.resume(this);
  }
}
