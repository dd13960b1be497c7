/**
 * Committed requests that are skipped because `--skip-entries` lists them. Each of them crashed every member that tried
 * to apply it.
 *
 * All members must skip the same requests, otherwise their data differ. Each skip is recorded in the value store, so
 * that a restart can detect a listed request that was applied instead.
 */
import { text, utf8 } from '../../base/bytes.js';
import type { Logger } from '../../base/logger.js';
import { buckets, skippedEntriesKey } from '../../mvcc/buckets.js';
import type { ValueStore } from '../../mvcc/value-store.js';
import type { Entry } from '../../wire/raftpb/types.js';
import { entryRef } from './entry-ref.js';

export class SkippedEntries {
  readonly #refs: readonly string[];
  readonly #indexes: ReadonlySet<number>;
  readonly #values: ValueStore;
  readonly #log: Logger;

  constructor(refs: readonly string[], deps: { readonly values: ValueStore; readonly log: Logger }) {
    this.#refs = refs;
    this.#indexes = new Set(refs.map(indexOf));
    this.#values = deps.values;
    this.#log = deps.log;
  }

  /** Warns about listed requests that are already part of the state, because it is too late to skip them. */
  warnIfApplied(applied: number): void {
    const skipped = this.#recorded();
    for (const entry of this.#refs) {
      if (indexOf(entry) > applied || skipped.includes(entry)) continue;
      this.#log.warn('--skip-entries names a request that is part of the data already', {
        entry,
        'what-to-do': hashKvAdvice,
      });
    }
  }

  shouldSkip(entry: Entry): boolean {
    if (!this.#indexes.has(entry.index)) return false;
    const ref = entryRef(entry);
    if (this.#refs.includes(ref)) return true;
    this.#log.warn('--skip-entries names another request at this place, so this one is applied', { entry: ref });
    return false;
  }

  /** Records that `entry` is skipped. */
  record(entry: Entry): void {
    const ref = entryRef(entry);
    this.#values.setRecord(buckets.local, skippedEntriesKey, utf8([...this.#recorded(), ref].join()));
    this.#log.warn('left out a committed request, as --skip-entries says', { entry: ref });
  }

  /** Returns the `--skip-entries` flag with `entry` added. */
  flagWith(entry: Entry): string {
    return `--skip-entries=${[...this.#refs, entryRef(entry)].join()}`;
  }

  #recorded(): readonly string[] {
    const record = this.#values.getRecord(buckets.local, skippedEntriesKey);
    return record === undefined ? [] : text(record).split(',');
  }
}

const hashKvAdvice =
  'compare "etcdctl endpoint hashkv" of all members: where one has applied the request, none may leave it out; see docs/how-to/recovery.md';

const indexOf = (ref: string): number => Number(ref.slice(0, ref.indexOf(':')));
