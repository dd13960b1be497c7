/**
 * Adds the caller's stack trace and the key to errors.
 *
 * An error is created when the response arrives, so its stack has no application frames. A copy made after an `await`
 * has the full chain of asynchronous callers.
 */
import { checkCallOptions } from '../base/call-options.js';
import type { Init, Method } from '../base/message-table.js';
import type { RequestOp } from '../gen/api.js';
import type { Caller, CallOptions, Stream, StreamEvents } from './caller.js';
import { EtcdError } from './errors.js';

export class CallSiteCaller implements Caller {
  readonly #inner: Caller;

  constructor(inner: Caller) {
    this.#inner = inner;
  }

  async call<Request, Response>(
    method: Method<Request, Response>,
    request: Init<Request>,
    options?: CallOptions,
  ): Promise<Response> {
    if (options !== undefined) checkCallOptions(options);
    try {
      return await this.#inner.call(method, request, options);
    } catch (cause) {
      throw cause instanceof EtcdError ? cause.here({ key: keyOf(request as object) }) : cause;
    }
  }

  open<Request, Response>(
    method: Method<Request, Response>,
    events: StreamEvents<Response>,
    options?: CallOptions,
  ): Stream<Request> {
    if (options !== undefined) checkCallOptions(options);
    return this.#inner.open(method, events, options);
  }
}

/** Returns a request's key. For a transaction, it is the key of the first success operation. */
export function keyOf(request: object): Uint8Array | undefined {
  if ('key' in request) return request.key as Uint8Array;
  if (!('success' in request)) return undefined;
  const [first] = request.success as readonly Init<RequestOp>[];
  const operation = first && (first.requestPut ?? first.requestRange ?? first.requestDeleteRange ?? first.requestTxn);
  return operation && keyOf(operation);
}
