/**
 * Calls to a cluster, whichever of its members answers. All parts of the client make their calls through a `Caller`, so
 * a namespace, a cache or a test can stand in between.
 */
import type { Init, Method } from '../base/message-table.js';
import type { CallHeaders } from './channel/headers.js';
import type { EtcdError } from './errors.js';

export interface CallOptions {
  /** Aborting it ends the call at once. The call then rejects with the signal's reason. */
  readonly signal?: AbortSignal | undefined;
  /** Default: that of the client. 0 means no limit. */
  readonly timeoutMs?: number | undefined;
  /** The call goes to this endpoint, whatever its state, and not to any other. Default: the channel chooses. */
  readonly endpoint?: string | undefined;
  /**
   * Whether a member that knows no leader refuses the call or ends the stream, so that another member is asked. Default:
   * true, except for what a member answers by itself, such as serializable reads and its status.
   */
  readonly requireLeader?: boolean | undefined;
  /** The call is made with this token, and not as the user of the client. Empty: with none. */
  readonly token?: string | undefined;
  /** Sent with the call, in addition to those of the client. */
  readonly headers?: CallHeaders | undefined;
}

export interface Caller {
  /**
   * Rejects with `EtcdError`. Failed attempts are repeated until the time limit, if the call changes nothing or has
   * certainly not been applied.
   */
  call<Request, Response>(
    method: Method<Request, Response>,
    request: Init<Request>,
    options?: CallOptions,
  ): Promise<Response>;

  /**
   * Opens a stream to one member. It ends when the connection does, and is not opened again: only the caller knows from
   * where to go on. If it ends with `unavailable`, the next one may succeed, and goes to another member if necessary.
   * That is also how a stream ends whose token has expired: the next one has a new token.
   */
  open<Request, Response>(
    method: Method<Request, Response>,
    events: StreamEvents<Response>,
    options?: CallOptions,
  ): Stream<Request>;
}

export interface StreamEvents<Response> {
  message(response: Response): void;
  /** The last event, reported exactly once, and also after `cancel`. Without an error, the server has ended the stream. */
  ended(error: EtcdError | undefined): void;
  /**
   * The member has stopped answering, so the next stream would go to another one. This one may still go on. Reported again
   * and again while that is so.
   */
  silent?(): void;
}

export interface Stream<Request> {
  send(request: Init<Request>): void;
  /** Nothing more will be sent. */
  halfClose(): void;
  /** `unanswered`: because the member does not answer. Others are then preferred until it says something. */
  cancel(why?: 'unanswered'): void;
  /** No messages are delivered until `resume`, and the server is soon made to wait. */
  pause(): void;
  resume(): void;
}
