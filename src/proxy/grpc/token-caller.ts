/** Calls the cluster with a client's token. */
import type { Init, Method } from '../../base/message-table.js';
import type { Caller, CallOptions, Stream, StreamEvents } from '../../client/caller.js';

export class TokenCaller implements Caller {
  readonly #caller: Caller;
  readonly #token: string;

  constructor(caller: Caller, token: string) {
    this.#caller = caller;
    this.#token = token;
  }

  call<Request, Response>(
    method: Method<Request, Response>,
    request: Init<Request>,
    options?: CallOptions,
  ): Promise<Response> {
    return this.#caller.call(method, request, { ...options, token: this.#token });
  }

  open<Request, Response>(
    method: Method<Request, Response>,
    events: StreamEvents<Response>,
    options?: CallOptions,
  ): Stream<Request> {
    return this.#caller.open(method, events, { ...options, token: this.#token });
  }
}
