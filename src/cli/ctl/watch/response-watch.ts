/** A watch that yields the server's raw responses, and resumes as the library's watches do. */
import { noBytes } from '../../../base/bytes.js';
import type { Init } from '../../../base/message-table.js';
import type { Caller } from '../../../client/caller.js';
import { EtcdError } from '../../../client/errors.js';
import { Feed } from '../../../client/feed.js';
import { Backoff } from '../../../client/retry.js';
import { Position } from '../../../client/watch/position.js';
import { cancelErrorOf, resumeDelayMs, type StreamWatch, WatchStream } from '../../../client/watch/stream.js';
import type { KeyValue, WatchCreateRequest, WatchResponse } from '../../../gen/api.js';

/** Returns the error for a watch that the server canceled. */
export const cancellationOf = ({ compactRevision, cancelReason }: WatchResponse): EtcdError =>
  compactRevision > 0 ? EtcdError.of('compacted') : (cancelErrorOf(cancelReason) ?? EtcdError.of('watchCanceled'));

/** The buffer limit for a slow consumer. Buffering keeps the watch from falling behind a compaction. */
export const readAheadBytes = 128 << 20;
const pairBytes = (kv: KeyValue | undefined): number => (kv === undefined ? 0 : 500 + kv.key.length + kv.value.length);

const bytesOf = (events: WatchResponse['events']): number =>
  events.reduce((bytes, { kv, prevKv }) => bytes + pairBytes(kv) + pairBytes(prevKv), 500);

export class ResponseWatch implements StreamWatch {
  readonly #caller: Caller;
  readonly #request: Init<WatchCreateRequest>;
  readonly #responses = new Feed<WatchResponse>();
  readonly #backoff = new Backoff();
  #position: Position | undefined;
  #stream: WatchStream<ResponseWatch>;
  #retry: NodeJS.Timeout | undefined;
  /** `wantsProgress` defers a progress request, which the stream only forwards once the watch is created. */
  #state: 'creating' | 'wantsProgress' | 'created' = 'creating';
  #hasAskedForProgress: boolean;

  /** The estimated memory use of the buffered responses. */
  #unreadBytes = 0;

  constructor(caller: Caller, request: Init<WatchCreateRequest>) {
    this.#caller = caller;
    this.#request = request;
    this.#hasAskedForProgress = request.progressNotify === true;
    this.#stream = this.#open();
  }

  #open(): WatchStream<ResponseWatch> {
    const stream = new WatchStream<ResponseWatch>(this.#caller, {
      endsOnCompaction: true,
      accepted: () => this.#backoff.succeeded(),
      rejected: (_watch, _cause, response) => {
        this.#responses.push(response);
        this.close();
      },
      lost: (cause) => this.#onStreamLost(cause),
    });
    stream.create(this);
    return stream;
  }

  #onStreamLost(cause: EtcdError | undefined): void {
    const delayMs = resumeDelayMs(cause, this.#backoff);
    if (delayMs === undefined) return this.#responses.end(cause);
    if (this.#state === 'created') this.#state = 'creating';
    this.#retry = setTimeout(() => {
      this.#stream = this.#open();
    }, delayMs);
  }

  get resumesAt() {
    return { key: this.#request.key ?? noBytes, revision: this.#position?.next ?? this.#request.startRevision ?? 0 };
  }

  request(): Init<WatchCreateRequest> {
    this.#position?.restart();
    return { ...this.#request, startRevision: this.resumesAt.revision };
  }

  created({ header }: WatchResponse): void {
    this.#position ??= new Position(this.#request.startRevision || (header?.revision ?? 0) + 1, this.#request.glob);
    if (this.#state === 'wantsProgress') this.#stream.requestProgress();
    this.#state = 'created';
  }

  receive(response: WatchResponse): void {
    const events = this.#position?.take(response) ?? [];
    // A member that ends the stream may send progress unasked. That moves the position, and is no output.
    if (events.length === 0 && !response.canceled && !this.#hasAskedForProgress) return;
    // Neither are changes that did not match the pattern, whether the member or the position has dropped them.
    const hasSkipped = this.#request.glob !== undefined && (response.filtered || response.events.length > 0);
    if (events.length === 0 && hasSkipped) return;
    this.#unreadBytes += bytesOf(events);
    this.#responses.push({ ...response, events });
    if (this.#unreadBytes >= readAheadBytes) this.#stream.pause();
  }

  /** Returns the next response, or undefined once the watch has ended. */
  async next(): Promise<WatchResponse | undefined> {
    const response = await this.#responses.next();
    if (response !== undefined) this.#unreadBytes -= bytesOf(response.events);
    if (this.#unreadBytes < readAheadBytes / 2) this.#stream.resume();
    return response;
  }

  requestProgress(): void {
    this.#hasAskedForProgress = true;
    if (this.#state === 'created') this.#stream.requestProgress();
    else this.#state = 'wantsProgress';
  }

  close(): void {
    clearTimeout(this.#retry);
    this.#responses.end();
    this.#stream.close();
  }
}
