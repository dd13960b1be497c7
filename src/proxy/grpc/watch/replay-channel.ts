/**
 * A second connection for replays, to the member that the main channel uses. Another member may not know a client's
 * token. If that member fails, replays fail over independently, because an idle main channel would not notice.
 *
 * A member limits the streams and the unread responses of each connection. Replays run at their clients' pace, so on the
 * main connection they would use up those limits, and block all other calls.
 */
import type { Init, Method } from '../../../base/message-table.js';
import type { Caller, CallOptions, Stream, StreamEvents } from '../../../client/caller.js';
import type { Channel } from '../../../client/channel/channel.js';

/** Large responses arrive one at a time, so the memory for receiving them does not grow with the number of replays. */
const limits = { streamWindowBytes: 65_535, loanBytesMax: 8 << 20 };

export class ReplayChannel implements Caller {
  readonly #main: Channel;
  readonly #onRestore: () => void;
  /** Forks of the main channel, keyed by preferred endpoint. */
  readonly #forks = new Map<string, Channel>();

  /** `onRestore` is called when a replay shows that the cluster has been restored from a backup. */
  constructor(main: Channel, onRestore: () => void) {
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
    const endpoint = this.#main.currentEndpoint;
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

  /** Closes all forks. The next replay opens a new one, which has no record of earlier revisions. */
  close(): void {
    for (const fork of this.#forks.values()) fork.close();
    this.#forks.clear();
  }
}
