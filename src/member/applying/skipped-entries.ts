/**
 * Committed requests that are skipped because an operator has named them. Each of them crashed every member that tried
 * to apply it.
 *
 * All members must skip the same requests, otherwise their data differ. Skipped requests are recorded with the values.
 * A later start can then tell them from requests that were applied before they were named.
 */
import { text, utf8 } from '../../base/bytes.js';
import type { Logger } from '../../base/logger.js';
import { buckets, skippedEntriesKey } from '../../mvcc/buckets.js';
import type { ValueStore } from '../../mvcc/value-store.js';
import type { Entry } from '../../wire/raftpb/types.js';
import { entryMark } from './entry-mark.js';

export class SkippedEntries {
  readonly #marks: readonly string[];
  readonly #indexes: ReadonlySet<number>;
  readonly #values: ValueStore;
  readonly #log: Logger;

  constructor(marks: readonly string[], parts: { readonly values: ValueStore; readonly log: Logger }) {
    this.#marks = marks;
    this.#indexes = new Set(marks.map(indexOf));
    this.#values = parts.values;
    this.#log = parts.log;
  }

  /** Warns about named requests that are already part of the state, because it is too late to skip them. */
  begin(applied: number): void {
    const left = this.#recorded();
    for (const entry of this.#marks) {
      if (indexOf(entry) > applied || left.includes(entry)) continue;
      this.#log.warn('--skip-entries names a request that is part of the data already', {
        entry,
        'what-to-do': compare,
      });
    }
  }

  /** Whether `entry` must be skipped. */
  names(entry: Entry): boolean {
    if (!this.#indexes.has(entry.index)) return false;
    const mark = entryMark(entry);
    if (this.#marks.includes(mark)) return true;
    this.#log.warn('--skip-entries names another request at this place, so this one is applied', { entry: mark });
    return false;
  }

  /** Records that `entry` is skipped. */
  record(entry: Entry): void {
    const mark = entryMark(entry);
    this.#values.setRecord(buckets.local, skippedEntriesKey, utf8([...this.#recorded(), mark].join()));
    this.#log.warn('left out a committed request, as --skip-entries says', { entry: mark });
  }

  /** The flag that also skips `entry`. */
  flagWith(entry: Entry): string {
    return `--skip-entries=${[...this.#marks, entryMark(entry)].join()}`;
  }

  #recorded(): readonly string[] {
    const record = this.#values.getRecord(buckets.local, skippedEntriesKey);
    return record === undefined ? [] : text(record).split(',');
  }
}

const compare =
  'compare "etcdctl endpoint hashkv" of all members: where one has applied the request, none may leave it out; see docs/how-to/recovery.md';

const indexOf = (mark: string): number => Number(mark.slice(0, mark.indexOf(':')));
