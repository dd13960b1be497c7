/**
 * Flow control for received data: how much the peer may send, on each stream and on the connection (RFC 9113, 5.2).
 * `Sender` handles the other direction.
 *
 * A stream's credit is renewed as its user consumes the data, so a slow user slows down its own peer. The connection's
 * credit is renewed as data arrives.
 *
 * Rule: no stream waits for another. The connection's credit never depends on what users have consumed.
 */
import type { Stream } from './stream.js';

const progressBytes = 16 << 10;
const slowUploadMs = 3000;

/** The part of `Sender` that sends window updates. */
export interface WindowFrames {
  windowUpdate(id: number, increment: number): void;
}

export class ReceiveWindow {
  readonly #frames: WindowFrames;
  readonly #connectionBytes: number;
  readonly #streamBytes: number;
  /** Remaining credit of the connection. */
  #left: number;
  #newestSinceMs = 0;
  #newestStream = 0;

  constructor(frames: WindowFrames, connectionBytes: number, streamBytes: number) {
    this.#frames = frames;
    this.#connectionBytes = connectionBytes;
    this.#streamBytes = streamBytes;
    this.#left = connectionBytes;
  }

  /** Charges a frame to the connection's window, and renews that at half. Returns false if it is exceeded. */
  spend(length: number): boolean {
    this.#left -= length;
    if (this.#left < 0) return false;
    if (this.#left * 2 <= this.#connectionBytes) this.#renew();
    return true;
  }

  /**
   * During a slow upload, the client's keepalive ping waits behind its data. The client gives up unless it receives a
   * frame, so this sends a window update. The update is delayed, because older versions of our client treat any frame
   * as progress, and need time to leave a hung member.
   */
  tick(newestStream: number, nowMs: number): void {
    if (newestStream !== this.#newestStream) this.#newestSinceMs = nowMs;
    this.#newestStream = newestStream;
    if (nowMs - this.#newestSinceMs >= slowUploadMs && this.#connectionBytes - this.#left >= progressBytes)
      this.#renew();
  }

  #renew(): void {
    this.#frames.windowUpdate(0, this.#connectionBytes - this.#left);
    this.#left = this.#connectionBytes;
  }

  /** Credits the peer for `length` consumed bytes. A window update is sent once half a window is owed. */
  consumed(stream: Stream, length: number): void {
    stream.owedBytes += length;
    if (stream.owedBytes * 2 >= this.#streamBytes) this.grant(stream, 0);
  }

  /** Grants the credit that the stream is owed, and `extra` beyond the usual window. */
  grant(stream: Stream, extra: number): void {
    const increment = stream.owedBytes + extra;
    if (increment <= 0 || stream.remoteClosed) return;
    stream.owedBytes = 0;
    stream.receiveWindow += increment;
    this.#frames.windowUpdate(stream.id, increment);
  }
}
