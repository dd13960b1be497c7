/** One call on the server: the `Call` that its method sees, and what the connection stores about it. */

import { type Bytes, noBytes } from '../../base/bytes.js';
import type { Usage } from '../../base/usage.js';
import type { Span } from '../traces/span.js';
import { MessageStream } from './message-receiver.js';
import type { PlainExchange } from './plain.js';
import { type RequestHead, uncounted } from './request-head.js';
import type { ServerConnection } from './server-connection.js';
import type { Call, CallObserver, GrpcCode, Method } from './service.js';

export class ServerCall extends MessageStream implements Call {
  path = '';
  deadlineMs = Number.POSITIVE_INFINITY;
  beganMs = 0;
  /** Length of the request message, for methods that take exactly one. */
  requestBytes = 0;
  /** Length of the response, if it is sent in parts. */
  answerBytes = 0;
  state: unknown = undefined;
  usage: Usage | undefined = undefined;
  observer: CallObserver | undefined = undefined;
  span: Span | undefined = undefined;

  head: RequestHead | undefined = undefined;
  method: Method | undefined = undefined;
  counters = uncounted;
  headersSent = false;

  /** The exchange, if this is not a gRPC call. */
  plain: PlainExchange | undefined = undefined;
  messages = 0;
  /** Whether the method knows that the client has ended its side. */
  inputFinished = false;
  /** The request message of a method that takes exactly one, kept until the client ends its side. */
  only: Bytes = noBytes;

  constructor(
    id: number,
    readonly connection: ServerConnection,
  ) {
    super(id);
  }

  get peer(): string {
    return this.connection.facts.peer;
  }

  get commonName(): string | undefined {
    return this.connection.facts.commonName;
  }

  get client(): unknown {
    return this.connection.client;
  }

  set client(client: unknown) {
    this.connection.client = client;
  }

  get receivedMs(): number {
    return this.connection.http2.nowMs;
  }

  get waitsForReader(): boolean {
    return this.connection.waitsForReader;
  }

  get isBackedUp(): boolean {
    return this.connection.isBackedUp;
  }

  get writable(): boolean {
    return !this.ended && this.connection.http2.sender.writable(this);
  }

  get isInMessage(): boolean {
    return this.method?.kind === 'unary' && this.headersSent;
  }

  metadata(name: string): string | undefined {
    const fields = this.head?.block.fields;
    if (fields === undefined) return undefined;
    for (const field of fields) if (field.name === name) return field.value;
    return undefined;
  }

  reply(message: Bytes, start = 0, end = message.length): void {
    if (!this.ended) this.connection.reply(this, message, start, end);
  }

  send(message: Bytes, start = 0, end = message.length, owned = false): void {
    if (!this.ended) this.connection.send(this, message, start, end, owned);
  }

  beginMessage(lengthBytes: number): void {
    if (!this.ended) this.connection.beginMessage(this, lengthBytes);
  }

  takePart(): Bytes {
    return this.connection.takePart();
  }

  sendPart(part: Bytes): void {
    if (!this.ended) this.connection.sendPart(this, part);
  }

  end(): void {
    if (!this.ended) this.connection.end(this);
  }

  fail(code: GrpcCode, text: string): void {
    if (!this.ended) this.connection.fail(this, code, text);
  }

  refuse(): void {
    if (!this.ended) this.connection.refuse(this);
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
