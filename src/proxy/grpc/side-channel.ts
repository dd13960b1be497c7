/**
 * Another connection to the member that the main channel uses. Another member may not know a client's token. If that
 * member fails, the streams here fail over independently, because an idle main channel would not notice.
 *
 * Replays have one, because they run at their clients' pace and would use up what a member allows one connection. Lease
 * renewals have another, because the responses to thousands of forwarded calls can keep a connection busy for seconds.
 */
import type { Init, Method } from '../../base/message-table.js';
import type { Caller, CallOptions, Stream, StreamEvents } from '../../client/caller.js';
import type { Channel } from '../../client/channel/channel.js';

/** Large responses take turns and the windows shrink, so the memory for receiving does not grow with the streams. */
const limits = { streamWindowBytes: 65_535, loanBytesMax: 8 << 20, windowsBytesMax: 4 << 20 };

export class SideChannel implements Caller {
  readonly #main: Channel;
  readonly #onRestore: () => void;
  /** Forks of the main channel, keyed by preferred endpoint. */
  readonly #forks = new Map<string, Channel>();

  /** `onRestore` is called when a stream shows that the cluster has been restored from a backup. */
  constructor(main: Channel, onRestore = () => {}) {
    this.#main = main;
    this.#onRestore = onRestore;
  }

  call<Request, Response>(
    method: Method<Request, Response>,
    request: Init<Request>,
    options?: CallOptions,
  ): Promise<Response> {
    return this.#main.call(method, request, options);
  }

  open<Request, Response>(
    method: Method<Request, Response>,
    events: StreamEvents<Response>,
    options?: CallOptions,
  ): Stream<Request> {
    const endpoint = this.#main.currentEndpoint ?? this.#main.endpoints[0];
    if (endpoint === undefined) return this.#main.open(method, events, options);
    let fork = this.#forks.get(endpoint);
    if (fork === undefined) {
      fork = this.#main.fork(endpoint, limits);
      fork.monitor.on('historyReset', this.#onRestore);
      this.#forks.set(endpoint, fork);
    }
    // The main channel follows the member list and DNS.
    fork.useEndpoints(this.#main.endpoints);
    return fork.open(method, events, options);
  }

  /** Closes all forks. The next stream opens a new one, which has no record of earlier revisions. */
  close(): void {
    for (const fork of this.#forks.values()) fork.close();
    this.#forks.clear();
  }
}
