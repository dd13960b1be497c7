/** Finds the values whose ranges contain a key. The cost does not grow with the number of other ranges. */
import type { Bytes } from '../../base/bytes.js';
import { Ranges } from '../../mvcc/watch/ranges.js';
import type { WatcherGroup } from '../../mvcc/watch/watcher.js';
import type { Span } from './span.js';

export class SpanIndex<Value extends { readonly span: Span }> {
  /** Created with the first value, because there may be thousands of empty indexes. */
  #ranges: Ranges | undefined;
  readonly #values = new Map<WatcherGroup, Set<Value>>();
  readonly #groups = new Map<Value, WatcherGroup>();

  add(value: Value): void {
    if (value.span.isEmpty) return;
    this.#ranges ??= new Ranges();
    const group = this.#ranges.getOrCreateGroup(value.span.key, value.span.end);
    this.#groups.set(value, group);
    this.#values.set(group, (this.#values.get(group) ?? new Set<Value>()).add(value));
  }

  delete(value: Value): void {
    const group = this.#groups.get(value);
    if (group === undefined) return;
    this.#groups.delete(value);
    const others = this.#values.get(group);
    if (others?.delete(value) !== true || others.size > 0) return;
    this.#values.delete(group);
    this.#ranges?.remove(group);
  }

  /** Returns the values whose ranges contain `key`, as a copy that later changes to the index do not affect. */
  containing(key: Bytes): Value[] {
    const hits = this.#ranges?.match(key) ?? 0;
    if (hits === 0) return [];
    return (this.#ranges?.hits.slice(0, hits) ?? []).flatMap((group) => [...(this.#values.get(group) ?? [])]);
  }
}
