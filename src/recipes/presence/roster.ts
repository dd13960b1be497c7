/** A live view of registered processes, with events when they join, change or leave. */

import { EventEmitter, once, setMaxListeners } from 'node:events';
import { checkLimits } from '../../base/call-options.js';
import { anySignal } from '../../base/timers/any-signal.js';
import type { Change, Limits, Mirror, Namespace } from '../../client/index.js';
import { timeoutSignalOf } from '../time-limit.js';

/** The events that a `Roster` emits when a process joins, changes or leaves. */
export interface RosterEvents<Item> {
  join: [item: Item];
  change: [item: Item];
  leave: [item: Item];
  /** The roster has stopped updating after an error, for example because the user lost read permission. */
  error: [cause: unknown];
}

/** Options for a `Roster`, a live view of registered processes. */
export interface RosterOptions {
  /** When this signal aborts, the roster is closed. */
  readonly signal?: AbortSignal | undefined;
  /** If the roster is not ready within this time, it is closed and `ready` rejects. Default: no timeout. */
  readonly timeoutMs?: number | undefined;
}

/**
 * A live view of registered processes, such as the instances of a service or the machines of a fleet. The type
 * parameter `Item` describes one such process. While the cluster is unreachable, the roster keeps its last contents.
 */
export abstract class Roster<Item> extends EventEmitter<RosterEvents<Item>> implements Iterable<Item>, Disposable {
  readonly #items = new Map<string, Item>();
  readonly #keys: Namespace;
  readonly #mirror: Mirror;
  readonly #closed = new AbortController();
  /** Resolves when the initial load is complete. */
  readonly ready: Promise<void>;

  constructor(keys: Namespace, { signal, timeoutMs }: RosterOptions = {}) {
    super();
    this.#keys = keys;
    this.#mirror = keys.mirror({ prefix: '' }, { signal, timeoutMs });
    // Disable the listener limit, because any number of callers may wait for an item.
    setMaxListeners(0, this, this.#mirror, this.#closed.signal);
    this.#mirror.on('change', (change) => this.learn(change));
    this.#mirror.on('error', (cause) => {
      this.#closed.abort(cause);
      this.emit('error', cause);
    });
    this.#mirror.on('close', () => this.#closed.abort(signal?.aborted ? signal.reason : closedError()));
    this.ready = this.#mirror.ready;
    this.ready.catch((cause: unknown) => this.#closed.abort(cause));
  }

  /** Applies a key change to the roster, by calling `update` for each affected item. */
  protected abstract learn(change: Change): void;

  /** Sets the item with this name, or removes it if `item` is undefined. */
  protected update(name: string, item: Item | undefined): void {
    const old = this.#items.get(name);
    if (item !== undefined) {
      this.#items.set(name, item);
      this.emit(old === undefined ? 'join' : 'change', item);
    } else if (old !== undefined) {
      this.#items.delete(name);
      this.emit('leave', old);
    }
  }

  /** Whether a key exists in the local mirror. */
  protected hasKey(key: string): boolean {
    return this.#mirror.has(key);
  }

  get size(): number {
    return this.#items.size;
  }

  get(name: string): Item | undefined {
    return this.#items.get(name);
  }

  [Symbol.iterator](): Iterator<Item> {
    return this.#items.values();
  }

  /** Calls `find` now and after every change to the roster, and resolves to the first result that is not undefined. */
  async until<Found>(find: () => Found | undefined, limits: Limits | AbortSignal = {}): Promise<Found> {
    if (!(limits instanceof AbortSignal)) checkLimits(limits);
    const signal = anySignal(
      this.#closed.signal,
      limits instanceof AbortSignal ? limits : timeoutSignalOf(this.#keys, limits),
    );
    for (;;) {
      signal.throwIfAborted();
      const found = find();
      if (found !== undefined) return found;
      await once(this.#mirror, 'change', { signal }).catch(() => {});
    }
  }

  /** Stops updating. The roster keeps its contents. */
  close(): void {
    this.#closed.abort(closedError());
    this.#mirror.close();
  }

  [Symbol.dispose](): void {
    this.close();
  }
}

const closedError = () => new Error('the view was closed');
