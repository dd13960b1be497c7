/**
 * Determines the start revision of new watches. The server's response does not say exactly where a watch started, so
 * resuming a watch without an explicit revision could lose events.
 *
 * All watches opened in the same turn share one request.
 */
import { kvService } from '../../gen/api.js';
import type { Caller } from '../caller.js';
import { retry } from '../retry.js';
import type { Watcher } from './watcher.js';

export interface StartRevisionEvents {
  /** `revision` is the cluster's current revision. */
  found(watcher: Watcher, revision: number): void;
  failed(watcher: Watcher, cause: unknown): void;
}

interface Batch {
  readonly watchers: Set<Watcher>;
  readonly controller: AbortController;
}

export class StartRevisions {
  readonly #caller: Caller;
  readonly #events: StartRevisionEvents;
  readonly #batches = new Set<Batch>();
  /** The watches opened in the current turn. */
  #nextBatch: Batch | undefined;

  constructor(caller: Caller, events: StartRevisionEvents) {
    this.#caller = caller;
    this.#events = events;
  }

  add(watcher: Watcher): void {
    if (this.#nextBatch === undefined) {
      this.#nextBatch = { watchers: new Set(), controller: new AbortController() };
      queueMicrotask(() => {
        const batch = this.#nextBatch;
        this.#nextBatch = undefined;
        if (batch !== undefined) void this.#fetchRevision(batch);
      });
    }
    this.#nextBatch.watchers.add(watcher);
  }

  /** Removes a watcher that was closed before it started. */
  remove(watcher: Watcher): void {
    this.#nextBatch?.watchers.delete(watcher);
    for (const { watchers, controller } of this.#batches)
      if (watchers.delete(watcher) && watchers.size === 0) controller.abort();
  }

  async #fetchRevision(batch: Batch): Promise<void> {
    const { watchers, controller } = batch;
    const [first] = watchers;
    if (first === undefined) return;
    this.#batches.add(batch);
    // Read the first watch's key, which needs no permission beyond what the watch itself needs.
    const request = { key: first.question.key, countOnly: true, limit: 1 };
    const { signal } = controller;
    try {
      const { header } = await retry(() => this.#caller.call(kvService.range, request, { signal }), signal);
      for (const watcher of watchers) this.#events.found(watcher, header?.revision ?? 0);
    } catch (cause) {
      this.#failFirst(watchers, cause);
    } finally {
      this.#batches.delete(batch);
    }
  }

  /** Fails only the first watch and retries the others, whose keys the user may be allowed to read. */
  #failFirst(watchers: ReadonlySet<Watcher>, cause: unknown): void {
    const [first, ...others] = watchers;
    if (first !== undefined) this.#events.failed(first, cause);
    for (const watcher of others) this.add(watcher);
  }
}
