/**
 * Accounts for the read buffers of an HTTP/1 connection over TLS, which a large request enlarges for good.
 *
 * A connection is charged for them with its first large request. If there is no memory to spare, it closes after the
 * response instead, which frees them and costs its client only a handshake. If that response lasts, as a watch does, the
 * connection is charged after all, and is closed only if it does not fit.
 */

/** Input beyond one TLS record, without a response in between, may have come in one large read. */
const smallInputBytesMax = 16 << 10;
/** Longer than a write takes to time out, so that no write loses its response. */
const unchargedMsMax = 10_000;

/** See `ConnectionLimiter`. */
export interface UploaderLimit {
  tryAdmit(): boolean;
  admit(): void;
}

export class TlsReadBuffers {
  readonly #limit: UploaderLimit;
  #state: 'small' | 'uncharged' | 'charged' = 'small';
  #inputBytes = 0;
  #unchargedSinceMs = 0;

  constructor(limit: UploaderLimit) {
    this.#limit = limit;
  }

  /** Whether the connection must close after its current response. */
  get isUncharged(): boolean {
    return this.#state === 'uncharged';
  }

  received(bytes: number, nowMs: number): void {
    this.#inputBytes += bytes;
    if (this.#state !== 'small' || this.#inputBytes <= smallInputBytesMax) return;
    this.#state = this.#limit.tryAdmit() ? 'charged' : 'uncharged';
    this.#unchargedSinceMs = nowMs;
  }

  /** Called when output is written. What arrives afterwards belongs to another read. */
  flushed(): void {
    this.#inputBytes = 0;
  }

  /** While a request `isArriving`, the budget for bytes in transit counts it. */
  tick(nowMs: number, isArriving: boolean): void {
    if (isArriving) this.#unchargedSinceMs = nowMs;
    if (!this.isUncharged || nowMs - this.#unchargedSinceMs < unchargedMsMax) return;
    this.#state = 'charged';
    this.#limit.admit();
  }
}
