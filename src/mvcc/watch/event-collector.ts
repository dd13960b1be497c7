/** Events to be sent to watchers: a batch, and for each spot the places of its events in that batch. */
import type { History } from '../changes.js';
import { EventBatch } from './event-batch.js';
import type { Spot } from './watcher.js';

export class Gathering {
  readonly batch: EventBatch;
  /** Only the first `count` elements are valid. */
  readonly spots: Spot[] = [];
  readonly places: number[][] = [];
  count = 0;

  constructor(history: History) {
    this.batch = new EventBatch(history);
  }

  touch(spot: Spot, place: number): void {
    if (spot.touched < 0) {
      spot.touched = this.count++;
      this.spots[spot.touched] = spot;
      if (this.places.length < this.count) this.places.push([]);
    }
    (this.places[spot.touched] as number[]).push(place);
  }

  /** Clears the marks on the spots, because other events are collected before this collection continues. */
  suspend(): void {
    for (let i = 0; i < this.count; i++) (this.spots[i] as Spot).touched = -1;
  }

  resume(): void {
    for (let i = 0; i < this.count; i++) (this.spots[i] as Spot).touched = i;
  }

  clear(): void {
    this.suspend();
    for (let i = 0; i < this.count; i++) (this.places[i] as number[]).length = 0;
    this.count = 0;
    this.batch.clear();
  }
}
