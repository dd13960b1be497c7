/** Events to be sent to watchers: a batch, and for each group the places of its events in that batch. */
import type { History } from '../changes.js';
import { EventBatch } from './event-batch.js';
import type { WatcherGroup } from './watcher.js';

export class EventCollector {
  readonly batch: EventBatch;
  /** Only the first `count` elements are valid. */
  readonly groups: WatcherGroup[] = [];
  readonly places: number[][] = [];
  count = 0;

  constructor(history: History, reusedBytesMax: number) {
    this.batch = new EventBatch(history, reusedBytesMax);
  }

  touch(group: WatcherGroup, place: number): void {
    if (group.touched < 0) {
      group.touched = this.count++;
      this.groups[group.touched] = group;
      if (this.places.length < this.count) this.places.push([]);
    }
    (this.places[group.touched] as number[]).push(place);
  }

  /** Clears the marks on the groups, because other events are collected before this collection continues. */
  suspend(): void {
    for (let i = 0; i < this.count; i++) (this.groups[i] as WatcherGroup).touched = -1;
  }

  resume(): void {
    for (let i = 0; i < this.count; i++) (this.groups[i] as WatcherGroup).touched = i;
  }

  clear(): void {
    this.suspend();
    for (let i = 0; i < this.count; i++) (this.places[i] as number[]).length = 0;
    this.count = 0;
    this.batch.clear();
  }
}
