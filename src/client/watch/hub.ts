/**
 * All watches of a client, on one stream. Those that must tell their progress have streams of their own, because a server
 * tells it only when all watches of a stream are current.
 *
 * If the stream is lost, all watches begin again on a new one, in one batch, each where it stands. On a new stream, the
 * watch that was asked for as number `n` has the id `n`, counted from 0: etcd because it is told so, and its gRPC proxy
 * because it counts in the same way.
 */
import { grpcCode } from '../../wire/grpc/service.js';
import type { Caller } from '../caller.js';
import type { Monitor } from '../channel/monitor.js';
import { clientClosed, type EtcdError, isClientClosed } from '../errors.js';
import type { HistoryResetError } from '../history-reset-error.js';
import { Backoff, isTransient } from '../retry.js';
import { StartRevisions } from './start-revisions.js';
import { WatchStream } from './stream.js';
import type { Watcher, WatcherHost } from './watcher.js';

const canceledMs = 1_000;
/**
 * A server does not answer a question for the progress of a watch that is behind, so it is asked again, soon at first. A
 * proxy never answers, and logs each question.
 */
const progressMsMin = 50;
const progressMsMax = 5_000;

export class WatchHub implements WatcherHost {
  readonly #caller: Caller;
  readonly monitor: Monitor;
  /** The last time that the history went back. */
  lastReset: HistoryResetError | undefined;
  readonly #watchers = new Set<Watcher>();
  readonly #startRevisions: StartRevisions;
  #stream: WatchStream<Watcher> | undefined;
  readonly #backoff = new Backoff();
  #isClosed = false;
  #retry: NodeJS.Timeout | undefined;
  /** The watches that must tell their progress. */
  readonly #apart = new Map<Watcher, WatchHub>();
  /** Called when the only watch of a stream of its own has ended. */
  readonly #left: (() => void) | undefined;
  #progress: NodeJS.Timeout | undefined;

  constructor(caller: Caller, monitor: Monitor, left?: () => void) {
    this.monitor = monitor;
    this.#caller = caller;
    this.#left = left;
    this.#startRevisions = new StartRevisions(caller, {
      found: (watcher, revision) => this.#place(watcher, revision),
      failed: (watcher, cause) => this.#fail(watcher, cause),
    });
  }

  /** Keeps the watcher served until it is removed or has ended. */
  add(watcher: Watcher): void {
    if (this.#isClosed) return watcher.fail(clientClosed());
    watcher.host = this;
    this.#watchers.add(watcher);
    if (this.#mayBeLost(watcher.nextRevision)) watcher.isPlaced = false;
    if (!watcher.isPlaced) this.#startRevisions.add(watcher);
    else if (!watcher.isFull) this.attach(watcher);
  }

  /** A revision from before a restore may lie in the future now. The server would wait for it in silence. */
  #mayBeLost(next: number | undefined): boolean {
    if (this.lastReset === undefined || next === undefined) return false;
    return next > this.lastReset.revision + 1 && next <= this.lastReset.previousRevision + 1;
  }

  /** `revision` is the current one of the cluster. */
  #place(watcher: Watcher, revision: number): void {
    if ((watcher.nextRevision ?? 0) > revision + 1) return this.#fail(watcher, this.lastReset);
    watcher.place(revision + 1);
    this.attach(watcher);
  }

  /** Ends all watches that depend on a revision of the old history. */
  reset(error: HistoryResetError): void {
    this.lastReset = error;
    for (const own of this.#apart.values()) own.reset(error);
    this.#stream?.close();
    this.#stream = undefined;
    for (const watcher of this.#watchers) if (watcher.nextRevision !== undefined) this.#fail(watcher, error);
  }

  remove(watcher: Watcher): void {
    this.#apart.get(watcher)?.remove(watcher);
    this.#watchers.delete(watcher);
    this.#startRevisions.remove(watcher);
    this.detach(watcher);
    if (this.#watchers.size > 0) return;
    clearTimeout(this.#retry);
    clearTimeout(this.#progress);
    this.#retry = undefined;
    this.#stream?.close();
    this.#stream = undefined;
    this.#left?.();
  }

  /** Makes the server tell how far the watch is, until the watch needs it no more. */
  async askProgress(watcher: Watcher): Promise<void> {
    // Before it has begun, nobody knows from where to go on.
    await watcher.begun.catch(() => {});
    if (this.#watchers.has(watcher)) {
      this.remove(watcher);
      const hub = new WatchHub(this.#caller, this.monitor, () => this.#apart.delete(watcher));
      this.#apart.set(watcher, hub);
      hub.add(watcher);
    }
    const own = this.#apart.get(watcher);
    if (own !== undefined) own.#repeatQuestion();
  }

  #repeatQuestion(pauseMs = progressMsMin): void {
    clearTimeout(this.#progress);
    if (![...this.#watchers].some(({ needsProgress }) => needsProgress)) return;
    this.#stream?.askProgress();
    this.#progress = setTimeout(() => this.#repeatQuestion(Math.min(pauseMs * 2, progressMsMax)), pauseMs);
  }

  attach(watcher: Watcher): void {
    if (this.#retry !== undefined) return;
    if (this.#stream !== undefined) this.#stream.create(watcher);
    else this.#open();
  }

  detach(watcher: Watcher): void {
    this.#stream?.cancel(watcher);
  }

  #open(): void {
    this.#retry = undefined;
    const stream = new WatchStream<Watcher>(this.#caller, {
      served: () => this.#served(),
      refused: (watcher, cause) => this.#fail(watcher, cause),
      lost: (cause) => this.#lost(cause),
    });
    this.#stream = stream;
    if (this.#left !== undefined) stream.examine();
    for (const watcher of this.#watchers) if (watcher.isPlaced && !watcher.isFull) stream.create(watcher);
  }

  #served(): void {
    this.#backoff.succeeded();
    if (this.#left !== undefined) this.#repeatQuestion();
  }

  #fail(watcher: Watcher, cause: unknown): void {
    this.remove(watcher);
    watcher.fail(cause);
  }

  #lost(cause: EtcdError | undefined): void {
    this.#stream = undefined;
    if (isClientClosed(cause)) return this.close();
    // A server that stops may cancel its streams.
    if (cause === undefined || cause.code === grpcCode.canceled || isTransient(cause)) {
      // A server that accepts a watch and cancels it must not be asked in a loop.
      const delayMs = cause?.is('watchCanceled') === true ? canceledMs : this.#backoff.delayMs();
      this.#retry = setTimeout(() => this.#open(), delayMs);
      if (cause !== undefined) this.monitor.retrying(cause, delayMs);
      return;
    }
    for (const watcher of this.#watchers) this.#fail(watcher, cause);
  }

  /** Ends all watches, without an error, because somebody wanted it so. */
  close(): void {
    this.#isClosed = true;
    for (const own of this.#apart.values()) own.close();
    for (const watcher of this.#watchers) {
      this.remove(watcher);
      watcher.close();
    }
  }
}
