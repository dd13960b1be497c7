/**
 * The v2 store on disk: records in the bucket `v2`, committed together with the index of the entry that wrote them.
 *
 *     "e" + index       events from this index on: for each, a byte that is 1 for a TTL refresh, and its JSON
 *     "n~" + number     a page of the `Journal`, which has the nodes
 *     "open"            empty: the cluster has a v2 store
 *     "taken"           the applied index at which a snapshot was taken; only in snapshots
 *
 * Changes are buffered in memory and flushed on demand, at most ten times a second. So an event that is evicted quickly
 * is never written.
 */
import { type Bytes, concatBytes, noBytes, uint64Bytes, uint64Of, utf8 } from '../base/bytes.js';
import { check } from '../base/check.js';
import { buckets, readRecordedNumber, v2OpenKey, v2TakenKey } from '../mvcc/buckets.js';
import type { ValueStore } from '../mvcc/value-store.js';
import { decodeEvent, type V2Event } from './event.js';
import type { History } from './history.js';
import { Journal, pagePrefix } from './journal.js';
import type { Change } from './page-rows.js';

const eventPrefix = utf8('e');
const changeFlag = new Uint8Array([0]);
const refreshFlag = new Uint8Array([1]);
const lineEnd = 10;
/** The approximate size limit of one record of events. */
const blockBytesMax = 256 * 1024;

/** Receives what `load` reads. */
export interface RecordSink {
  event(event: V2Event): void;
  readonly change: (change: Change) => Change;
}

/** Events in one record. */
interface Block {
  readonly first: number;
  readonly last: number;
}

export class Records {
  readonly #values: ValueStore;
  readonly journal: Journal;
  /** The key of the first record that `load` has not read yet. */
  #nextKey: Bytes = noBytes;
  /** The records of events, oldest first. */
  #blocks: Block[] = [];

  constructor(values: ValueStore) {
    this.#values = values;
    this.journal = new Journal(values);
  }

  open(): void {
    this.#values.setRecord(buckets.v2, v2OpenKey, noBytes);
  }

  /**
   * Returns whether there is a store that can be used. `applied` is the index that is recorded with the data.
   *
   * Go etcd members neither write nor delete these records. So they are stale if `applied` is beyond the index in the
   * `taken` record, which is deleted after one check.
   */
  checkUsable(applied: number): boolean {
    const takenAt = readRecordedNumber(this.#values, v2TakenKey, buckets.v2);
    if (takenAt > 0) {
      this.#values.deleteRecord(buckets.v2, v2TakenKey);
      if (takenAt < applied) this.#values.deleteRecord(buckets.v2, v2OpenKey);
    }
    return this.#values.getRecord(buckets.v2, v2OpenKey) !== undefined;
  }

  /** Writes what has changed, and drops the events that `history` has evicted. `liveBytes` is the size of all nodes. */
  write(history: History, liveBytes: number): void {
    this.journal.write(liveBytes);
    this.#writeEvents(history.after(this.#blocks.at(-1)?.last ?? 0));
    const firstLive = this.#blocks.findIndex(({ last }) => last >= history.start);
    const evicted = this.#blocks.splice(0, firstLive < 0 ? this.#blocks.length : firstLive);
    for (const { first } of evicted) this.#values.deleteRecord(buckets.v2, eventKey(first));
  }

  #writeEvents(events: readonly V2Event[]): void {
    let lines: Bytes[] = [];
    let bytes = 0;
    let first = 0;
    for (const { index, isRefresh, line } of events) {
      if (lines.length === 0) first = index;
      lines.push(isRefresh ? refreshFlag : changeFlag, line);
      bytes += line.length;
      if (bytes < blockBytesMax && index !== events.at(-1)?.index) continue;
      this.#values.setRecord(buckets.v2, eventKey(first), concatBytes(lines));
      this.#blocks.push({ first, last: index });
      lines = [];
      bytes = 0;
    }
  }

  /** Drops up to `max` records. Returns true when none are left. */
  dropAll(max: number): boolean {
    this.rewind();
    const keys: Bytes[] = [];
    this.#values.scanRecords(buckets.v2, (key) => keys.push(key.slice()) < max);
    for (const key of keys) this.#values.deleteRecord(buckets.v2, key);
    return keys.length < max;
  }

  /** Makes `load` start over, and discards unwritten changes. */
  rewind(): void {
    this.#nextKey = noBytes;
    this.journal.clear();
    this.#blocks = [];
  }

  /** Reads about `max` more records and nodes. Returns true when all are read. */
  load(max: number, sink: RecordSink): boolean {
    let left = max;
    let next: Bytes | undefined;
    const take = (key: Bytes, value: Bytes) => {
      if (left-- <= 0) {
        next = key.slice();
        return false;
      }
      if (key[0] === eventPrefix[0]) this.#loadEvents(uint64Of(key.subarray(1)), value, sink);
      else if (key[0] === pagePrefix[0]) left -= this.journal.load(key, value, sink.change);
      return true;
    };
    this.#values.scanRecords(buckets.v2, take, this.#nextKey);
    if (next !== undefined) this.#nextKey = next;
    return next === undefined;
  }

  #loadEvents(first: number, block: Bytes, sink: RecordSink): void {
    let index = first;
    for (let at = 0; at < block.length; index++) {
      const end = block.indexOf(lineEnd, at + 1) + 1;
      check(end > 0, 'each event in a record ends with a line end');
      sink.event(decodeEvent(block.slice(at + 1, end), index, block[at] === refreshFlag[0]));
      at = end;
    }
    this.#blocks.push({ first, last: index - 1 });
  }
}

const eventKey = (index: number): Bytes => concatBytes([eventPrefix, uint64Bytes(index)]);
