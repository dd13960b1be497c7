/** Large responses that clients have not finished reading. Each counts once, however many streams share it. */
import type { EventBatch } from './event-batch.js';
import type { WatchStream } from './watcher.js';

interface Response {
  readonly bytes: number;
}

export class UnreadResponses {
  readonly #byBuffer = new WeakMap<object, Response>();
  /** A stream that is full gets no further response, so it has at most one. */
  readonly #byStream = new Map<WatchStream, Response>();

  get bytes(): number {
    return [...new Set(this.#byStream.values())].reduce((sum, { bytes }) => sum + bytes, 0);
  }

  sent(stream: WatchStream, batch: EventBatch): void {
    if (!batch.isLasting || stream.sink.writable || stream.watchers.size === 0) return;
    const response = this.#byBuffer.get(batch.bytes) ?? { bytes: batch.end };
    this.#byBuffer.set(batch.bytes, response);
    this.#byStream.set(stream, response);
  }

  /** The stream has drained, or is closed. */
  forget(stream: WatchStream): void {
    this.#byStream.delete(stream);
  }
}
