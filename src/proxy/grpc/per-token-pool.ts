/** Keeps one state object per auth token, shared by that token's clients, and closes it once it is unused. */

import type { Init, Method } from '../../base/message-table.js';
import type { Caller, CallOptions, Stream, StreamEvents } from '../../client/caller.js';

export interface TokenState {
  readonly isUnused: boolean;
  tick(nowMs: number): void;
  close(): void;
}

export class PerTokenPool<Value extends TokenState> {
  readonly #caller: Caller;
  readonly #create: (caller: Caller, token: string) => Value;
  readonly #values = new Map<string, Value>();

  /** `create` receives a caller that authenticates with the token. */
  constructor(caller: Caller, create: (caller: Caller, token: string) => Value) {
    this.#caller = caller;
    this.#create = create;
  }

  of(token: string): Value {
    let value = this.#values.get(token);
    if (value === undefined) {
      value = this.#create(new TokenCaller(this.#caller, token), token);
      this.#values.set(token, value);
    }
    return value;
  }

  all(): Iterable<Value> {
    return this.#values.values();
  }

  tick(nowMs: number): void {
    for (const [token, value] of this.#values) {
      value.tick(nowMs);
      if (!value.isUnused) continue;
      this.#values.delete(token);
      value.close();
    }
  }

  close(): void {
    for (const value of this.#values.values()) value.close();
  }
}

/** Calls the cluster with a client's token. */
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
