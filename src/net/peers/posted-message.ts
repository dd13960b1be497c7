/** Collects the body of a posted message. */
import { type Bytes, concatBytes, noBytes } from '../../base/bytes.js';
import type { Receiver } from '../../http/exchange.js';
import { bodyTooLarge } from './peer-http.js';

/** Messages are a few megabytes at most, unless `--max-request-bytes` is extremely high. */
const messageBytesMax = 64 * 1024 * 1024;

/** Exactly one of these callbacks is called, once. */
export interface BodyCallbacks {
  read(body: Bytes): void;
  failed(error: string, isTooLarge: boolean): void;
}

export class PostedMessage implements Receiver {
  readonly #callbacks: BodyCallbacks;
  /** The body is `#buffer[0, #bufferedBytes)`, followed by the pieces. */
  readonly #buffer: Bytes;
  #bufferedBytes = 0;
  readonly #pieces: Bytes[] = [];
  #length = 0;

  /** A body that fits into `buffer` is collected there, and needs no other memory. */
  constructor(callbacks: BodyCallbacks, buffer = noBytes) {
    this.#callbacks = callbacks;
    this.#buffer = buffer;
  }

  data(bytes: Bytes, start: number, end: number): void {
    const wasTooLarge = this.#isTooLarge;
    this.#length += end - start;
    if (this.#length <= this.#buffer.length) {
      this.#buffer.set(bytes.subarray(start, end), this.#bufferedBytes);
      this.#bufferedBytes = this.#length;
    } else if (!this.#isTooLarge) this.#pieces.push(bytes.slice(start, end));
    else if (!wasTooLarge) this.#callbacks.failed(bodyTooLarge, true);
  }

  get #isTooLarge(): boolean {
    return this.#length > messageBytesMax;
  }

  received(): void {
    const first = this.#buffer.subarray(0, this.#bufferedBytes);
    this.#callbacks.read(this.#pieces.length === 0 ? first : concatBytes([first, ...this.#pieces]));
  }

  bodyFailed(reason: string): void {
    this.#callbacks.failed(reason, false);
  }

  canceled(): void {
    this.#callbacks.failed('unexpected EOF', false);
  }
}
