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
