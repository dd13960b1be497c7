/**
 * Delivers a feed's events to a few watchers per turn. Otherwise one event for thousands of clients would fill
 * thousands of buffers at once, and block all other calls.
 *
 * If more events arrive during a round, the remaining watchers get them together with the earlier ones. Watchers that
 * were already served get them in the next round.
 */

import type { ClientWatcher } from './client-watcher.js';
import type { EventBatch } from './event-batch.js';
import type { Group } from './subscribers.js';

/** Matches the size of the connections' buffer pool. */
const watchersEachTurn = 64;

export class Delivery {
  readonly #give: (watcher: ClientWatcher) => void;
  readonly #done: () => void;
  /** Groups with undelivered events, longest waiting first. */
  readonly #due = new Set<Group>();
  #current: Group | undefined;
  #left: Iterator<ClientWatcher> | undefined;
  #isScheduled = false;

  /** `give` sends a watcher its undelivered events. `done` is called when all watchers are up to date. */
  constructor(give: (watcher: ClientWatcher) => void, done: () => void) {
    this.#give = give;
    this.#done = done;
  }

  get isRunning(): boolean {
    return this.#current !== undefined || this.#due.size > 0;
  }

  add(batch: EventBatch, groups: Iterable<Group>): void {
    for (const group of groups) {
      if (group === this.#current) group.dueAgainSince ??= batch.first;
      else if (group.dueSince === undefined) {
        group.dueSince = batch.first;
        this.#due.add(group);
      }
    }
    if (!this.#isScheduled) this.#run();
  }

  readonly #run = (): void => {
    this.#isScheduled = false;
    for (let count = 0; count < watchersEachTurn; ) {
      const watcher = this.#next();
      if (watcher === undefined) return this.#done();
      if (watcher.isBehind) continue;
      watcher.skipTo(this.#current?.dueSince ?? 0);
      this.#give(watcher);
      count++;
    }
    this.#isScheduled = true;
    setImmediate(this.#run);
  };

  #next(): ClientWatcher | undefined {
    for (;;) {
      const next = this.#left?.next();
      if (next !== undefined && next.done !== true) return next.value;
      if (this.#current !== undefined) this.#finish(this.#current);
      const [group] = this.#due;
      if (group === undefined) return undefined;
      this.#due.delete(group);
      this.#current = group;
      this.#left = group.watchers.values();
    }
  }

  #finish(group: Group): void {
    this.#current = undefined;
    this.#left = undefined;
    group.dueSince = group.dueAgainSince;
    group.dueAgainSince = undefined;
    if (group.dueSince !== undefined) this.#due.add(group);
  }
}
