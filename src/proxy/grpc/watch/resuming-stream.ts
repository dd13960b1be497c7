/** An upstream watch stream that is open while it has watches, and that resumes them at another member if it is lost. */
import type { Caller } from '../../../client/caller.js';
import { type EtcdError, isClientClosed } from '../../../client/errors.js';
import { Backoff } from '../../../client/retry.js';
import { resumeDelayMs, type StreamWatch, WatchStream } from '../../../client/watch/stream.js';

export interface ResumingStreamEvents<Watch> {
  /** The watch has ended, and has been removed from the stream. */
  refused(watch: Watch, cause: EtcdError): void;
  /** The stream has ended. Its watches will be created again. */
  lost?(): void;
  leaderless(): void;
  /** An answer to `askProgress`. It may be to any earlier request, even one that preceded a watch that is confirmed. */
  progressed(revision: number): void;
}

/** The cluster counts as leaderless after this many consecutive "no leader" errors. */
const leaderlessMax = 3;

export class ResumingStream<Watch extends StreamWatch> {
  readonly #caller: Caller;
  readonly #events: ResumingStreamEvents<Watch>;
  readonly #watches = new Set<Watch>();
  readonly #backoff = new Backoff();
  #stream: WatchStream<Watch> | undefined;
  #retry: NodeJS.Timeout | undefined;
  #leaderless = 0;
  /** When it was paused, if it is. */
  #pausedMs: number | undefined;
  /** Progress can be requested only once the member has accepted a watch, so a request may be `deferred` until then. */
  #progress: 'tooEarly' | 'deferred' | 'possible' | 'asked' = 'tooEarly';

  constructor(caller: Caller, events: ResumingStreamEvents<Watch>) {
    this.#caller = caller;
    this.#events = events;
  }

  /** Whether the current member has been sent a progress request. */
  get hasAskedProgress(): boolean {
    return this.#progress === 'asked';
  }

  add(watch: Watch): void {
    this.#watches.add(watch);
    if (this.#stream !== undefined) this.#stream.create(watch);
    else if (this.#retry === undefined) this.restart();
  }

  delete(watch: Watch): void {
    if (!this.#watches.delete(watch)) return;
    if (this.#watches.size === 0) this.#end();
    else this.#stream?.cancel(watch);
  }

  /** A member ignores the request while any watch of the stream is behind, or starts at a future revision. */
  askProgress(): void {
    this.#progress = this.#progress === 'tooEarly' || this.#progress === 'deferred' ? 'deferred' : 'asked';
    if (this.#progress === 'asked') this.#stream?.askProgress();
  }

  pause(): void {
    this.#pausedMs ??= performance.now();
    this.#stream?.pause();
  }

  resume(): void {
    this.#pausedMs = undefined;
    if (this.#stream !== undefined) this.#stream.resume();
    else if (this.#retry === undefined) this.restart();
  }

  /** Closes the stream if it was paused before this time. It holds memory here, and a share of its connection at the member. */
  releaseIfPausedBefore(ms: number): void {
    if (this.#pausedMs !== undefined && this.#pausedMs <= ms) this.#end();
  }

  /** Closes the stream until it is restarted or resumed, or gets another watch. */
  release(): void {
    this.#end();
  }

  /** Creates all watches again, on a new stream. */
  restart(): void {
    this.#end();
    if (this.#watches.size === 0) return;
    const stream = new WatchStream<Watch>(this.#caller, {
      served: () => this.#served(),
      refused: (watch, cause) => this.#refused(watch, cause),
      lost: (cause) => this.#lost(cause),
      progressed: (revision) => this.#events.progressed(revision),
    });
    this.#stream = stream;
    if (this.#pausedMs !== undefined) stream.pause();
    stream.examine();
    for (const watch of this.#watches) stream.create(watch);
  }

  #end(): void {
    clearTimeout(this.#retry);
    this.#retry = undefined;
    this.#stream?.close();
    this.#stream = undefined;
    if (this.#progress !== 'deferred') this.#progress = 'tooEarly';
  }

  #served(): void {
    this.#backoff.succeeded();
    this.#leaderless = 0;
    if (this.#stream === undefined || this.#progress === 'asked') return;
    const isDeferred = this.#progress === 'deferred';
    this.#progress = 'possible';
    if (isDeferred) this.askProgress();
  }

  #refused(watch: Watch, cause: EtcdError): void {
    this.delete(watch);
    this.#events.refused(watch, cause);
  }

  #lost(cause: EtcdError | undefined): void {
    this.#end();
    if (isClientClosed(cause)) return;
    const delayMs = resumeDelayMs(cause, this.#backoff);
    if (delayMs !== undefined) this.#retry = setTimeout(() => this.restart(), delayMs);
    this.#events.lost?.();
    if (cause === undefined) return;
    if (delayMs === undefined) for (const watch of [...this.#watches]) this.#refused(watch, cause);
    else if (cause.is('noLeader') && ++this.#leaderless >= leaderlessMax) this.#events.leaderless();
  }
}
