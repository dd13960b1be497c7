/**
 * Builds indexes for existing records, while others write them.
 *
 * A record's entries are put only if the record is unchanged. If it has changed, its writer has put them. Every step
 * can be repeated, so several processes can build at once, and a build that fails can start over.
 */
import { type Bytes, concatBytes } from '../../base/bytes.js';
import { errorText } from '../../base/error-text.js';
import { visibleText } from '../../base/text/visible-text.js';
import type { Caller } from '../caller.js';
import { EtcdError, isTooLarge } from '../errors.js';
import { KeyRef, type Operation } from '../kv/operation.js';
import { pagesOf } from '../kv/pages.js';
import type { Pair } from '../kv/pair.js';
import type { Remaining } from '../kv/rewrite.js';
import type { Space } from '../kv/space.js';
import { type Entries, withDeadline } from './entries.js';
import { type Term, termsMax } from './layout.js';
import { UniqueIndexError } from './unique-index-error.js';

/** etcd counts the operations of a nested transaction together with those of its parent. */
const nestedMax = termsMax;

/** Yields the keys under a prefix in groups. After a compaction, it continues at the latest revision. */
async function* groupsOf<Value>(caller: Caller, space: Space<never, Value>, prefix: string, remaining: Remaining) {
  let span = space.span({ prefix });
  for (;;) {
    try {
      for await (const { kvs } of pagesOf(withDeadline(caller, remaining), span, remaining()))
        for (let at = 0; at < kvs.length; at += nestedMax) {
          const group = kvs.slice(at, at + nestedMax);
          yield group.map((stored) => space.pair(stored));
          span = { ...span, key: concatBytes([group.at(-1)?.key as Bytes, new Uint8Array(1)]) };
        }
      return;
    } catch (cause) {
      if (!(cause instanceof EtcdError && cause.is('compacted'))) throw cause;
    }
  }
}

/** Commits independent operations, in as many transactions as the limit on the size of a request needs. */
async function commitAll<Read>(entries: Entries<Read>, operations: Operation<unknown>[], remaining: Remaining) {
  if (operations.length === 0) return;
  try {
    await entries
      .txn()
      .then(...operations)
      .commit(remaining());
  } catch (cause) {
    if (operations.length === 1 || !isTooLarge(cause)) throw cause;
    await commitAll(entries, operations.slice(0, operations.length >> 1), remaining);
    await commitAll(entries, operations.slice(operations.length >> 1), remaining);
  }
}

/**
 * Puts the entries of all records, and then marks the indexes as built. Returns an error for the first record that
 * cannot be indexed.
 */
export async function addEntries<Read>(entries: Entries<Read>, remaining: Remaining): Promise<Error | undefined> {
  const { layout } = entries;
  let invalid: Error | undefined;
  const termsOf = (record: Pair<Read>) => {
    try {
      return layout.termsOf(record.value);
    } catch (cause) {
      invalid ??= new Error(`the record '${visibleText(record.key)}' cannot be indexed: ${errorText(cause)}`, {
        cause,
      });
      return [];
    }
  };
  const ifUnchanged = (record: Pair<Read>) => {
    const puts = entries.puts(termsOf(record), record.keyBytes, { lease: record.lease });
    const unchanged = new KeyRef(layout.records, record.keyBytes).modRevision.equals(record.modRevision);
    return puts.length === 0 ? [] : [entries.txn([unchanged]).then(...puts)];
  };
  for await (const records of groupsOf(entries.caller, layout.records, '', remaining))
    await commitAll(entries, records.flatMap(ifUnchanged), remaining);
  await commitAll(
    entries,
    [...layout.indexes.keys()].map((name) => entries.at(name).put('')),
    remaining,
  );
  return invalid;
}

/**
 * Deletes the entries that their records do not confirm. An entry that is put meanwhile stays. Returns an error for the
 * first value that two records share in a unique index.
 */
export async function checkEntries<Read>(entries: Entries<Read>, remaining: Remaining): Promise<Error | undefined> {
  const { layout } = entries;
  const ifUnchanged = ({ keyBytes, modRevision }: Pair) =>
    entries.txn([entries.at(keyBytes).modRevision.equals(modRevision)]).then(entries.at(keyBytes).delete());
  let duplicate: Error | undefined;
  for (const [name, { unique }] of layout.indexes) {
    let before: Term | undefined;
    for await (const group of groupsOf(entries.caller, layout.space, `${name}/`, remaining)) {
      const records = await entries.recordsOf(group, {}, remaining);
      await commitAll(entries, group.filter((_, at) => records[at] === undefined).map(ifUnchanged), remaining);
      for (const [at, entry] of unique ? group.entries() : []) {
        const term = layout.termOfEntry(entry, records[at]);
        if (term === undefined) continue;
        // The entries of one value are adjacent.
        if (term.prefix === before?.prefix) duplicate ??= await duplicateOf(entries, term, remaining);
        before = term;
      }
    }
  }
  return duplicate;
}

/** Looks again at one revision, because the value may only have passed from one record to the next. */
async function duplicateOf<Read>(entries: Entries<Read>, term: Term, remaining: Remaining) {
  const [first, second] = await entries.find(term, { limit: 2 }, remaining);
  return first && second && new UniqueIndexError(term.index, term.value, first.key);
}
