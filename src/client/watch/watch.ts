/** A watch as its reader has it. */

import { checkOneOf } from '../../base/option-checks.js';
import { WatchCreateRequestFilterType } from '../../gen/api.js';
import { abortable } from '../abortable.js';
import type { Keys } from '../kv/keys.js';
import { revisionOf } from '../kv/requests.js';
import type { Space } from '../kv/space.js';
import { listenForAbort } from '../listen-for-abort.js';
import { checkWatchOptions, refusePrefixOption } from '../mistyped-options.js';
import { explainTimeout, type Limits, signalOf } from '../time-limit.js';
import { type Change, changeOf } from './change.js';
import type { WatchHub } from './hub.js';
import { Watcher } from './watcher.js';

export interface WatchOptions {
  /** The first revision to report. Default: the next one. */
  readonly revision?: number | undefined;
  /** Reports only puts, or only deletions. */
  readonly only?: 'put' | 'delete' | undefined;
  /** Reports each pair as it was before the change, too. */
  readonly previous?: boolean | undefined;
  /** Aborting it ends the watch at once. Its reader gets the signal's reason as an error. */
  readonly signal?: AbortSignal | undefined;
  /** The watch fails if it has not begun after this time. Once it has, there is no limit. Default: no limit. */
  readonly timeoutMs?: number | undefined;
}

const filters = { put: [WatchCreateRequestFilterType.NODELETE], delete: [WatchCreateRequestFilterType.NOPUT] } as const;

/**
 * The changes of some keys, in their order, each exactly once. Leaving the loop ends the watch.
 *
 *     for await (const { type, key, pair } of etcd.watch({ prefix: 'config/' })) console.log(type, key, pair?.text());
 *
 * It goes on by itself after any loss of the connection. It fails if the cluster no longer has the changes that it must
 * report (`WatchCompactedError`), if it was restored from a backup (`HistoryResetError`), or if the user may not read the keys.
 */
export class Watch<Value = Uint8Array> implements AsyncIterableIterator<Change<Value>>, Disposable {
  readonly #hub: WatchHub;
  readonly #watcher: Watcher;
  readonly #space: Space<never, Value>;
  readonly #signal: AbortSignal | undefined;

  constructor(hub: WatchHub, space: Space<never, Value>, keys: Keys, options: WatchOptions) {
    checkWatchOptions(options);
    const { revision, only, previous = false, signal } = options;
    refusePrefixOption('watch', options);
    if (only !== undefined) checkOneOf('only', only, Object.keys(filters));
    this.#hub = hub;
    this.#space = space;
    this.#signal = signal;
    const question = { ...space.span(keys), filters: only === undefined ? [] : filters[only], prevKv: previous };
    this.#watcher = new Watcher(hub, question, revisionOf(revision) || undefined);
    if (signal?.aborted) this.#watcher.close(signal.reason);
    else {
      if (signal !== undefined) listenForAbort(signal, this.#abort);
      hub.add(this.#watcher);
      const late = signalOf({ timeoutMs: options.timeoutMs });
      if (late !== undefined) abortable(this.ready, late).catch((cause: unknown) => this.#end(cause));
    }
  }

  /** @internal */
  get wasReset(): boolean {
    return this.#watcher.wasReset;
  }

  /**
   * Resolves when the watch has begun, to the first revision that it reports. Await it if a change that follows must not
   * be missed.
   */
  get ready(): Promise<number> {
    return this.#watcher.begun;
  }

  /** Your loop is done with all changes up to this revision, as far as the watch knows. */
  get revision(): number {
    return this.#watcher.revision;
  }

  /**
   * Resolves when your loop is done with all changes up to a revision, and asks for the next one. It need not contain a
   * change for this watch: the cluster is asked how far the watch has come. Proxies, and etcd before 3.4.25 and 3.5.8, do
   * not tell that, so set a limit if you may have one.
   *
   *     const { revision } = await etcd.put('elsewhere', 'x');
   *     await watch.reached(revision);
   */
  reached(revision: number, limits: Limits = {}): Promise<void> {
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
    const reported = await this.#watcher.next();
    return reported === undefined
      ? { value: undefined, done: true }
      : { value: changeOf(this.#space, reported), done: false };
  }

  /** Ends the watch at once, without waiting for the server. A reader that waits gets the end. */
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
