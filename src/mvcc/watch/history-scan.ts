/**
 * Reads the history that a round of catching-up watchers is sent next. It is collected in slices.
 *
 * A slice counts all of its work, including values that no watcher wants and lookups of previous values. It ends when
 * its limit is reached, even in the middle of a revision. A revision is never split between responses, so in that case
 * the next slice continues before anything is sent.
 */
import type { Bytes } from '../../base/bytes.js';
import type { History } from '../changes.js';
import type { ValueVisitor } from '../value-store.js';
import { keyOfValue } from './event-batch.js';
import { EventCollector } from './event-collector.js';
import type { Ranges } from './ranges.js';
import type { WatcherGroup } from './watcher.js';

export interface ScanLimits {
  /** Maximum number of revisions in a response: etcd's `watchBatchMaxRevs`. */
  readonly revisionsMax: number;
  /** Number of values that a slice reads. A lookup counts as several. */
  readonly valuesMax: number;
  readonly bytesMax: number;
}

/** What the watchers of a slice need. */
export interface Subscribers {
  /** No more revisions are added after this many bytes of events. */
  readonly eventBytesMax: number;
  readonly wantsPrevKvs: boolean;
}

/** Looking up one value in the index and the store costs as much as reading this many in sequence. */
const valuesPerLookUp = 5;

export class HistoryScan {
  readonly events: EventCollector;
  /** All older revisions have been collected. */
  cursor = 0;
  /** True when the events end with a complete revision, so that they can be sent. */
  isWhole = false;
  /**
   * The sub revision at which the next slice continues in the revision at the cursor. 0 if that revision was not begun.
   */
  #sub = 0;
  readonly #history: History;
  readonly #ranges: Ranges;
  readonly #limits: ScanLimits;
  #subscribers: Subscribers = { eventBytesMax: 0, wantsPrevKvs: false };
  /** The last revision that was read. */
  #main = 0;
  #revisions = 0;
  #eventBytes = 0;
  // What the current slice has read.
  #values = 0;
  #bytes = 0;

  constructor(history: History, ranges: Ranges, limits: ScanLimits) {
    this.#history = history;
    this.#ranges = ranges;
    this.#limits = limits;
    this.events = new EventCollector(history);
  }

  /** Starts again at a revision, without any events. */
  begin(revision: number): void {
    this.sent();
    this.cursor = revision;
    this.#sub = this.#main = 0;
  }

  /** Collects events for one slice. */
  step(subscribers: Subscribers): void {
    this.#subscribers = subscribers;
    this.#values = this.#bytes = 0;
    const [main, sub, end] = [this.cursor, this.#sub, this.#history.revision + 1];
    this.cursor = end;
    this.#sub = 0;
    this.events.resume();
    this.#history.values.scan(main, sub, end, this.#visit);
    this.events.suspend();
    this.isWhole = this.#sub === 0;
  }

  /** Called when the events are sent. The next ones belong to another response. */
  sent(): void {
    this.events.clear();
    this.isWhole = false;
    this.#revisions = this.#eventBytes = 0;
  }

  get #isSpent(): boolean {
    return this.#values >= this.#limits.valuesMax || this.#bytes >= this.#limits.bytesMax;
  }

  get #isFull(): boolean {
    return this.#revisions === this.#limits.revisionsMax || this.#eventBytes >= this.#subscribers.eventBytesMax;
  }

  readonly #visit: ValueVisitor = (main, sub, tombstone, value, skippedBytes) => {
    const isWhole = main !== this.#main;
    if (this.#isSpent || (isWhole && this.#isFull)) {
      this.cursor = main;
      this.#sub = isWhole ? 0 : sub;
      return false;
    }
    if (isWhole) this.#revisions++;
    this.#main = main;
    this.#values++;
    this.#bytes += value.length + skippedBytes;
    this.#note(main, tombstone, value);
    return true;
  };

  /** Adds a value to the events of all groups that contain its key and have watchers catching up. */
  #note(main: number, tombstone: boolean, value: Bytes): void {
    const key = keyOfValue(value);
    const hits = this.#ranges.match(key);
    let place = -1;
    for (let i = 0; i < hits; i++) {
      const group = this.#ranges.hits[i] as WatcherGroup;
      if (group.catching.first === undefined) continue;
      if (place < 0) place = this.events.batch.add(main, tombstone, key, value);
      this.events.touch(group, place);
    }
    if (place < 0) return;
    this.#eventBytes += value.length;
    if (!this.#subscribers.wantsPrevKvs) return;
    const length = this.events.batch.lookUpPrevKv(place);
    this.#values += valuesPerLookUp;
    this.#bytes += length;
    this.#eventBytes += length;
  }
}
