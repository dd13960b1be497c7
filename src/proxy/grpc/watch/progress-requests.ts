/**
 * Decides when to request progress on the shared stream.
 *
 * Clients share requests, but never one that is already in flight. A client may write at revision 13 and then ask for
 * progress, while the response "12" is on its way. It waits for the next request, which reports at least 13.
 *
 * The proxy also polls. Otherwise a feed without events would stay at its first revision, and could not resume on
 * another stream once that revision was compacted.
 */

export interface ProgressListener {
  /** Returns false if the listener needs a later response. */
  progressed(revision: number): boolean;
}

/** The idle poll interval. It is below the three election timeouts after which a leaderless member ends the stream. */
export const progressIntervalMs = 2_000;
/** A progress request is resent after this long, because a member may ignore it. */
const retryMs = 200;

export class ProgressRequests {
  readonly #send: () => void;
  readonly #nowMs: () => number;
  readonly #inFlight = new Set<ProgressListener>();
  readonly #queued = new Set<ProgressListener>();
  #isInFlight = false;
  #sentMs: number;

  constructor(send: () => void, nowMs: () => number) {
    this.#send = send;
    this.#nowMs = nowMs;
    this.#sentMs = nowMs();
  }

  add(listener: ProgressListener): void {
    this.#queued.add(listener);
    if (!this.#isInFlight) this.#request();
  }

  delete(listener: ProgressListener): void {
    this.#inFlight.delete(listener);
    this.#queued.delete(listener);
  }

  responded(revision: number): void {
    this.#isInFlight = false;
    for (const listener of this.#inFlight) if (listener.progressed(revision)) this.#inFlight.delete(listener);
    if (this.#queued.size > 0) this.#request();
  }

  /** Handles a progress response on the listener's own replay stream. */
  respondedOnReplay(listener: ProgressListener, revision: number): void {
    const isWaiting = this.#inFlight.has(listener) || this.#queued.has(listener);
    if (isWaiting && listener.progressed(revision)) this.delete(listener);
  }

  tick(nowMs: number): void {
    const isAwaited = this.#inFlight.size + this.#queued.size > 0;
    if (nowMs - this.#sentMs >= (isAwaited ? retryMs : progressIntervalMs)) this.#request();
  }

  #request(): void {
    for (const listener of this.#queued) this.#inFlight.add(listener);
    this.#queued.clear();
    this.#isInFlight = true;
    this.#sentMs = this.#nowMs();
    this.#send();
  }
}
