/** Puts a check that may take several turns, such as that of a password, in front of an endpoint. */
import type { Bytes } from '../base/bytes.js';
import { BufferedBody, type Exchange, pendingReceiver, type Serve } from './exchange.js';
import type { HttpResponse } from './message.js';

/** `done` gets the response that rejects the request, or undefined to serve it. */
export type RequestCheck = (body: Bytes, done: (rejection: HttpResponse | undefined) => void) => void;

/** Collects the body and runs the check. The endpoint sees nothing of a request until it has passed. */
export class CheckedRequest extends BufferedBody {
  readonly #check: RequestCheck;
  readonly #serve: Serve;
  #receiver = pendingReceiver;

  constructor(exchange: Exchange, check: RequestCheck, serve: Serve) {
    super(exchange, true);
    this.#check = check;
    this.#serve = serve;
  }

  protected handle(received: Bytes): void {
    const body = received.slice();
    this.#check(body, (rejection) => {
      if (this.exchange.ended) return;
      if (rejection !== undefined) return this.exchange.respond(rejection);
      this.#receiver = this.#serve(this.exchange);
      this.#receiver.data?.(body, 0, body.length);
      this.#receiver.received?.();
    });
  }

  drained(): void {
    this.#receiver.drained?.();
  }

  canceled(byServer?: boolean): void {
    this.#receiver.canceled?.(byServer);
  }
}
