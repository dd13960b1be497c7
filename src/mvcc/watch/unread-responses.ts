/** Tracks the memory of responses that are queued in full streams. A response shared by streams counts once. */
import type { EventBatch } from './event-batch.js';
import type { WatchStream } from './watcher.js';

interface Response {
  readonly bytes: number;
  streams: number;
}

export class UnreadResponses {
  bytes = 0;
  readonly #byBuffer = new WeakMap<object, Response>();
  readonly #byStream = new Map<WatchStream, Response[]>();

  track(stream: WatchStream, batch: EventBatch): void {
    if (stream.sink.writable || stream.watchers.size === 0) return;
    const response = this.#byBuffer.get(batch.bytes) ?? { bytes: batch.end, streams: 0 };
    if (batch.isRetainable) this.#byBuffer.set(batch.bytes, response);
    if (response.streams++ === 0) this.bytes += response.bytes;
    const responses = this.#byStream.get(stream) ?? [];
    responses.push(response);
    this.#byStream.set(stream, responses);
  }

  /** Called when the stream has drained or closed. */
  release(stream: WatchStream): void {
    for (const response of this.#byStream.get(stream) ?? []) if (--response.streams === 0) this.bytes -= response.bytes;
    this.#byStream.delete(stream);
  }
}
