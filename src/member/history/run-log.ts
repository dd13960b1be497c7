/**
 * Maps runs of consecutive revisions to values, in records of the `local` bucket. There may be gaps between runs.
 *
 *     key     prefix, the last revision in the record (8 bytes); the newest record has `openRevision` instead
 *     value   for each run: the revisions skipped before it | its length | its value, as the codec writes it
 *
 * A record is named after its last revision, so that a scan from any revision begins at the record that holds it.
 */

import { type Bytes, concatBytes, uint64Bytes, uint64Of } from '../../base/bytes.js';
import type { Work } from '../../base/tasks/work.js';
import { buckets } from '../../mvcc/buckets.js';
import type { ValueStore } from '../../mvcc/value-store.js';
import { Reader } from '../../wire/proto/reader.js';
import { Writer } from '../../wire/proto/writer.js';

export interface Run<Value> {
  readonly first: number;
  readonly last: number;
  readonly value: Value;
}

/** Encodes or decodes the values of one record, in order, so that a value can refer to the earlier ones. */
export interface RunCodec<Value> {
  write(to: Writer, value: Value): void;
  read(from: Reader): Value;
}

export type Records = Pick<ValueStore, 'getRecord' | 'setRecord' | 'deleteRecord' | 'scanRecords'>;

/** A record is closed once it is larger than this. The catalog keeps such records on disk only. */
const recordBytes = 1024;
const openRevision = Number.MAX_SAFE_INTEGER;

export class RunLog<Value> {
  /** The value of the newest run. */
  newest: Value | undefined;
  readonly #records: Records;
  readonly #prefix: Bytes;
  readonly #newCodec: () => RunCodec<Value>;
  /** The newest record, its codec, and its last revision, which is 0 while it is empty. */
  readonly #open = new Writer(2 * recordBytes);
  #codec: RunCodec<Value>;
  #last = 0;
  #isSaved = true;

  constructor(records: Records, prefix: Bytes, newCodec: () => RunCodec<Value>) {
    this.#records = records;
    this.#prefix = prefix;
    this.#newCodec = newCodec;
    this.#codec = newCodec();
    this.load();
  }

  /** Continues from what the store holds. */
  load(): void {
    this.#beginRecord();
    const stored = this.#records.getRecord(buckets.local, this.#keyOf(openRevision));
    for (const { first, last, value } of stored ? this.#decode(stored) : []) this.append(first, last, value);
    this.#isSaved = true;
  }

  /** Adds a run, which must follow all others. */
  append(first: number, last: number, value: Value): void {
    const open = this.#open;
    // A full record is closed only now, so that `load` always finds the newest run.
    if (open.at > recordBytes) {
      this.#records.setRecord(buckets.local, this.#keyOf(this.#last), open.copy());
      this.#beginRecord();
    }
    // V8 may hold a revision as a double, and passing one to `varint` would slow that method down for every message.
    open.varint(Math.trunc(first - this.#last - 1));
    open.varint(Math.trunc(last - first + 1));
    this.#codec.write(open, value);
    this.#last = last;
    this.newest = value;
    this.#isSaved = false;
  }

  /** Writes the newest record. Must be called before each commit of the store. */
  save(): void {
    if (!this.#isSaved) this.#records.setRecord(buckets.local, this.#keyOf(openRevision), this.#open.copy());
    this.#isSaved = true;
  }

  /** Returns the runs of the first record that ends at or after `revision`, or an empty list if there is none. */
  recordFrom(revision: number): Run<Value>[] {
    let closed: Run<Value>[] | undefined;
    this.#scanClosed(revision, (_last, value) => {
      closed = this.#decode(value);
      return false;
    });
    return closed ?? (revision <= this.#last ? this.#decode(this.#open.copy()) : []);
  }

  /** Returns the value of a revision, or undefined for a gap. */
  valueAt(revision: number): Value | undefined {
    return valueIn(this.recordFrom(revision), revision);
  }

  /** Like `valueAt` for many revisions. It yields before it reads a record. Ascending revisions read each only once. */
  *valuesOf(revisions: readonly number[]): Work<(Value | undefined)[]> {
    const values: (Value | undefined)[] = [];
    let [from, runs]: [number, Run<Value>[]] = [openRevision, []];
    for (const revision of revisions) {
      const isLoaded = revision >= from && revision <= (runs.at(-1)?.last ?? openRevision);
      if (!isLoaded) {
        yield;
        [from, runs] = [revision, this.recordFrom(revision)];
      }
      values.push(valueIn(runs, revision));
    }
    return values;
  }

  /** Deletes up to `countMax` records that end before `revision`, and returns how many it has deleted. */
  dropBefore(revision: number, countMax: number): number {
    const lastRevisions: number[] = [];
    this.#scanClosed(0, (last) => last < revision && lastRevisions.push(last) < countMax);
    const isOpenRecordObsolete = this.#last > 0 && this.#last < revision;
    if (lastRevisions.length < countMax && isOpenRecordObsolete) {
      lastRevisions.push(openRevision);
      this.#beginRecord();
      this.#isSaved = true;
    }
    for (const last of lastRevisions) this.#records.deleteRecord(buckets.local, this.#keyOf(last));
    return lastRevisions.length;
  }

  /** Deletes the runs that end after `revision`. */
  dropAfter(revision: number): void {
    if (revision >= this.#last) return;
    const kept = this.recordFrom(revision).filter(({ last }) => last <= revision);
    const lastRevisions: number[] = [];
    this.#scanClosed(revision, (last) => lastRevisions.push(last) > 0);
    for (const last of lastRevisions) this.#records.deleteRecord(buckets.local, this.#keyOf(last));
    this.#beginRecord();
    for (const { first, last, value } of kept) this.append(first, last, value);
    this.#isSaved = false;
  }

  #scanClosed(from: number, visit: (last: number, value: Bytes) => boolean): void {
    const visitOwn = (key: Bytes, value: Bytes) => {
      if (!hasPrefix(key, this.#prefix)) return false;
      const last = uint64Of(key.subarray(this.#prefix.length));
      return last !== openRevision && visit(last, value);
    };
    this.#records.scanRecords(buckets.local, visitOwn, this.#keyOf(from));
  }

  #beginRecord(): void {
    this.#open.reset();
    this.#codec = this.#newCodec();
    this.#last = 0;
    this.newest = undefined;
  }

  #decode(bytes: Bytes): Run<Value>[] {
    const [reader, codec] = [new Reader(), this.#newCodec()];
    const runs: Run<Value>[] = [];
    reader.open(bytes, 0, bytes.length);
    for (let last = 0; reader.at < reader.end;) {
      const first = last + 1 + reader.uint64();
      last = first + reader.uint64() - 1;
      runs.push({ first, last, value: codec.read(reader) });
    }
    return runs;
  }

  #keyOf(revision: number): Bytes {
    return concatBytes([this.#prefix, uint64Bytes(revision)]);
  }
}

const valueIn = <Value>(runs: readonly Run<Value>[], revision: number): Value | undefined =>
  runs.find(({ first, last }) => first <= revision && revision <= last)?.value;

export const hasPrefix = (key: Bytes, prefix: Bytes): boolean => prefix.every((byte, at) => key[at] === byte);
