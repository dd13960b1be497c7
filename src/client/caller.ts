/**
 * The interface for calling a cluster. All parts of the client use a `Caller`, so a namespace, a cache or a test can
 * intercept their calls.
 */
import type { Init, Method } from '../base/message-table.js';
import type { CallHeaders } from './channel/headers.js';
import type { EtcdError } from './errors.js';

/** Options for a single call. */
export interface CallOptions {
  /** Cancels the call, which then rejects immediately with the signal's reason. */
  readonly signal?: AbortSignal | undefined;
  /** The timeout of this call. 0 means no timeout. Default: the client's `requestTimeoutMs`. */
  readonly timeoutMs?: number | undefined;
  /** Sends the call to this endpoint only, regardless of its health. Default: the client chooses. */
  readonly endpoint?: string | undefined;
  /**
   * If true, a member that has no leader rejects the call or ends the stream, so that the client can try another
   * member. Default: true, except for calls that a member can serve without a leader, such as serializable reads and
   * `maintenance.status`.
   */
  readonly requireLeader?: boolean | undefined;
  /** Uses this token instead of the client's credentials. An empty string sends no token. */
  readonly token?: string | undefined;
  /** Headers to send in addition to the client's. */
  readonly headers?: CallHeaders | undefined;
}

/** The low-level interface through which the client sends gRPC calls. */
export interface Caller {
  /**
   * Makes a unary call, and rejects with `EtcdError` on failure. If the failure is temporary, the client retries the
   * call until its timeout, provided that the call is read-only or is known not to have been applied.
   */
  call<Request, Response>(
    method: Method<Request, Response>,
    request: Init<Request>,
    options?: CallOptions,
  ): Promise<Response>;

  /**
   * Opens a stream to one member. The stream ends with its connection and is not reopened, because only the caller
   * knows where to resume. If a stream ends with the gRPC status `unavailable`, you can open a new one. Unless you pass
   * `endpoint`, the client picks the member for the new stream, and avoids members that it knows to be unreachable or
   * without a leader. A stream also ends with `unavailable` when its auth token expires, and the client then uses a new
   * token for the next stream.
   */
  open<Request, Response>(
    method: Method<Request, Response>,
    events: StreamEvents<Response>,
    options?: CallOptions,
  ): Stream<Request>;
}

export interface StreamEvents<Response> {
  message(response: Response): void;
  /** The last event. It fires exactly once, even after `cancel`. No error means that the server ended the stream. */
  ended(error: EtcdError | undefined): void;
  /**
   * Called repeatedly while the member cannot serve. This stream may still recover, but a new one would go to another
   * member. `isAlive` is true if the member still responds to pings, for example when only its disk hangs.
   */
  silent?(isAlive?: boolean): void;
}

export interface Stream<Request> {
  send(request: Init<Request>): void;
  /** Tells the server that no more messages will be sent. */
  halfClose(): void;
  /** Cancels the stream. With `unanswered`, the client also avoids this member until it responds again. */
  cancel(reason?: 'unanswered'): void;
  /** Reports an overdue response. The client then searches for a healthier member, and calls `silent`. @internal */
  overdue?(isOverdue: boolean): void;
  /** Stops delivering messages until `resume`. Flow control then stops the server from sending. */
  pause(): void;
  resume(): void;
}
