/** The public handle of a watch. */

import { checkLimits } from '../../base/call-options.js';
import { checkOneOf } from '../../base/option-checks.js';
import { WatchCreateRequestFilterType } from '../../gen/api.js';
import { abortable } from '../abortable.js';
import type { KeyPattern, Keys } from '../kv/keys.js';
import { revisionOf } from '../kv/requests.js';
import type { Space } from '../kv/space.js';
import { listenForAbort } from '../listen-for-abort.js';
import { checkWatchOptions, rejectPrefixOption } from '../mistyped-options.js';
import { explainTimeout, type Limits, signalOf } from '../time-limit.js';
import { type Change, changeOf } from './change.js';
import type { WatchHub } from './hub.js';
import { Watcher } from './watcher.js';

/** Options for `watch`. */
export interface WatchOptions {
  /** The revision to start at. Default: the next revision. */
  readonly revision?: number | undefined;
  /** Delivers only puts or only deletions. */
  readonly only?: 'put' | 'delete' | undefined;
  /** Includes the previous pair with each change. */
  readonly previous?: boolean | undefined;
  /** Cancels the watch immediately. The iterator throws the signal's reason. */
  readonly signal?: AbortSignal | undefined;
  /**
   * Fails the watch if it has not started within this time. The timeout does not apply once the watch has started.
   * Default: no timeout.
   */
  readonly timeoutMs?: number | undefined;
  /** See `StreamWatch`. @internal */
  readonly waitsForQuota?: boolean;
}

const filters = { put: [WatchCreateRequestFilterType.NODELETE], delete: [WatchCreateRequestFilterType.NOPUT] } as const;

/**
 * An async iterable of changes, delivered in order and exactly once. Exiting the loop closes the watch.
 *
 *     for await (const { type, key, pair } of etcd.watch({ prefix: 'config/' })) console.log(type, key, pair?.text());
 *
 * The watch resumes automatically after a lost connection. It fails if the changes that it needs have been compacted
 * (`WatchCompactedError`), if the cluster was restored from a backup (`HistoryResetError`), or if the user lacks read
 * permission.
 */
export class Watch<Value = Uint8Array> implements AsyncIterableIterator<Change<Value>>, Disposable {
  readonly #hub: WatchHub;
  readonly #watcher: Watcher;
  readonly #space: Space<never, Value>;
  readonly #signal: AbortSignal | undefined;

  constructor(hub: WatchHub, space: Space<never, Value>, keys: Keys | KeyPattern, options: WatchOptions) {
    checkWatchOptions(options);
    const { revision, only, previous = false, signal } = options;
    rejectPrefixOption('watch', options);
    if (only !== undefined) checkOneOf('only', only, Object.keys(filters));
    this.#hub = hub;
    this.#space = space;
    this.#signal = signal;
    const spec = { ...space.filteredSpan(keys), filters: only === undefined ? [] : filters[only], prevKv: previous };
    this.#watcher = new Watcher(hub, spec, revisionOf(revision) || undefined);
    this.#watcher.waitsForQuota = options.waitsForQuota;
    if (signal?.aborted) this.#watcher.close(signal.reason);
    else {
      if (signal !== undefined) listenForAbort(signal, this.#abort);
      hub.add(this.#watcher);
      const timeout = signalOf({ timeoutMs: options.timeoutMs });
      if (timeout !== undefined) abortable(this.ready, timeout).catch((cause: unknown) => this.#end(cause));
    }
  }

  /** @internal */
  get wasReset(): boolean {
    return this.#watcher.wasReset;
  }

  /**
   * Resolves to the start revision once the watch is established. Await it before making a change that the watch must
   * see.
   */
  get ready(): Promise<number> {
    return this.#watcher.begun;
  }

  /** The revision up to which your loop is known to have processed all changes. */
  get revision(): number {
    return this.#watcher.revision;
  }

  /**
   * Resolves when your loop has processed all changes up to `revision`. A change counts as processed once the loop asks
   * for the next one. You can also pass the revision of a write to keys that you are not watching. The watch receives
   * no change for such a revision, so the client asks the server for a progress notification instead. Proxies do not
   * respond to that request, and neither do etcd releases before 3.4.25 and 3.5.8. If you might connect to such a
   * server, set `timeoutMs`, because the call could otherwise wait indefinitely.
   *
   *     const { revision } = await etcd.put('elsewhere', 'x');
   *     await watch.reached(revision);
   */
  reached(revision: number, limits: Limits = {}): Promise<void> {
    checkLimits(limits);
    const reached = this.#watcher.reached(revision, signalOf(limits));
    if (this.#watcher.needsProgress) void this.#hub.askProgress(this.#watcher);
    return reached.catch((cause: unknown) => {
      explainTimeout(cause, this.#hub.monitor.lastError);
      throw cause;
    });
  }

  /**
   * Ends the watch with an error, after the changes that have arrived.
   * @internal
   */
  fail(cause: unknown): void {
    this.#hub.remove(this.#watcher);
    this.#watcher.fail(cause);
  }

  async next(): Promise<IteratorResult<Change<Value>, undefined>> {
    const reported = this.#watcher.take() ?? (await this.#watcher.next());
    return reported === undefined
      ? { value: undefined, done: true }
      : { value: changeOf(this.#space, reported), done: false };
  }

  /**
   * Closes the watch immediately, without waiting for the server. A pending call of `next` resolves with `done: true`.
   */
  close(): void {
    this.#end(undefined);
  }

  async return(): Promise<IteratorResult<Change<Value>, undefined>> {
    this.close();
    return { value: undefined, done: true };
  }

  [Symbol.asyncIterator](): this {
    return this;
  }

  [Symbol.dispose](): void {
    this.close();
  }

  readonly #abort = () => this.#end(this.#signal?.reason);

  #end(cause: unknown): void {
    explainTimeout(cause, this.#hub.monitor.lastError);
    this.#signal?.removeEventListener('abort', this.#abort);
    this.#hub.remove(this.#watcher);
    this.#watcher.close(cause);
  }
}
