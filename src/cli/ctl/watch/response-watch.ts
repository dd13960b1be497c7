/** A watch that yields the server's raw responses, and resumes after a lost connection. */
import type { Init } from '../../../base/message-table.js';
import type { Caller, Stream, StreamEvents } from '../../../client/caller.js';
import { EtcdError } from '../../../client/errors.js';
import { Feed } from '../../../client/feed.js';
import { Backoff, isTransient } from '../../../client/retry.js';
import { Position } from '../../../client/watch/position.js';
import { refusalOf } from '../../../client/watch/stream.js';
import {
  type KeyValue,
  type WatchCreateRequest,
  type WatchRequest,
  type WatchResponse,
  watchService,
} from '../../../gen/api.js';

/** Returns the error for a watch that the server canceled. */
export const cancellationOf = ({ compactRevision, cancelReason }: WatchResponse): EtcdError =>
  compactRevision > 0 ? EtcdError.of('compacted') : (refusalOf(cancelReason) ?? EtcdError.of('watchCanceled'));

/** How much is read ahead of a slow reader, so that a compaction does not end its watch. */
export const aheadBytes = 128 << 20;
const pairBytes = (kv: KeyValue | undefined): number => (kv === undefined ? 0 : 500 + kv.key.length + kv.value.length);

const bytesOf = (events: WatchResponse['events']): number =>
  events.reduce((bytes, { kv, prevKv }) => bytes + pairBytes(kv) + pairBytes(prevKv), 500);

export class ResponseWatch implements StreamEvents<WatchResponse> {
  readonly #caller: Caller;
  readonly #request: Init<WatchCreateRequest>;
  readonly #responses = new Feed<WatchResponse>();
  readonly #backoff = new Backoff();
  #position: Position | undefined;
  #stream: Stream<WatchRequest>;

  /** The memory of the unread responses, roughly. */
  #unreadBytes = 0;

  constructor(caller: Caller, request: Init<WatchCreateRequest>) {
    this.#caller = caller;
    this.#request = request;
    this.#stream = this.#open();
  }

  #open(): Stream<WatchRequest> {
    this.#position?.begin();
    const startRevision = this.#position?.next ?? this.#request.startRevision;
    const stream = this.#caller.open(watchService.watch, this);
    stream.send({ createRequest: { ...this.#request, startRevision } });
    return stream;
  }

  message(response: WatchResponse): void {
    if (response.created) {
      this.#backoff.succeeded();
      this.#position ??= new Position(this.#request.startRevision || (response.header?.revision ?? 0) + 1);
      if (!response.canceled) return;
    }
    const events = this.#position?.take(response) ?? [];
    this.#unreadBytes += bytesOf(events);
    this.#responses.push({ ...response, events });
    if (response.canceled) this.close();
    else if (this.#unreadBytes >= aheadBytes) this.#stream.pause();
  }

  ended(error: EtcdError | undefined): void {
    if (this.#responses.hasEnded) return;
    if (error !== undefined && !isTransient(error)) return this.#responses.end(error);
    setTimeout(() => {
      this.#stream = this.#open();
    }, this.#backoff.delayMs());
  }

  /** Returns the next response, or undefined once the watch has ended. */
  async next(): Promise<WatchResponse | undefined> {
    const response = await this.#responses.next();
    if (response !== undefined) this.#unreadBytes -= bytesOf(response.events);
    if (this.#unreadBytes < aheadBytes / 2) this.#stream.resume();
    return response;
  }

  /** Requests a progress notification. */
  requestProgress(): void {
    this.#stream.send({ progressRequest: {} });
  }

  close(): void {
    this.#responses.end();
    this.#stream.cancel();
  }
}
