/**
 * Reads history in slices, and collects the next events for the watchers of a catch-up round.
 *
 * A slice counts all of its work, including values that no watcher wants and lookups of previous values. It ends when
 * its limit is reached, even in the middle of a revision. As in etcd, nothing is sent before the scan has reached the
 * newest revision or a response is full, so a watcher gets the few events that it has missed in one response.
 */
import type { Bytes } from '../../base/bytes.js';
import type { Glob } from '../../base/keys/glob.js';
import type { History } from '../changes.js';
import type { ValueVisitor } from '../value-store.js';
import { columnBytes, keyOfValue } from './event-batch.js';
import { EventCollector } from './event-collector.js';
import type { Ranges } from './ranges.js';
import type { WatcherGroup } from './watcher.js';

export interface ScanLimits {
  /** Maximum number of revisions with events in a response: etcd's `watchBatchMaxRevs`. */
  readonly revisionsMax: number;
  /** Number of values that a slice reads. A lookup counts as several. */
  readonly valuesMax: number;
  readonly bytesMax: number;
}

/** What the watchers of a slice need. */
export interface ScanOptions {
  /** No more revisions are added after this many bytes of events. */
  readonly eventBytesMax: number;
  readonly wantsPrevKvs: boolean;
}

/** Looking up one value in the index and the store costs as much as reading this many in sequence. */
const valuesPerLookUp = 5;
/** Reading one value in sequence costs this much, in the unit of `tasks/work.ts`. */
const costPerValue = 4;

/** How many values take as long to read as this key takes to match. */
export const valuesPerMatch = (glob: Glob, key: Bytes): number => glob.costOf(key) / costPerValue;

/** Larger responses are shared instead of copied per watcher, because a round may have thousands of watchers. */
const copiedBytesMax = 32 << 10;

export class HistoryScan {
  readonly events: EventCollector;
  /** The next revision to read. All older ones have been collected. */
  cursor = 0;
  /** True when the collected events, if any, should be sent now. They then end at a revision boundary. */
  isReadyToSend = false;
  /** The sub revision at which the next slice continues within `cursor`, or 0 at the start of a revision. */
  #sub = 0;
  readonly #history: History;
  readonly #ranges: Ranges;
  readonly #limits: ScanLimits;
  #options: ScanOptions = { eventBytesMax: 0, wantsPrevKvs: false };
  /** The last revision that was read. */
  #main = 0;
  /** The number of revisions in the events of each group, and the highest of these numbers. */
  readonly #revisionsOf: number[] = [];
  #revisionCount = 0;
  /** The size of the responses, one for each group. */
  #eventBytes = 0;
  /** The groups whose patterns the last event has not been matched with yet, because the slice was over. */
  readonly #unmatched: WatcherGroup[] = [];
  // What the current slice has read.
  #valuesRead = 0;
  #bytesRead = 0;

  constructor(history: History, ranges: Ranges, limits: ScanLimits) {
    this.#history = history;
    this.#ranges = ranges;
    this.#limits = limits;
    this.events = new EventCollector(history, copiedBytesMax);
  }

  /** Starts again at a revision, without any events. */
  begin(revision: number): void {
    this.clearEvents();
    this.cursor = revision;
    this.#sub = this.#main = 0;
  }

  /** Collects events for one slice. */
  step(options: ScanOptions): void {
    this.#options = options;
    this.#valuesRead = this.#bytesRead = 0;
    const [main, sub, { revision, keptRevision, values, pins }] = [this.cursor, this.#sub, this.#history];
    const retained = main < keptRevision ? pins.viewAt(main) : undefined;
    this.cursor = retained?.until ?? revision + 1;
    this.#sub = 0;
    this.events.resume();
    this.#matchLastEvent();
    (retained?.view ?? values).scan(main, sub, this.cursor, this.#visit);
    this.events.suspend();
    this.isReadyToSend = !this.isMidRevision && (this.cursor > revision || this.#isFull || this.events.count === 0);
    if (this.isReadyToSend) this.events.dropUnwanted();
  }

  /** True in the middle of a revision. */
  get isMidRevision(): boolean {
    return this.#sub > 0 || this.#unmatched.length > 0;
  }

  /** Clears the events after they were sent, to start a new response. */
  clearEvents(): void {
    this.events.clear();
    this.isReadyToSend = false;
    this.#unmatched.length = 0;
    this.#revisionCount = this.#eventBytes = 0;
  }

  get #isOverBudget(): boolean {
    return this.#valuesRead >= this.#limits.valuesMax || this.#bytesRead >= this.#limits.bytesMax;
  }

  get #isFull(): boolean {
    return this.#revisionCount === this.#limits.revisionsMax || this.#eventBytes > this.#options.eventBytesMax;
  }

  readonly #visit: ValueVisitor = (main, sub, tombstone, value, skippedBytes) => {
    const isNewRevision = main !== this.#main;
    if (this.#isOverBudget || (isNewRevision && this.#isFull)) {
      this.cursor = main;
      this.#sub = isNewRevision ? 0 : sub;
      return false;
    }
    this.#main = main;
    this.#valuesRead++;
    this.#bytesRead += value.length + skippedBytes;
    this.#collect(main, tombstone, value);
    return true;
  };

  /** Adds a value to the events of all groups that contain its key and have watchers catching up. */
  #collect(main: number, tombstone: boolean, value: Bytes): void {
    const key = keyOfValue(value);
    const hits = this.#ranges.match(key);
    let index = -1;
    let groups = 0;
    for (let i = 0; i < hits; i++) {
      const group = this.#ranges.hits[i] as WatcherGroup;
      if (group.catching.first === undefined) continue;
      const { glob } = group;
      const isPostponed = glob !== undefined && this.#isOverBudget;
      if (glob !== undefined && !isPostponed && !this.#matches(glob, key)) continue;
      if (index < 0) index = this.events.batch.add(main, tombstone, key, value);
      if (isPostponed) this.#unmatched.push(group);
      else this.#addToGroup(group, index);
      groups++;
    }
    if (index < 0) return;
    const { wantsPrevKvs } = this.#options;
    const previousBytes = wantsPrevKvs ? this.events.batch.lookUpPrevKv(index) : 0;
    if (wantsPrevKvs) this.#valuesRead += valuesPerLookUp;
    this.#bytesRead += previousBytes;
    this.#eventBytes += groups * (columnBytes + value.length + previousBytes);
  }

  #matches(glob: Glob, key: Bytes): boolean {
    this.#valuesRead += valuesPerMatch(glob, key);
    return glob.matches(key);
  }

  /** Continues with the patterns that are left. One long key and many patterns may take several slices. */
  #matchLastEvent(): void {
    const { batch } = this.events;
    while (this.#unmatched.length > 0 && !this.#isOverBudget) {
      const group = this.#unmatched.pop() as WatcherGroup;
      const key = keyOfValue(batch.keyValueOf(batch.count - 1));
      if (this.#matches(group.glob as Glob, key)) this.#addToGroup(group, batch.count - 1);
    }
  }

  #addToGroup(group: WatcherGroup, index: number): void {
    const { events } = this;
    const last = group.collectorIndex < 0 ? undefined : events.indexes[group.collectorIndex]?.at(-1);
    events.addToGroup(group, index);
    if (last !== undefined && events.batch.mainOf(last) === events.batch.mainOf(index)) return;
    const revisions = last === undefined ? 1 : (this.#revisionsOf[group.collectorIndex] as number) + 1;
    this.#revisionsOf[group.collectorIndex] = revisions;
    this.#revisionCount = Math.max(this.#revisionCount, revisions);
  }
}
