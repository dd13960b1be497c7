/**
 * The watchers of a feed. Those that want only some of its keys are found by key, so an event costs no more because
 * thousands watch other keys.
 */
import type { Bytes } from '../../../base/bytes.js';
import { Span } from '../span.js';
import type { ClientWatcher } from './client-watcher.js';
import type { EventBatch } from './event-batch.js';

/** The watchers of one range. */
export interface Group {
  readonly span: Span;
  readonly watchers: Set<ClientWatcher>;
  /** The first revision of the news that some of them have not had. Undefined if all have everything. */
  dueSince: number | undefined;
  /** The same for what has come while those were being sent. */
  dueAgainSince: number | undefined;
}

export class Subscribers implements Iterable<ClientWatcher> {
  readonly #span: Span;
  /** By the name of their range. */
  readonly #groups = new Map<string, Group>();
  /** Those of the groups that watch several keys, but not all of the feed's. */
  readonly #partial = new Set<Group>();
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
      if (!isWhole && !span.isOneKey) this.#partial.add(group);
    }
    group.watchers.add(watcher);
    this.#size++;
  }

  /** The first revision that this watcher may not have had, unless it is behind. `next` is that of the feed. */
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

  /** Those with watchers that want some of these events. */
  groupsFor(batch: EventBatch): ReadonlySet<Group> {
    const found = new Set<Group>();
    const add = (group: Group | undefined) => group !== undefined && found.add(group);
    add(this.#groups.get(this.#span.name));
    if (this.#groups.size === found.size) return found;
    for (const key of batch.keys()) {
      add(this.#groups.get(new Span(key, noEnd).name));
      for (const group of this.#partial) if (group.span.has(key)) found.add(group);
    }
    return found;
  }
}

const noEnd: Bytes = new Uint8Array(0);
