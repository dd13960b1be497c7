/** Collects the body of a posted message. */
import { type Bytes, concatBytes, noBytes } from '../../base/bytes.js';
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
  /** The body is `#room[0, #inRoom)`, followed by the pieces. */
  readonly #room: Bytes;
  #inRoom = 0;
  readonly #pieces: Bytes[] = [];
  #length = 0;

  /** A body that fits into `room` is collected there, and needs no other memory. */
  constructor(outcomes: Outcomes, room = noBytes) {
    this.#outcomes = outcomes;
    this.#room = room;
  }

  data(bytes: Bytes, start: number, end: number): void {
    const wasTooLarge = this.#isTooLarge;
    this.#length += end - start;
    if (this.#length <= this.#room.length) {
      this.#room.set(bytes.subarray(start, end), this.#inRoom);
      this.#inRoom = this.#length;
    } else if (!this.#isTooLarge) this.#pieces.push(bytes.slice(start, end));
    else if (!wasTooLarge) this.#outcomes.failed(bodyTooLarge, true);
  }

  get #isTooLarge(): boolean {
    return this.#length > messageBytesMax;
  }

  received(): void {
    const first = this.#room.subarray(0, this.#inRoom);
    this.#outcomes.read(this.#pieces.length === 0 ? first : concatBytes([first, ...this.#pieces]));
  }

  brokenOff(reason: string): void {
    this.#outcomes.failed(reason, false);
  }

  gone(): void {
    this.#outcomes.failed('unexpected EOF', false);
  }
}
