/**
 * A second channel to the cluster, for replays. It is opened by the first one.
 *
 * A member limits the streams and the unread responses of each connection. Replays run at their clients' pace, so on the
 * main connection they would use up those limits, and block all other calls.
 */
import type { Init, Method } from '../../../base/message-table.js';
import type { Caller, CallOptions, Stream, StreamEvents } from '../../../client/caller.js';
import type { Channel } from '../../../client/channel/channel.js';

/** Large responses arrive in turn, so the memory for receiving them does not grow with the number of replays. */
const limits = { streamWindowBytes: 65_535, loanBytesMax: 8 << 20 };

export class ReplayChannel implements Caller {
  readonly #main: Channel;
  readonly #restored: () => void;
  #own: Channel | undefined;

  /** `restored` is called when a replay shows that the cluster has been restored from a backup. */
  constructor(main: Channel, restored: () => void) {
    this.#main = main;
    this.#restored = restored;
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
    if (this.#own === undefined) {
      this.#own = this.#main.fork(limits);
      this.#own.monitor.on('historyReset', this.#restored);
    }
    return this.#own.open(method, events, options);
  }

  /** The next replay opens a new channel, which remembers no revision. */
  close(): void {
    this.#own?.close();
    this.#own = undefined;
  }
}
