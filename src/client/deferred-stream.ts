/** A stream that can be used before it is opened, because asynchronous interceptors run first. */
import { errorText } from '../base/error-text.js';
import type { Init } from '../base/message-table.js';
import { grpcCode } from '../wire/grpc/service.js';
import type { Stream, StreamEvents } from './caller.js';
import { EtcdError } from './errors.js';

export class DeferredStream<Request, Response> implements Stream<Request> {
  readonly #events: StreamEvents<Response>;
  #stream: Stream<Request> | undefined;
  /** The operations to replay once the stream is open. */
  #pending: ((stream: Stream<Request>) => void)[] = [];
  #isAbandoned = false;
  #isCanceled = false;

  constructor(events: StreamEvents<Response>) {
    this.#events = events;
  }

  /** Opens the stream, and settles when it ends. Cancellation by the caller does not count as a failure. */
  open(open: (events: StreamEvents<Response>) => Stream<Request>): Promise<void> {
    return new Promise((resolve, reject) => {
      if (this.#isAbandoned) return resolve();
      if (this.#stream !== undefined) throw new TypeError('next() can be called only once for a stream');
      const stream = open({
        message: (response) => this.#events.message(response),
        silent: (isAlive) => this.#events.silent?.(isAlive),
        ended: (error) => {
          if (error === undefined || this.#isCanceled) resolve();
          else reject(error);
          this.#events.ended(error);
        },
      });
      this.#stream = stream;
      for (const operation of this.#pending.splice(0)) operation(stream);
    });
  }

  /** Ends a stream that was never opened. */
  abandon(cause: unknown): void {
    if (this.#stream !== undefined || this.#isAbandoned) return;
    this.#isAbandoned = true;
    this.#pending = [];
    if (cause instanceof EtcdError) this.#events.ended(cause);
    else
      this.#events.ended(
        new EtcdError(grpcCode.failedPrecondition, `an interceptor failed: ${errorText(cause)}`, { cause }),
      );
  }

  #whenOpen(operation: (stream: Stream<Request>) => void): void {
    if (this.#stream !== undefined) operation(this.#stream);
    else if (!this.#isAbandoned) this.#pending.push(operation);
  }

  send(request: Init<Request>): void {
    this.#whenOpen((stream) => stream.send(request));
  }

  halfClose(): void {
    this.#whenOpen((stream) => stream.halfClose());
  }

  cancel(reason?: 'unanswered'): void {
    this.#isCanceled = true;
    if (this.#stream !== undefined) this.#stream.cancel(reason);
    else this.abandon(EtcdError.of('contextCanceled'));
  }

  overdue(isOverdue: boolean): void {
    this.#stream?.overdue?.(isOverdue);
  }

  pause(): void {
    this.#whenOpen((stream) => stream.pause());
  }

  resume(): void {
    this.#whenOpen((stream) => stream.resume());
  }
}
