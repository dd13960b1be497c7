/**
 * The watchers of a feed, indexed by key, so that the cost of an event does not grow with the number of watchers on
 * other keys.
 */
import type { Span } from '../span.js';
import { SpanIndex } from '../span-index.js';
import type { ClientWatcher } from './client-watcher.js';
import type { EventBatch } from './event-batch.js';

/** The watchers of one range. */
export interface Group {
  readonly span: Span;
  readonly watchers: Set<ClientWatcher>;
  /** The oldest revision not yet delivered to every watcher in the group. Undefined if all are up to date. */
  dueSince: number | undefined;
  /** Like `dueSince`, for events that arrived during the current delivery round. */
  dueAgainSince: number | undefined;
}

export class Subscribers implements Iterable<ClientWatcher> {
  readonly #span: Span;
  /** Groups by span name. */
  readonly #groups = new Map<string, Group>();
  /** Groups that watch a range smaller than the feed's. */
  readonly #partial = new SpanIndex<Group>();
  #size = 0;

  constructor(span: Span) {
    this.#span = span;
  }

  get size(): number {
    return this.#size;
  }

  add(watcher: ClientWatcher): void {
    const { span } = watcher;
    const isWhole = span.name === this.#span.name;
    watcher.within = isWhole ? undefined : span;
    let group = this.#groups.get(span.name);
    if (group === undefined) {
      group = { span, watchers: new Set(), dueSince: undefined, dueAgainSince: undefined };
      this.#groups.set(span.name, group);
      if (!isWhole) this.#partial.add(group);
    }
    group.watchers.add(watcher);
    this.#size++;
  }

  /**
   * The oldest revision that may be undelivered to a watcher that is keeping up. `next` is the feed's next revision.
   */
  dueFor({ span }: ClientWatcher, next: number): number {
    return this.#groups.get(span.name)?.dueSince ?? next;
  }

  delete(watcher: ClientWatcher): void {
    const group = this.#groups.get(watcher.span.name);
    if (group?.watchers.delete(watcher) !== true) return;
    this.#size--;
    if (group.watchers.size > 0) return;
    this.#groups.delete(watcher.span.name);
    this.#partial.delete(group);
  }

  *[Symbol.iterator](): Iterator<ClientWatcher> {
    for (const { watchers } of this.#groups.values()) yield* watchers;
  }

  /** Returns the groups that watch any key in the batch. */
  groupsFor(batch: EventBatch): ReadonlySet<Group> {
    const whole = this.#groups.get(this.#span.name);
    const found = new Set(whole === undefined ? [] : [whole]);
    if (this.#groups.size === found.size) return found;
    for (const key of batch.keys()) for (const group of this.#partial.containing(key)) found.add(group);
    return found;
  }
}
