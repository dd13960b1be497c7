/**
 * gRPC from the point of view of a service: a call delivers messages, and accepts messages and one status.
 *
 * `ServerCall` implements `Call`, and the services in `rpc/` implement `Method`. Nothing here blocks: a method may
 * respond in the same turn or in a later one, and checks `writable` before it sends more than one message.
 */

import type { Bytes } from '../../base/bytes.js';
import type { Usage } from '../../base/metrics/usage.js';
import type { Span } from '../traces/span.js';
import type { ResponseMemory } from '../transit/call-memory.js';

/** The numeric codes of gRPC. Source: grpc/grpc `doc/statuscodes.md`. */
export const grpcCode = {
  ok: 0,
  canceled: 1,
  unknown: 2,
  invalidArgument: 3,
  deadlineExceeded: 4,
  notFound: 5,
  alreadyExists: 6,
  permissionDenied: 7,
  resourceExhausted: 8,
  failedPrecondition: 9,
  aborted: 10,
  outOfRange: 11,
  unimplemented: 12,
  internal: 13,
  unavailable: 14,
  dataLoss: 15,
  unauthenticated: 16,
} as const;
export type GrpcCode = (typeof grpcCode)[keyof typeof grpcCode];

export interface CallObserver {
  /** The response of a unary call in `message[start, end)`, or some of its fields. */
  replied(message: Bytes, start: number, end: number): void;
  ended(code: GrpcCode, text: string): void;
}

export interface Call {
  /** `/etcdserverpb.KV/Put` */
  readonly path: string;
  /**
   * Time at which the client stops waiting, in milliseconds on the transport's monotonic clock. `Infinity` when there
   * is no deadline.
   */
  readonly deadlineMs: number;
  /**
   * Time on the same clock at which the connection last received bytes. While a message is delivered, that is when its
   * last bytes arrived.
   */
  readonly receivedMs: number;
  /** `127.0.0.1:51312`, or the path of a socket. */
  readonly peer: string;
  /** The common name of the client's certificate, if the port verifies one. etcd treats it as a user name. */
  readonly commonName?: string | undefined;
  readonly certificateName?: string | undefined;
  /** True once either side has ended the call. Sending on an ended call does nothing. */
  readonly ended: boolean;
  /** False while the call's send queue is over its limit. `Method.drained` is called when it becomes true again. */
  readonly writable: boolean;
  /** Bytes queued for this call that flow control holds back. */
  readonly queuedBytes: number;
  /** The same object for all gRPC calls of a connection. */
  readonly connection?: object;
  /** Takes the place of `connection` in a call of the JSON gateway. */
  readonly httpConnection?: object | undefined;
  /** The size of a message or a part that can be sent now without asking `memory`. It is never 0. */
  readonly roomBytes: number;
  /** A larger message needs memory from here. If it is sent without, and none is free, the call fails. */
  readonly memory: ResponseMemory;
  /** For the method's own data about this call. The transport never uses it. */
  state: unknown;
  /** The span of this call, if it is traced. Services add spans below it. */
  readonly span?: Span | undefined;
  /** For the services' data about the client. All calls of a connection share it. */
  cachedCaller: unknown;
  /** Set by the services. The transport adds sent bytes to `usage`, and reports the outcome to `observer`. */
  usage?: Usage | undefined;
  observer?: CallObserver | undefined;

  /** Set by a method that may write, if this call only reads. Its client is then told to repeat it if memory is short. */
  isReadOnly?: boolean;

  /** The first value of a request header, by lower-case name. A `-bin` value is returned as the client sent it. */
  metadata(name: string): string | undefined;

  /**
   * Sends the complete response of a unary call: one message and status OK. Copies `message[start, end)` before it
   * returns.
   */
  reply(message: Bytes, start?: number, end?: number): void;
  /**
   * Sends one message of a stream. Copies `message[start, end)` before it returns, unless `owned` is true: then the
   * transport takes ownership of the bytes.
   */
  send(message: Bytes, start?: number, end?: number, owned?: boolean): void;
  /**
   * Starts a message that is too large to hold in memory. Its length comes first, and its bytes follow in parts, over
   * as many turns as needed. The caller must send all of them or fail the call. With a `preview` of the whole message,
   * a JSON stream can convert the parts one by one. Without it, it has to collect them.
   */
  beginMessage(lengthBytes: number, preview?: readonly Bytes[]): void;
  /** Returns a buffer of `roomBytes` for one part, to be filled and sent. Its previous content is arbitrary. */
  allocatePart(): Bytes;
  /** Sends the next part of the current message. It is not copied, so the caller must not modify it. */
  sendPart(part: Bytes): void;
  /** Like `sendPart`, for bytes that the caller will reuse. It copies them only if they have to wait. */
  sendBorrowedPart(part: Bytes): void;
  /** Copies the parts that are still queued, so that they do not keep the buffer from which they were cut. */
  copyQueued?(): void;
  /** Ends the call with status OK. */
  end(): void;
  /** Ends the call with a status other than OK. Messages sent before are still delivered. */
  fail(code: GrpcCode, text: string): void;
  /**
   * Resets a gRPC call so that its client sees `Unavailable`, even in the middle of a message, where a status would be
   * reported as "unexpected EOF". Clients take this to mean that the call has changed nothing.
   */
  refuseStream?(): void;
  /** Whether a part of the response to a unary call has been sent, or only a part of a server stream's message. */
  readonly isInMessage?: boolean;

  /** Stops delivering this call's messages until `resume`. Flow control then blocks the client. */
  pause(): void;
  resume(): void;
}

/** One method of a service. All calls of the method share this object, and keep their own data in `call.state`. */
export interface Method {
  /** Unary and server-streaming methods get exactly one message. The transport rejects any other number. */
  readonly kind: 'unary' | 'serverStream' | 'clientStream' | 'bidi';
  /**
   * True if a call may stay open indefinitely, such as a watch or a lock wait. A server that shuts down ends such calls
   * instead of waiting for them.
   */
  readonly isLongLived?: boolean;
  /**
   * What happens to a message while a snapshot replaces the member's state. By default it waits. With `serve`, the
   * method must guard its own reads. With `reject`, the error sends the client to another member.
   */
  readonly duringInstall?: 'serve' | 'reject';
  /** Called for streaming methods when the headers have arrived. */
  open?(call: Call): void;
  /**
   * Called with one complete, decompressed message in `bytes[start, end)`. The bytes belong to the transport, so copy
   * what is needed later.
   */
  message(call: Call, bytes: Bytes, start: number, end: number): void;
  /** Called when the client will send nothing more. */
  halfClosed?(call: Call): void;
  /**
   * Called when the client has canceled the call, its deadline has passed or its connection is lost. It is also called
   * when the server ends a long-lived call in order to stop. `byServer` is true in that case, and when the server
   * disconnects a live client. The call has already ended.
   */
  canceled?(call: Call, byServer?: boolean): void;
  /** Called when `call.writable` has become true again. */
  drained?(call: Call): void;
  /** True while a long-lived call has a backlog, which some clients would skip when they resume elsewhere. */
  isBehind?(call: Call): boolean;
  /** Sends what the client needs to resume a long-lived call elsewhere. Called just before the server ends the call. */
  beforeEnd?(call: Call): void;
}

/** How long a server that stops waits for calls that are behind. */
export const catchUpMs = 2000;

/** All methods of the server, by full path. */
export type Services = ReadonlyMap<string, Method>;

export const grpcContentType = 'application/grpc';
