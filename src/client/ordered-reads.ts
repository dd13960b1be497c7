/**
 * Reads that never go back in time.
 *
 * Any member serves a `serializable` read from its local state. After a failover, that state may be older than what the
 * program has already seen. Such a response is dropped, and the read is retried as a linearizable one.
 */
import type { Init, Method } from '../base/message-table.js';
import type { RangeRequest, RequestOp, ResponseHeader, TxnRequest } from '../gen/api.js';
import type { Caller, CallOptions, Stream, StreamEvents } from './caller.js';
import { Deadline } from './deadline.js';
import { EtcdError } from './errors.js';

export class OrderedReads implements Caller {
  readonly #inner: Caller;
  /** The highest revision seen in a response. */
  #revision = 0;

  readonly #defaultTimeoutMs: number | undefined;

  constructor(inner: Caller, defaultTimeoutMs?: number) {
    this.#defaultTimeoutMs = defaultTimeoutMs;
    this.#inner = inner;
  }

  async call<Request, Response>(
    method: Method<Request, Response>,
    request: Init<Request>,
    options?: CallOptions,
  ): Promise<Response> {
    const seenRevision = this.#revision;
    const linearizableRequest = linearizable(request as object) as Init<Request> | undefined;
    const deadline = linearizableRequest && new Deadline(options ?? {}, this.#defaultTimeoutMs);
    try {
      const response = await this.#inner.call(method, request, options);
      const revision = this.#observe(response as object);
      // Only serializable reads can be stale. Other responses may just have arrived out of order.
      if (linearizableRequest === undefined || revision >= seenRevision) return response;
    } catch (cause) {
      const isBehind = linearizableRequest !== undefined && cause instanceof EtcdError && cause.is('futureRevision');
      if (!isBehind) throw cause;
    }
    const response = await this.#inner.call(method, linearizableRequest, deadline?.remaining());
    const revision = this.#observe(response as object);
    // A linearizable read returns a lower revision only after a restore.
    if (revision < seenRevision) this.#revision = revision;
    return response;
  }

  open<Request, Response>(
    method: Method<Request, Response>,
    events: StreamEvents<Response>,
    options?: CallOptions,
  ): Stream<Request> {
    const observe = (response: Response) => {
      this.#observe(response as object);
      return response;
    };
    return this.#inner.open(method, mappedEvents(events, observe), options);
  }

  /** Records and returns the revision of the response. */
  #observe(response: { readonly header?: ResponseHeader }): number {
    const revision = response.header?.revision ?? 0;
    this.#revision = Math.max(this.#revision, revision);
    return revision;
  }
}

/** Returns a linearizable copy of a serializable read, or undefined for any other request. */
function linearizable(request: Init<RangeRequest> | Init<TxnRequest>): object | undefined {
  if ('serializable' in request && request.serializable) return { ...request, serializable: false };
  if (!('success' in request)) return undefined;
  const { success = [], failure = [] } = request;
  if (![...success, ...failure].some(isSerializable)) return undefined;
  return { ...request, success: success.map(linearizableOp), failure: failure.map(linearizableOp) };
}

const isSerializable = ({ requestRange }: Init<RequestOp>): boolean => requestRange?.serializable === true;

const linearizableOp = (operation: Init<RequestOp>): Init<RequestOp> =>
  operation.requestRange === undefined
    ? operation
    : { requestRange: { ...operation.requestRange, serializable: false } };

/** Applies `map` to each message. The `Required` result makes the compiler flag any event that is not forwarded. */
function mappedEvents<Response>(
  events: StreamEvents<Response>,
  map: (response: Response) => Response,
): Required<StreamEvents<Response>> {
  return {
    message: (response) => events.message(map(response)),
    ended: (error) => events.ended(error),
    silent: (isAlive) => events.silent?.(isAlive),
  };
}
