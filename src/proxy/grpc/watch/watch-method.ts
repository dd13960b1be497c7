/** `etcdserverpb.Watch` of the proxy: each client has a stream of its own, but the cluster sees their watches joined. */
import type { Bytes } from '../../../base/bytes.js';
import type { Caller } from '../../../client/caller.js';
import type { Call, Method } from '../../../wire/grpc/service.js';
import { WatchRequest } from '../../../wire/messages/watch-request.js';
import { decodeFailure, streamRefusal } from '../../../wire/proto/failure.js';
import { ByToken } from '../by-token.js';
import { tokenOf } from '../identity.js';
import { ClientWatches } from './client-watches.js';
import { JoinedWatches } from './joined-watches.js';
import { Windows } from './window.js';

/** Memory for events that clients may still need. */
const windowBytesMax = 64 << 20;

export interface WatchStats {
  /** Watches of clients. */
  readonly watchers: number;
  /** Watches that the cluster sees. */
  readonly feeds: number;
  /** Watches of clients for which the cluster has none of their own. */
  readonly joinedWatchers: number;
  /** Responses that clients have got without one of the cluster for them alone. */
  readonly joinedResponses: number;
  /** Memory for events that clients may still need. */
  readonly windowBytes: number;
}

export class JoiningWatchMethod implements Method {
  readonly kind = 'bidi';
  readonly standing = true;
  readonly #windows: Windows;
  readonly #joined: ByToken<JoinedWatches>;
  readonly #request = new WatchRequest();

  /** `changed` is called with the key of each event, before clients are sent the event. */
  constructor(caller: Caller, changed: (key: Bytes) => void, bytesMax = windowBytesMax) {
    this.#windows = new Windows(bytesMax);
    this.#joined = new ByToken(caller, (asUser) => new JoinedWatches(asUser, this.#windows, changed));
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

  /** The cluster has been restored from a backup. */
  restored(): void {
    for (const joined of this.#joined.all()) joined.restored();
  }

  tick(nowMs: number): void {
    this.#joined.tick(nowMs);
    this.#windows.tick();
  }

  stats(): WatchStats {
    const feeds = [...this.#joined.all()].flatMap((joined) => joined.feeds);
    const sizes = feeds.map((feed) => feed.watchers.size);
    return {
      watchers: sizes.reduce((sum, size) => sum + size, 0),
      feeds: feeds.length,
      joinedWatchers: sizes.reduce((sum, size) => sum + Math.max(0, size - 1), 0),
      joinedResponses: this.#windows.joinedResponses,
      windowBytes: this.#windows.sizeBytes,
    };
  }

  close(): void {
    this.#joined.close();
  }
}
