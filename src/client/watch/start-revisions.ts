/**
 * Finds the revision after which new watches begin. Leaving that to the server would lose events: its answer does not tell
 * where exactly a watch has begun, so nobody could go on from there.
 *
 * One question serves all watches that are opened in the same turn.
 */
import { kvService } from '../../gen/api.js';
import type { Caller } from '../caller.js';
import { retry } from '../retry.js';
import type { Watcher } from './watcher.js';

export interface StartRevisionEvents {
  /** `revision` is the current one of the cluster. */
  found(watcher: Watcher, revision: number): void;
  failed(watcher: Watcher, cause: unknown): void;
}

interface Batch {
  readonly watchers: Set<Watcher>;
  readonly abandoned: AbortController;
}

export class StartRevisions {
  readonly #caller: Caller;
  readonly #events: StartRevisionEvents;
  readonly #batches = new Set<Batch>();
  /** The batch of this turn. */
  #next: Batch | undefined;

  constructor(caller: Caller, events: StartRevisionEvents) {
    this.#caller = caller;
    this.#events = events;
  }

  add(watcher: Watcher): void {
    if (this.#next === undefined) {
      this.#next = { watchers: new Set(), abandoned: new AbortController() };
      queueMicrotask(() => {
        const batch = this.#next;
        this.#next = undefined;
        if (batch !== undefined) void this.#ask(batch);
      });
    }
    this.#next.watchers.add(watcher);
  }

  /** Nobody wants the watch any more. */
  remove(watcher: Watcher): void {
    this.#next?.watchers.delete(watcher);
    for (const { watchers, abandoned } of this.#batches)
      if (watchers.delete(watcher) && watchers.size === 0) abandoned.abort();
  }

  async #ask(batch: Batch): Promise<void> {
    const { watchers, abandoned } = batch;
    const [first] = watchers;
    if (first === undefined) return;
    this.#batches.add(batch);
    // The user may read this key, or the watch fails anyway.
    const request = { key: first.question.key, countOnly: true };
    const { signal } = abandoned;
    try {
      const { header } = await retry(() => this.#caller.call(kvService.range, request, { signal }), signal);
      for (const watcher of watchers) this.#events.found(watcher, header?.revision ?? 0);
    } catch (cause) {
      this.#refused(watchers, cause);
    } finally {
      this.#batches.delete(batch);
    }
  }

  /** The user may still be allowed to read the keys of the other watches. */
  #refused(watchers: ReadonlySet<Watcher>, cause: unknown): void {
    const [first, ...others] = watchers;
    if (first !== undefined) this.#events.failed(first, cause);
    for (const watcher of others) this.add(watcher);
  }
}
