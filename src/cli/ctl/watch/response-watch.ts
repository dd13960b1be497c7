/** A watch that shows each response of the server, and goes on where it was if the connection is lost. */
import type { Init } from '../../../base/message-table.js';
import type { Caller, Stream, StreamEvents } from '../../../client/caller.js';
import { EtcdError } from '../../../client/errors.js';
import { Feed } from '../../../client/feed.js';
import { Backoff, isTransient } from '../../../client/retry.js';
import { Position } from '../../../client/watch/position.js';
import { refusalOf } from '../../../client/watch/stream.js';
import { type WatchCreateRequest, type WatchRequest, type WatchResponse, watchService } from '../../../gen/api.js';

/** Why the server has ended a watch. */
export const cancellationOf = ({ compactRevision, cancelReason }: WatchResponse): EtcdError =>
  compactRevision > 0 ? EtcdError.of('compacted') : (refusalOf(cancelReason) ?? EtcdError.of('watchCanceled'));

/** The server waits while this many responses are unread. */
const unreadMax = 100;

export class ResponseWatch implements StreamEvents<WatchResponse> {
  readonly #caller: Caller;
  readonly #request: Init<WatchCreateRequest>;
  readonly #responses = new Feed<WatchResponse>();
  readonly #backoff = new Backoff();
  #position: Position | undefined;
  #stream: Stream<WatchRequest>;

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
    this.#responses.push({ ...response, events: this.#position?.take(response) ?? [] });
    if (response.canceled) this.close();
    else if (this.#responses.size >= unreadMax) this.#stream.pause();
  }

  ended(error: EtcdError | undefined): void {
    if (this.#responses.hasEnded) return;
    if (error !== undefined && !isTransient(error)) return this.#responses.end(error);
    setTimeout(() => {
      this.#stream = this.#open();
    }, this.#backoff.delayMs());
  }

  /** Resolves to undefined after the end. */
  async next(): Promise<WatchResponse | undefined> {
    const response = await this.#responses.next();
    if (this.#responses.size === 0) this.#stream.resume();
    return response;
  }

  /** Asks up to which revision all events have arrived. */
  requestProgress(): void {
    this.#stream.send({ progressRequest: {} });
  }

  close(): void {
    this.#responses.end();
    this.#stream.cancel();
  }
}
