/**
 * Multiplexes a client's watches on one stream. A watch that needs progress notifications gets its own stream, because
 * a server sends them only when all watches on a stream have caught up.
 *
 * If the stream is lost, all watches resume from their positions on a new one, in one batch. Watch IDs count from 0 on
 * each stream. etcd uses the IDs that we request, and its gRPC proxy assigns the same ones itself.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { exponentialMs } from '../../base/backoff.js';
import type { Caller } from '../caller.js';
import type { Monitor } from '../channel/monitor.js';
import { clientClosed, type EtcdError, isClientClosed } from '../errors.js';
import type { HistoryResetError } from '../history-reset-error.js';
import { Backoff } from '../retry.js';
import { StartRevisions } from './start-revisions.js';
import { resumeDelayMs, WatchStream } from './stream.js';
import type { Watcher, WatcherHost } from './watcher.js';

/**
 * The backoff between progress requests. A server ignores them while a watch is behind, so they must be repeated. A
 * proxy never responds, and logs each one.
 */
const progressPauseMs = (repeats: number): number => exponentialMs(50, repeats, 5_000);

export class WatchHub implements WatcherHost {
  readonly #caller: Caller;
  readonly monitor: Monitor;
  /** The most recent history reset. */
  lastReset: HistoryResetError | undefined;
  readonly #watchers = new Set<Watcher>();
  readonly #startRevisions: StartRevisions;
  #stream: WatchStream<Watcher> | undefined;
  readonly #backoff = new Backoff();
  #isClosed = false;
  #retryTimer: NodeJS.Timeout | undefined;
  /** The watches that have their own stream, because they need progress notifications. */
  readonly #dedicated = new Map<Watcher, WatchHub>();
  /** The watches that are about to get their own stream. */
  readonly #moving = new Set<Watcher>();
  /** In a hub dedicated to one watch, called when that watch ends. */
  readonly #onEmpty: (() => void) | undefined;
  #progressTimer: NodeJS.Timeout | undefined;

  constructor(caller: Caller, monitor: Monitor, onEmpty?: () => void) {
    this.monitor = monitor;
    this.#caller = caller;
    this.#onEmpty = onEmpty;
    this.#startRevisions = new StartRevisions(caller, {
      found: (watcher, revision) => this.#startAt(watcher, revision),
      failed: (watcher, cause) => this.#fail(watcher, cause),
    });
  }

  /** Serves a watcher until it ends or is removed. */
  add(watcher: Watcher): void {
    if (this.#isClosed) return watcher.fail(clientClosed());
    watcher.host = this;
    this.#watchers.add(watcher);
    if (this.#mayBeLostToRestore(watcher.nextRevision)) watcher.isPlaced = false;
    if (!watcher.isPlaced) this.#startRevisions.add(watcher);
    else if (!watcher.isFull) this.attach(watcher);
  }

  /** Whether a restore may have discarded this revision. The server would silently wait for it as a future revision. */
  #mayBeLostToRestore(next: number | undefined): boolean {
    if (this.lastReset === undefined || next === undefined) return false;
    return next > this.lastReset.revision + 1 && next <= this.lastReset.previousRevision + 1;
  }

  /** Sets a watcher's start position and attaches it. `revision` is the cluster's current revision. */
  #startAt(watcher: Watcher, revision: number): void {
    if ((watcher.nextRevision ?? 0) > revision + 1) return this.#fail(watcher, this.lastReset);
    watcher.place(revision + 1);
    this.attach(watcher);
  }

  /** Ends all watches that depend on a revision of the old history. */
  reset(error: HistoryResetError): void {
    this.lastReset = error;
    for (const hub of this.#dedicated.values()) hub.reset(error);
    this.#stream?.close();
    this.#stream = undefined;
    for (const watcher of this.#watchers) if (watcher.nextRevision !== undefined) this.#fail(watcher, error);
  }

  remove(watcher: Watcher): void {
    this.#dedicated.get(watcher)?.remove(watcher);
    this.#watchers.delete(watcher);
    this.#startRevisions.remove(watcher);
    this.detach(watcher);
    if (this.#watchers.size > 0) return;
    clearTimeout(this.#retryTimer);
    clearTimeout(this.#progressTimer);
    this.#retryTimer = undefined;
    this.#stream?.close();
    this.#stream = undefined;
    this.#onEmpty?.();
  }

  /** Requests progress notifications for as long as the watch needs them. */
  async askProgress(watcher: Watcher): Promise<void> {
    // A watch can move to another stream only once its start revision is known.
    await watcher.begun.catch(() => {});
    if (this.#watchers.has(watcher) && !this.#moving.has(watcher)) await this.#moveToOwnStream(watcher);
    const hub = this.#dedicated.get(watcher);
    if (hub !== undefined) hub.#pollProgress();
  }

  /**
   * Moves a watch to its own stream. If its position is compacted, first waits for it to advance, unless the owner can
   * relist.
   */
  async #moveToOwnStream(watcher: Watcher): Promise<void> {
    this.#moving.add(watcher);
    try {
      let repeats = 0;
      while (watcher.waitsForQuota !== false && (await this.#stream?.advanceIfCompacted(watcher))) {
        await sleep(progressPauseMs(repeats++), undefined, { ref: false });
        if (!watcher.needsProgress) return;
      }
    } finally {
      this.#moving.delete(watcher);
    }
    if (!this.#watchers.has(watcher)) return;
    this.remove(watcher);
    const hub = new WatchHub(this.#caller, this.monitor, () => this.#dedicated.delete(watcher));
    this.#dedicated.set(watcher, hub);
    hub.add(watcher);
  }

  #pollProgress(repeats = 0): void {
    clearTimeout(this.#progressTimer);
    if (![...this.#watchers].some(({ needsProgress }) => needsProgress)) return;
    this.#stream?.requestProgress();
    this.#progressTimer = setTimeout(() => this.#pollProgress(repeats + 1), progressPauseMs(repeats));
  }

  attach(watcher: Watcher): void {
    if (this.#retryTimer !== undefined) return;
    if (this.#stream !== undefined) this.#stream.create(watcher);
    else this.#open();
  }

  detach(watcher: Watcher): void {
    if (this.#onEmpty === undefined) return this.#stream?.cancel(watcher);
    // Close a dedicated stream. If it were reused, a stale progress response could reach the resumed watch.
    this.#stream?.close();
    this.#stream = undefined;
  }

  #open(): void {
    this.#retryTimer = undefined;
    const stream = new WatchStream<Watcher>(this.#caller, {
      accepted: () => this.#accepted(),
      rejected: (watcher, cause) => this.#fail(watcher, cause),
      overQuota: (cause, delayMs) => delayMs !== undefined && this.monitor.retrying(cause, delayMs),
      lost: (cause) => this.#lost(cause),
    });
    this.#stream = stream;
    if (this.#onEmpty !== undefined) stream.probeProgress();
    for (const watcher of this.#watchers) if (watcher.isPlaced && !watcher.isFull) stream.create(watcher);
  }

  #accepted(): void {
    this.#backoff.succeeded();
    if (this.#onEmpty !== undefined) this.#pollProgress();
  }

  #fail(watcher: Watcher, cause: unknown): void {
    this.remove(watcher);
    watcher.fail(cause);
  }

  #lost(cause: EtcdError | undefined): void {
    this.#stream = undefined;
    if (isClientClosed(cause)) return this.close();
    const delayMs = resumeDelayMs(cause, this.#backoff);
    if (delayMs !== undefined) {
      this.#retryTimer = setTimeout(() => this.#open(), delayMs);
      if (cause !== undefined) this.monitor.retrying(cause, delayMs);
      return;
    }
    for (const watcher of this.#watchers) this.#fail(watcher, cause);
  }

  /** Closes all watches without an error. */
  close(): void {
    this.#isClosed = true;
    for (const hub of this.#dedicated.values()) hub.close();
    for (const watcher of this.#watchers) {
      this.remove(watcher);
      watcher.close();
    }
  }
}
