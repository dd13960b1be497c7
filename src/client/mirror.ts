/** A copy of some keys in memory that keeps itself up to date. */

import { EventEmitter } from 'node:events';
import { type Bytes, equalBytes } from '../base/bytes.js';
import { checkLimits } from '../base/call-options.js';
import { clientClosed, EtcdError } from './errors.js';
import type { Pair } from './kv/pair.js';
import { explainTimeout, type Limits, signalOf } from './time-limit.js';
import type { Change } from './watch/change.js';
import { WatchCompactedError } from './watch/compacted.js';
import type { Step } from './watch/follow.js';
import { RevisionWaiters } from './watch/revision-waiters.js';
import type { Watch } from './watch/watch.js';

/** The timeout for a progress notification. Old servers and proxies do not provide one. */
const progressTimeoutMs = 2_000;

/** Yields the steps of `follow`, and reports each underlying watch as it is opened. */
export type StepSource<Value> = (onOpen: (watch: Watch<Value>) => void) => AsyncIterator<Step<Value>, undefined>;

/** Options for `mirror`. */
export interface MirrorOptions extends Limits {
  /**
   * Ignores a write whose value cannot be decoded, and emits `invalid` for it. The map keeps the key's last good pair,
   * or lacks the key if the mirror has seen none. Reading `value` then never throws. Default: false.
   */
  readonly keepLastGood?: boolean | undefined;
}

/** The events that a `Mirror` emits. */
export interface MirrorEvents<Value> {
  /**
   * A key changed, and the map has been updated. If a listener throws, the mirror continues, but the error ends the
   * process unless there is an `unhandledRejection` or `uncaughtException` handler.
   */
  change: [change: Change<Value>];
  /** With `keepLastGood`: `pair` was ignored, because decoding its value threw `cause`. A reload reports it again. */
  invalid: [cause: unknown, pair: Pair<Value>];
  /** The mirror failed, for example because the user lost read permission. */
  error: [cause: unknown];
  /** The mirror was closed by `close`, by its `signal`, or by closing the client. */
  close: [];
}

/**
 * A read-only `Map` from the keys of a range to their pairs. It stays in sync across restarts, compactions and
 * restores. While the cluster is unreachable, it keeps its last contents.
 *
 *     using config = etcd.mirror({ prefix: 'config/' });
 *     await config.ready;
 *     config.get('config/colour')?.text();
 *     config.on('change', ({ key, pair }) => ...);
 *
 * Distinct keys that are not valid UTF-8 may decode to the same string. The map then contains only one of them.
 */
export class Mirror<Value = Uint8Array>
  extends EventEmitter<MirrorEvents<Value>>
  implements ReadonlyMap<string, Pair<Value>>, Disposable
{
  #pairs = new Map<string, Pair<Value>>();
  readonly #steps: AsyncIterator<Step<Value>, undefined>;
  readonly #signal: AbortSignal | undefined;
  /** Returns the error that is currently blocking the client's calls. */
  readonly #lastError: (() => unknown) | undefined;
  readonly #keepsLastGood: boolean;
  /** Resolves when the initial load is complete. */
  readonly ready: Promise<void>;
  /** The revision of the last listing or change. */
  #revision = 0;
  /** Buffers a transaction's changes until the last one arrives. */
  #incoming: Change<Value>[] = [];
  #watch: Watch<Value> | undefined;
  readonly #waiters = new RevisionWaiters();
  /** The last revision for which a missing progress notification forced a reload. */
  #reloadRevision = 0;
  /** True if `close` was called on the mirror itself, as opposed to the client. */
  #isClosed = false;

  /** Aborting `signal` closes the mirror. */
  constructor(source: StepSource<Value>, signal?: AbortSignal, lastError?: () => unknown, keepLastGood = false) {
    super();
    this.#keepsLastGood = keepLastGood;
    this.#lastError = lastError;
    this.#signal = signal;
    this.#steps = source((watch) => this.#setWatch(watch));
    this.ready = this.#start();
    // Callers need not await `ready`. If it rejects, the map stays empty.
    this.ready.catch((cause: unknown) => this.#waiters.end(cause));
  }

  /**
   * The revision that the map reflects. The map never shows a partial transaction, apart from the values that
   * `keepLastGood` keeps. After the cluster is restored from a
   * backup, `revision` is 0 until the keys have been reloaded.
   */
  get revision(): number {
    if (this.#watch?.wasReset === true) return 0;
    return Math.max(this.#revision, this.#watch?.revision ?? 0);
  }

  async #start(): Promise<void> {
    if (!(await this.#list())) throw this.#closedError();
    void this.#follow();
  }

  /** Reads a full listing, then updates the map atomically. Resolves to false if the steps end first. */
  async #list(): Promise<boolean> {
    const listed = new Map<string, Pair<Value>>();
    for (;;) {
      const { value: step, done } = await this.#steps.next();
      if (done === true) return false;
      if (step.type === 'reset') listed.clear();
      else if (step.type === 'put') listed.set(step.key, step.pair.detached());
      else if (step.type === 'current') {
        this.#replace(listed, step.revision);
        return true;
      }
    }
  }

  #replace(listed: Map<string, Pair<Value>>, revision: number): void {
    const old = this.#pairs;
    const invalid = [...listed.values()].flatMap((pair) => this.#invalidEventsOf(pair));
    for (const [, { key, createRevision }] of invalid) {
      const good = old.get(key);
      // A key that was deleted in the meantime has no last good value.
      if (good?.createRevision === createRevision) listed.set(key, good);
      else listed.delete(key);
    }
    this.#pairs = listed;
    this.#incoming = [];
    if (this.#watch?.wasReset === true) this.#reloadRevision = 0;
    this.#watch = undefined;
    this.#advanceTo(revision);
    const isLast = true;
    for (const [key, pair] of listed) {
      const previous = old.get(key);
      if (previous !== undefined && isSamePair(previous, pair)) continue;
      const { keyBytes, modRevision } = pair;
      this.#notify({ type: 'put', key, keyBytes, revision: modRevision, isLast, pair, previous });
    }
    for (const [key, previous] of old) {
      if (listed.has(key)) continue;
      this.#notify({ type: 'delete', key, keyBytes: previous.keyBytes, revision, isLast, pair: undefined, previous });
    }
    this.#emitInvalid(invalid);
  }

  /** Returns one `invalid` event if `keepLastGood` is set and the pair cannot be decoded, and none otherwise. */
  #invalidEventsOf(pair: Pair<Value>): MirrorEvents<Value>['invalid'][] {
    try {
      if (this.#keepsLastGood) pair.peek();
      return [];
    } catch (cause) {
      return [[cause, pair]];
    }
  }

  #emitInvalid(invalid: readonly MirrorEvents<Value>['invalid'][]): void {
    for (const [cause, pair] of invalid) emitSafely(() => this.emit('invalid', cause, pair));
  }

  #advanceTo(revision: number): void {
    this.#revision = revision;
    if (this.#watch?.wasReset !== true) this.#waiters.notifyReached(revision);
  }

  #notify(change: Change<Value>): void {
    emitSafely(() => this.emit('change', change));
  }

  async #follow(): Promise<void> {
    try {
      while (await this.#step());
      this.#waiters.end(this.#closedError());
    } catch (cause) {
      this.#waiters.end(cause);
      if (this.#signal?.aborted !== true) {
        this.emit('error', cause);
        return;
      }
    }
    this.emit('close');
  }

  /** Processes the next step. Resolves to false if there are no more. */
  async #step(): Promise<boolean> {
    const { value: step, done } = await this.#steps.next();
    if (done === true) return false;
    if (step.type === 'reset') return this.#list();
    if (step.type !== 'current') {
      this.#incoming.push(step);
      if (step.isLast) this.#apply(this.#incoming.splice(0));
    }
    return true;
  }

  /** Applies all changes to the map before notifying any listener. */
  #apply(changes: readonly Change<Value>[]): void {
    const invalid: MirrorEvents<Value>['invalid'][] = [];
    const applied = changes.flatMap((change) => {
      const previous = this.#pairs.get(change.key);
      if (change.type === 'put') {
        const pair = change.pair.detached();
        const found = this.#invalidEventsOf(pair);
        invalid.push(...found);
        if (found.length > 0) return [];
        this.#pairs.set(change.key, pair);
      } else if (!this.#pairs.delete(change.key) && this.#keepsLastGood) return [];
      return [{ ...change, previous }];
    });
    this.#advanceTo(changes.at(-1)?.revision ?? this.#revision);
    for (const [at, change] of applied.entries()) this.#notify({ ...change, isLast: at === applied.length - 1 });
    this.#emitInvalid(invalid);
  }

  get size(): number {
    return this.#pairs.size;
  }

  get(key: string): Pair<Value> | undefined {
    return this.#pairs.get(key);
  }

  has(key: string): boolean {
    return this.#pairs.has(key);
  }

  keys(): MapIterator<string> {
    return this.#pairs.keys();
  }

  values(): MapIterator<Pair<Value>> {
    return this.#pairs.values();
  }

  entries(): MapIterator<[string, Pair<Value>]> {
    return this.#pairs.entries();
  }

  [Symbol.iterator](): MapIterator<[string, Pair<Value>]> {
    return this.entries();
  }

  forEach(use: (pair: Pair<Value>, key: string, mirror: ReadonlyMap<string, Pair<Value>>) => void): void {
    for (const [key, pair] of this.#pairs) use(pair, key, this);
  }

  /**
   * Resolves when the map includes all changes up to a revision, so that you can read your own writes:
   *
   *     const { revision } = await etcd.put('config/colour', 'green');
   *     await config.reached(revision);
   *
   * You can pass any revision, even that of a write outside the mirrored range. Rejects if the mirror is closed or
   * fails.
   */
  async reached(revision: number, limits: Limits = {}): Promise<void> {
    checkLimits(limits);
    if (this.revision >= revision) return;
    const reached = this.#waiters.wait(revision, signalOf(limits));
    this.#requestProgress(revision);
    await reached.catch((cause: unknown) => {
      explainTimeout(cause, this.#lastError?.());
      throw cause;
    });
  }

  #setWatch(watch: Watch<Value>): void {
    this.#watch = watch;
    if (this.#waiters.hasWaiters) this.#requestProgress(this.#waiters.revisionMax);
  }

  #requestProgress(revision: number): void {
    const watch = this.#watch;
    if (watch === undefined) return;
    const wasReloaded = revision <= this.#reloadRevision;
    watch.reached(revision, wasReloaded ? {} : { timeoutMs: progressTimeoutMs }).then(
      () => this.#waiters.notifyReached(this.revision),
      (cause: unknown) => {
        // If the watch has ended, its replacement requests progress again.
        const isTimeout = cause instanceof EtcdError && cause.is('contextDeadlineExceeded');
        if (!isTimeout || !this.#waiters.hasWaiters) return;
        // Force a reload of all keys, which also yields the current revision.
        this.#reloadRevision = revision;
        watch.fail(new WatchCompactedError(0));
      },
    );
  }

  /** Returns the error for pending waits after the mirror or the client was closed. */
  #closedError(): Error {
    const closed = new Error('the mirror was closed');
    return this.#isClosed || this.#signal?.aborted === true ? closed : clientClosed({ cause: closed });
  }

  /** Stops updating. The map keeps its contents. */
  close(): void {
    this.#isClosed = true;
    void this.#steps.return?.();
  }

  [Symbol.dispose](): void {
    this.close();
  }
}

/** Reports a listener's error as an unhandled rejection, so that the remaining events are still delivered. */
function emitSafely(emit: () => void): void {
  try {
    emit();
  } catch (cause) {
    void Promise.reject(cause);
  }
}

/** Compares contents as well as revisions, because after a restore the same revision may hold a different write. */
const isSamePair = (a: Pair<unknown>, b: Pair<unknown>): boolean =>
  a.modRevision === b.modRevision && a.lease === b.lease && equalBytes(a.valueBytes as Bytes, b.valueBytes as Bytes);
