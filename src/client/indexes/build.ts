/**
 * Builds indexes for existing records, while others write them.
 *
 * A record's entries are put only if the record is unchanged. If it has changed, its writer has put them. Every step
 * can be repeated, so several processes can build at once, and a build that fails can start over. Under a rate
 * limit, a build slows down, because starting over would never get further.
 *
 * A tool's writes put no entries, but delete the build token. The build then sets no mark, and the next call builds again.
 */
import { type Bytes, concatBytes } from '../../base/bytes.js';
import { tokenValue } from '../../base/keys/index-keys.js';
import type { Caller } from '../caller.js';
import type { Remaining } from '../deadline.js';
import { EtcdError, exceedsTxnLimits } from '../errors.js';
import { KeyRef, type Operation } from '../kv/operation.js';
import { pagesOf } from '../kv/pages.js';
import type { Pair } from '../kv/pair.js';
import type { Space } from '../kv/space.js';
import { type Entries, withDeadline } from './entries.js';
import { type Term, termsMax } from './layout.js';
import { type Obstacle, obstacleOf } from './obstacle.js';
import { UniqueIndexError } from './unique-index-error.js';

/** etcd counts the operations of a nested transaction together with those of its parent. */
const nestedMax = termsMax;

const chunksOf = <Item>(items: readonly Item[]): Item[][] =>
  Array.from({ length: Math.ceil(items.length / nestedMax) }, (_, at) =>
    items.slice(at * nestedMax, (at + 1) * nestedMax),
  );

/** Yields the keys under a prefix in groups. After a compaction, it continues at the latest revision. */
async function* groupsOf<Value>(caller: Caller, space: Space<never, Value>, prefix: string, remaining: Remaining) {
  let span = space.span({ prefix });
  for (;;) {
    try {
      for await (const { kvs } of pagesOf(withDeadline(caller, remaining), span, remaining()))
        for (const group of chunksOf(kvs)) {
          yield group.map((stored) => space.pair(stored));
          span = { ...span, key: concatBytes([group.at(-1)?.key as Bytes, new Uint8Array(1)]) };
        }
      return;
    } catch (cause) {
      if (!(cause instanceof EtcdError && cause.is('compacted'))) throw cause;
    }
  }
}

/** Commits independent operations, in as many transactions as the cluster's limits need. */
async function commitAll<Read>(entries: Entries<Read>, operations: Operation<unknown>[], remaining: Remaining) {
  if (operations.length === 0) return;
  try {
    await entries
      .txn()
      .then(...operations)
      .commit(remaining());
  } catch (cause) {
    if (operations.length === 1 || !exceedsTxnLimits(cause)) throw cause;
    await commitAll(entries, operations.slice(0, operations.length >> 1), remaining);
    await commitAll(entries, operations.slice(operations.length >> 1), remaining);
  }
}

/** With two obstacles, a write to one of them still knows of another. */
const obstaclesPerIndexMax = 2;

/** Puts the entries of all records, and marks the indexes that are complete. Returns the first obstacles of the others. */
export async function addEntries<Read>(unpaced: Entries<Read>, remaining: Remaining): Promise<Obstacle[]> {
  const entries = unpaced.paced();
  const { layout } = entries;
  const token = entries.at('');
  const begin = entries.txn([token.value.equals(tokenValue)]).else(token.put(tokenValue));
  // The revision is that of this put, or one at which the token existed.
  const { revision } = await begin.commit(remaining());
  const obstacles = new Map([...layout.indexes.keys()].map((index) => [index, [] as Obstacle[]]));
  const ifUnchanged = (record: Pair<Read>) => {
    const terms = [...obstacles].flatMap(([index, known]) => {
      const stored = layout.storedTermsOf(record, index);
      if (stored.terms === undefined && known.length < obstaclesPerIndexMax)
        known.push(obstacleOf(index, record, stored.cause));
      return stored.terms ?? [];
    });
    const unchanged = new KeyRef(layout.records, record.keyBytes).modRevision.equals(record.modRevision);
    const puts = entries.puts(terms, record.keyBytes, { lease: record.lease });
    return chunksOf(puts).map((chunk) => entries.txn([unchanged]).then(...chunk));
  };
  for await (const records of groupsOf(entries.parts.caller, layout.records, '', remaining))
    for (const chunk of chunksOf(records.flatMap(ifUnchanged))) await commitAll(entries, chunk, remaining);
  const markers = [...obstacles].flatMap(([index, known]) => (known.length === 0 ? [entries.at(index).put('')] : []));
  const hasSurvived = [token.version.greaterThan(0), token.createRevision.lessThan(revision + 1)];
  for (const marker of markers) await entries.txn(hasSurvived).then(marker, token.put(tokenValue)).commit(remaining());
  return [...obstacles.values()].flat();
}

/**
 * Deletes the entries that their records refute. An entry that is put meanwhile stays. Returns an error for the
 * first value that two records share in a unique index.
 */
export async function checkEntries<Read>(unpaced: Entries<Read>, remaining: Remaining): Promise<Error | undefined> {
  const entries = unpaced.paced();
  const { layout } = entries;
  const ifUnchanged = ({ keyBytes, modRevision }: Pair) =>
    entries.txn([entries.at(keyBytes).modRevision.equals(modRevision)]).then(entries.at(keyBytes).delete());
  let duplicate: Error | undefined;
  for (const [name, { unique }] of layout.indexes) {
    let before: Term | undefined;
    for await (const group of groupsOf(entries.parts.caller, layout.space, `${name}/`, remaining)) {
      const records = await entries.recordsOf(group, {}, remaining);
      await commitAll(entries, group.filter((_, at) => records[at] === undefined).map(ifUnchanged), remaining);
      for (const [at, entry] of unique ? group.entries() : []) {
        const record = records[at];
        const term = record && layout.termOfEntry(entry, record);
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
