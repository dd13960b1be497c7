/** Events to be sent to watchers: a batch, and for each group the indexes of its events in that batch. */
import type { History } from '../changes.js';
import { EventBatch } from './event-batch.js';
import type { WatcherGroup } from './watcher.js';

export class EventCollector {
  readonly batch: EventBatch;
  /** Only the first `count` elements are valid. */
  readonly groups: WatcherGroup[] = [];
  readonly indexes: number[][] = [];
  count = 0;

  constructor(history: History, reusedBytesMax: number) {
    this.batch = new EventBatch(history, reusedBytesMax);
  }

  addToGroup(group: WatcherGroup, index: number): void {
    if (group.collectorIndex < 0) {
      group.collectorIndex = this.count++;
      this.groups[group.collectorIndex] = group;
      if (this.indexes.length < this.count) this.indexes.push([]);
    }
    (this.indexes[group.collectorIndex] as number[]).push(index);
  }

  /**
   * Drops each group's events from before the revision of its oldest catching watcher. They may have gaps, because a
   * group collects only while it has such a watcher, and an `EventSpan` could not read a buffer with gaps again.
   */
  dropUnwanted(): void {
    for (let i = 0; i < this.count; i++) {
      const indexes = this.indexes[i] as number[];
      const firstMain = this.batch.mainOf(indexes[0] as number);
      let next = Number.POSITIVE_INFINITY;
      let watcher = (this.groups[i] as WatcherGroup).catching.first;
      for (; watcher !== undefined && next > firstMain; watcher = watcher.after) next = Math.min(next, watcher.next);
      const wanted = indexes.findIndex((index) => this.batch.mainOf(index) >= next);
      if (wanted !== 0) indexes.splice(0, wanted < 0 ? indexes.length : wanted);
    }
  }

  /** Resets each group's `collectorIndex`, so that another collector can use it until `resume`. */
  suspend(): void {
    for (let i = 0; i < this.count; i++) (this.groups[i] as WatcherGroup).collectorIndex = -1;
  }

  resume(): void {
    for (let i = 0; i < this.count; i++) (this.groups[i] as WatcherGroup).collectorIndex = i;
  }

  clear(): void {
    this.suspend();
    for (let i = 0; i < this.count; i++) (this.indexes[i] as number[]).length = 0;
    this.count = 0;
    this.batch.clear();
  }
}
