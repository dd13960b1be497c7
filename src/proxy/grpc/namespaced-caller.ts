/** Makes calls for clients that see only a namespace. */
import type { Init, Method } from '../../base/message-table.js';
import type { Caller, CallOptions, Stream, StreamEvents } from '../../client/caller.js';
import { mappedEvents } from '../../client/mapped-events.js';
import type { Namespace } from './namespace.js';

export class NamespacedCaller implements Caller {
  readonly #caller: Caller;
  readonly #namespace: Namespace;

  constructor(caller: Caller, namespace: Namespace) {
    this.#caller = caller;
    this.#namespace = namespace;
  }

  async call<Request, Response>(
    method: Method<Request, Response>,
    request: Init<Request>,
    options?: CallOptions,
  ): Promise<Response> {
    const response = await this.#caller.call(
      method,
      this.#namespace.request(request as object) as Init<Request>,
      options,
    );
    return this.#namespace.response(response as object) as Response;
  }

  open<Request, Response>(
    method: Method<Request, Response>,
    events: StreamEvents<Response>,
    options?: CallOptions,
  ): Required<Stream<Request>> {
    const inside = (response: Response) => this.#namespace.response(response as object) as Response;
    const stream = this.#caller.open(method, mappedEvents(events, inside), options);
    return {
      send: (request) => stream.send(this.#namespace.request(request as object) as Init<Request>),
      halfClose: () => stream.halfClose(),
      cancel: (why) => stream.cancel(why),
      overdue: (isOverdue) => stream.overdue?.(isOverdue),
      pause: () => stream.pause(),
      resume: () => stream.resume(),
    };
  }
}
