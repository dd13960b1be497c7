/** An upstream watch stream that is open while it has watches, and that resumes them at another member if it is lost. */
import type { Caller } from '../../../client/caller.js';
import { type EtcdError, isClientClosed } from '../../../client/errors.js';
import { Backoff } from '../../../client/retry.js';
import { resumeDelayMs, type StreamWatch, WatchStream } from '../../../client/watch/stream.js';

export interface ResumingStreamEvents<Watch> {
  nowMs(): number;
  /** The watch has ended, and has been removed from the stream. */
  rejected(watch: Watch, cause: EtcdError): void;
  /** The stream has ended. Its watches will be created again. */
  lost(): void;
  leaderless(): void;
  /** A response to `requestProgress`. It may belong to any earlier request, even one older than a confirmed watch. */
  progressed(revision: number): void;
}

/** The cluster counts as leaderless after this many consecutive "no leader" errors. */
const noLeaderErrorsMax = 3;

export class ResumingStream<Watch extends StreamWatch> {
  readonly #caller: Caller;
  readonly #events: ResumingStreamEvents<Watch>;
  readonly #watches = new Set<Watch>();
  readonly #backoff = new Backoff();
  #stream: WatchStream<Watch> | undefined;
  #retryAtMs = Number.NEGATIVE_INFINITY;
  #noLeaderErrors = 0;
  /** Progress can be requested only once the member has accepted a watch, so a request may be `deferred` until then. */
  #progress: 'tooEarly' | 'deferred' | 'possible' | 'requested' = 'tooEarly';

  constructor(caller: Caller, events: ResumingStreamEvents<Watch>) {
    this.#caller = caller;
    this.#events = events;
  }

  /** Whether the current member has been sent a progress request. */
  get hasRequestedProgress(): boolean {
    return this.#progress === 'requested';
  }

  add(watch: Watch): void {
    this.#watches.add(watch);
    if (this.#stream === undefined) this.tick();
    else this.#stream.create(watch);
  }

  delete(watch: Watch): void {
    if (!this.#watches.delete(watch)) return;
    if (this.#watches.size === 0) this.#closeStream();
    else this.#stream?.cancel(watch);
  }

  /** Removes all watches. */
  clear(): void {
    this.#watches.clear();
    this.#closeStream();
  }

  /** Keeps the stream from reopening for this long. */
  delay(ms: number): void {
    this.#retryAtMs = this.#events.nowMs() + ms;
  }

  /** A member ignores the request while any watch of the stream is behind, or starts at a future revision. */
  requestProgress(): void {
    this.#progress = this.#progress === 'tooEarly' || this.#progress === 'deferred' ? 'deferred' : 'requested';
    if (this.#progress === 'requested') this.#stream?.requestProgress();
  }

  pause(): void {
    this.#stream?.pause();
  }

  resume(): void {
    this.#stream?.resume();
  }

  /** Opens the stream, if it is needed and its backoff has passed. */
  tick(): void {
    const needsStream = this.#stream === undefined && this.#watches.size > 0;
    if (!needsStream || this.#events.nowMs() < this.#retryAtMs) return;
    const stream = new WatchStream<Watch>(this.#caller, {
      accepted: () => this.#onAccepted(),
      rejected: (watch, cause) => this.#onRejected(watch, cause),
      lost: (cause) => this.#onLost(cause),
      progressed: (revision) => this.#events.progressed(revision),
    });
    this.#stream = stream;
    stream.probeProgress();
    for (const watch of this.#watches) stream.create(watch);
  }

  #closeStream(): void {
    this.#stream?.close();
    this.#stream = undefined;
    if (this.#progress !== 'deferred') this.#progress = 'tooEarly';
  }

  #onAccepted(): void {
    this.#backoff.succeeded();
    this.#noLeaderErrors = 0;
    if (this.#stream === undefined || this.#progress === 'requested') return;
    const isDeferred = this.#progress === 'deferred';
    this.#progress = 'possible';
    if (isDeferred) this.requestProgress();
  }

  #onRejected(watch: Watch, cause: EtcdError): void {
    if (!this.#watches.has(watch)) return;
    this.delete(watch);
    this.#events.rejected(watch, cause);
  }

  #onLost(cause: EtcdError | undefined): void {
    this.#closeStream();
    const delayMs = resumeDelayMs(cause, this.#backoff);
    // Never reopen the stream immediately, or rejected watches could cause a busy loop.
    this.delay(Math.max(1, delayMs ?? 0));
    const isPermanentError = cause !== undefined && delayMs === undefined;
    if (isPermanentError && !isClientClosed(cause))
      for (const watch of [...this.#watches]) this.#onRejected(watch, cause);
    this.#events.lost();
    if (cause?.is('noLeader') && ++this.#noLeaderErrors >= noLeaderErrorsMax) this.#events.leaderless();
  }
}
