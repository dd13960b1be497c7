/**
 * Streams on connections of their own, beside the main channel.
 *
 * Replays run at their clients' pace, and would use up what a member allows one connection. They go to the member that
 * the main channel uses, because another one may not know a client's token. If that member fails, they fail over
 * independently, because an idle main channel would not notice.
 *
 * Lease renewals would queue for seconds behind the responses to thousands of forwarded calls. They choose their member
 * themselves, because following the main channel would cost a new connection just when members are slow.
 * Grants and revocations go with them, so that the connection is open before a lease's first renewal is due.
 */

import type { Init, Method } from '../../base/message-table.js';
import type { Caller, CallOptions, Stream, StreamEvents } from '../../client/caller.js';
import type { Channel } from '../../client/channel/channel.js';
import { Lane } from '../../wire/transit/lane.js';

/** Large responses take turns and the windows shrink, so the memory for receiving does not grow with the streams. */
const limits = { streamWindowBytes: 65_535, newLoanLane: () => new Lane(8 << 20), windowsBytesMax: 4 << 20 };

export class SideChannel implements Caller {
  readonly #main: Channel;
  readonly #replays: { onRestore(): void } | undefined;
  /** Forks of the main channel, keyed by preferred endpoint. */
  readonly #forks = new Map<string | undefined, Channel>();

  /** Pass `replays` for those. `onRestore` is called when one shows that the cluster has been restored from a backup. */
  constructor(main: Channel, replays?: { onRestore(): void }) {
    this.#main = main;
    this.#replays = replays;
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
    return this.channel.open(method, events, options);
  }

  /** The channel for the next call. */
  get channel(): Channel {
    const replays = this.#replays;
    const endpoint = replays && this.#main.currentEndpoint;
    if (this.#main.endpoints.length === 0 || (replays && endpoint === undefined)) return this.#main;
    let fork = this.#forks.get(endpoint);
    if (fork === undefined) {
      fork = this.#main.fork(endpoint, limits);
      if (replays !== undefined) fork.monitor.on('historyReset', replays.onRestore);
      this.#forks.set(endpoint, fork);
    }
    // The main channel follows the member list and DNS.
    fork.useEndpoints(this.#main.endpoints);
    return fork;
  }

  /** Closes all forks. The next stream opens a new one, which has no record of earlier revisions. */
  close(): void {
    for (const fork of this.#forks.values()) fork.close();
    this.#forks.clear();
  }
}
