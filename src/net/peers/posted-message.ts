/** Collects the body of a posted message. */
import { type Bytes, concatBytes } from '../../base/bytes.js';
import type { Receiver } from '../../http/exchange.js';
import { bodyTooLarge } from './peer-http.js';

/** Messages are a few megabytes at most, unless the limit for requests is set extremely high. */
const messageBytesMax = 64 * 1024 * 1024;

/** Exactly one of these callbacks is called, once. */
export interface Outcomes {
  read(body: Bytes): void;
  failed(error: string, isTooLarge: boolean): void;
}

export class PostedMessage implements Receiver {
  readonly #outcomes: Outcomes;
  readonly #pieces: Bytes[] = [];
  #length = 0;

  constructor(outcomes: Outcomes) {
    this.#outcomes = outcomes;
  }

  data(bytes: Bytes, start: number, end: number): void {
    const wasTooLarge = this.#isTooLarge;
    this.#length += end - start;
    if (!this.#isTooLarge) this.#pieces.push(bytes.slice(start, end));
    else if (!wasTooLarge) this.#outcomes.failed(bodyTooLarge, true);
  }

  get #isTooLarge(): boolean {
    return this.#length > messageBytesMax;
  }

  received(): void {
    this.#outcomes.read(concatBytes(this.#pieces));
  }

  brokenOff(reason: string): void {
    this.#outcomes.failed(reason, false);
  }

  gone(): void {
    this.#outcomes.failed('unexpected EOF', false);
  }
}
