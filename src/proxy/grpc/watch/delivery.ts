/**
 * Brings news to the watchers of a feed, a few in each turn. Otherwise, one event for thousands of clients would fill
 * thousands of buffers at once, and all other calls would have to wait.
 *
 * News that arrive meanwhile are given to those who are still to come together with the old ones. The others get them in
 * another round.
 */

import type { ClientWatcher } from './client-watcher.js';
import type { EventBatch } from './event-batch.js';
import type { Group } from './subscribers.js';

/** As many buffers as connections keep to use again. */
const watchersEachTurn = 64;

export class Delivery {
  readonly #give: (watcher: ClientWatcher) => void;
  readonly #done: () => void;
  /** Groups with news, the longest waiting first. */
  readonly #due = new Set<Group>();
  #current: Group | undefined;
  #left: Iterator<ClientWatcher> | undefined;
  #isScheduled = false;

  /** `give` sends a watcher all that it has not had. `done` is called when everybody has everything. */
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
