/** The proxy's `Watch`. It coalesces the watches of all clients into a few upstream watches. */
import type { Bytes } from '../../../base/bytes.js';
import type { Caller } from '../../../client/caller.js';
import type { Call, Method } from '../../../wire/grpc/service.js';
import { WatchRequest } from '../../../wire/messages/watch-request.js';
import { decodeFailure, streamRefusal } from '../../../wire/proto/failure.js';
import { ByToken, TokenCaller } from '../by-token.js';
import { tokenOf } from '../identity.js';
import { ClientWatches } from './client-watches.js';
import { IdleFeeds } from './idle-feeds.js';
import { JoinedWatches } from './joined-watches.js';
import { Windows } from './window.js';

/** The memory limit for recent events that clients may still need. */
const windowBytesMax = 64 << 20;

export interface WatchStats {
  /** The number of client watches. */
  readonly watchers: number;
  /** The number of upstream watches. */
  readonly feeds: number;
  /** The number of client watches that share another's upstream watch. */
  readonly joinedWatchers: number;
  /** The number of client responses that reused an upstream response. */
  readonly joinedResponses: number;
  /** The memory used by recent events. */
  readonly windowBytes: number;
}

export class JoiningWatchMethod implements Method {
  readonly kind = 'bidi';
  readonly isLongLived = true;
  readonly #windows: Windows;
  readonly #idleFeeds = new IdleFeeds();
  readonly #joined: ByToken<JoinedWatches>;
  readonly #request = new WatchRequest();

  /** `changed` is called with the key of each event, before clients are sent the event. */
  constructor(caller: Caller, changed: (key: Bytes) => void, bytesMax = windowBytesMax, replayCaller = caller) {
    this.#windows = new Windows(bytesMax);
    this.#joined = new ByToken(caller, (shared, token) => {
      const callers = { shared, replays: new TokenCaller(replayCaller, token) };
      return new JoinedWatches(callers, this.#windows, changed, this.#idleFeeds);
    });
  }

  open(call: Call): void {
    call.state = new ClientWatches(call, this.#joined.of(tokenOf(call)));
  }

  message(call: Call, bytes: Bytes, start: number, end: number): void {
    const client = call.state;
    if (!(client instanceof ClientWatches)) return;
    const failure = this.#request.decode(bytes, start, end);
    if (failure !== decodeFailure.none) {
      client.close();
      const { code, text } = streamRefusal(failure);
      call.fail(code, text);
      return;
    }
    const { union } = this.#request;
    if (union.kind === 'create') client.create(union);
    else if (union.kind === 'cancel') client.cancel(union.watchId);
    else if (union.kind === 'progress') client.askProgress();
  }

  canceled(call: Call): void {
    if (call.state instanceof ClientWatches) call.state.close();
  }

  drained(call: Call): void {
    if (call.state instanceof ClientWatches) call.state.drained();
  }

  /** Called when the cluster has been restored from a backup. */
  restored(): void {
    for (const joined of this.#joined.all()) joined.restored();
  }

  tick(nowMs: number): void {
    this.#idleFeeds.tick(nowMs);
    this.#joined.tick(nowMs);
    // The replays of all tokens share one connection.
    const replays = [...this.#joined.all()].flatMap(({ replaysByClient }) => replaysByClient);
    const isAnyStarved = replays.some((each) => each.isStarved(nowMs));
    for (const each of replays) each.releaseIfStalled(nowMs, isAnyStarved);
    this.#windows.tick();
  }

  stats(): WatchStats {
    const all = [...this.#joined.all()];
    const sizes = all.flatMap(({ feeds }) => feeds.map((feed) => feed.watchers.size));
    return {
      watchers: [...sizes, ...all.map(({ replays }) => replays)].reduce((sum, size) => sum + size, 0),
      feeds: all.reduce((sum, { upstreamWatches }) => sum + upstreamWatches, 0),
      joinedWatchers: sizes.reduce((sum, size) => sum + Math.max(0, size - 1), 0),
      joinedResponses: this.#windows.joinedResponses,
      windowBytes: this.#windows.sizeBytes,
    };
  }

  close(): void {
    this.#joined.close();
  }
}
