/**
 * Flow control for received data: how much the peer may send, on each stream and on the connection (RFC 9113, 5.2).
 * `Sender` handles the other direction.
 *
 * A stream's credit is renewed as its reader consumes the data, which gives per-stream backpressure. The connection's
 * credit is renewed as data arrives.
 *
 * Rule: no stream waits for another. The connection's credit never depends on what readers have consumed.
 */
import type { Stream } from './stream.js';

const slowUploadBytesMin = 16 << 10;
const slowUploadMs = 3000;

/** The part of `Sender` that sends window updates. */
export interface WindowUpdateSender {
  windowUpdate(id: number, increment: number): void;
}

export class ReceiveWindow {
  readonly #sender: WindowUpdateSender;
  /** The size to which the connection's window is refilled. Credit that the peer has already stays valid. */
  connectionBytes: number;
  streamBytes: number;
  /** Remaining credit of the connection. */
  #credit: number;
  #newestSinceMs = 0;
  #newestStream = 0;

  constructor(sender: WindowUpdateSender, connectionBytes: number, streamBytes: number, credit = connectionBytes) {
    this.#sender = sender;
    this.connectionBytes = connectionBytes;
    this.streamBytes = streamBytes;
    this.#credit = credit;
  }

  /** Charges a frame to the connection window, and refills the window when half is used. False on overflow. */
  spend(length: number): boolean {
    this.#credit -= length;
    if (this.#credit < 0) return false;
    if (this.#credit * 2 <= this.connectionBytes) this.#renew();
    return true;
  }

  /**
   * Sends a window update during a slow upload, or the client would time out with its ping stuck behind its own data.
   * Waits `slowUploadMs` first, because older versions of our client treat any frame as progress, and need that time to
   * fail over from a hung member.
   */
  tick(newestStream: number, nowMs: number): void {
    if (newestStream !== this.#newestStream) this.#newestSinceMs = nowMs;
    this.#newestStream = newestStream;
    if (nowMs - this.#newestSinceMs >= slowUploadMs && this.connectionBytes - this.#credit >= slowUploadBytesMin)
      this.#renew();
  }

  #renew(): void {
    this.#sender.windowUpdate(0, this.connectionBytes - this.#credit);
    this.#credit = this.connectionBytes;
  }

  /** Credits the peer for `length` consumed bytes. A window update is sent once half a window is owed. */
  consumed(stream: Stream, length: number): void {
    stream.owedBytes += length;
    if (stream.owedBytes * 2 >= this.streamBytes) this.grant(stream, 0);
  }

  /** Grants the credit that the stream is owed, and `extra` beyond the usual window. */
  grant(stream: Stream, extra: number): void {
    const increment = stream.owedBytes + extra;
    if (increment <= 0 || stream.remoteClosed) return;
    stream.owedBytes = 0;
    stream.receiveWindow += increment;
    this.#sender.windowUpdate(stream.id, increment);
  }
}
