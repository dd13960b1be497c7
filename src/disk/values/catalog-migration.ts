/**
 * Gives a catalog of format 1 or 2, or a new one, its checksums and its summary, and takes the summary away for a rollback. See
 * `catalog-sums.ts`.
 */
import { type Database, open } from 'lmdb';
import { addSum, CatalogSummary, storedSumOf, summaryKey, summedKey, withRoom } from './catalog-sums.js';

type Tree = Database<Buffer, Buffer>;

/** Entries that are read before they are written again. */
const batchEntries = 10_000;

/** Returns the summary. A migration is one transaction, so a crash leaves the old catalog or the new one. */
export function ensureSummary(path: string, records: Tree, valueFiles: Tree): CatalogSummary {
  const stored = valueFiles.getBinary(summaryKey);
  if (stored !== undefined && stored.length > 0) return CatalogSummary.decode(path, stored);
  const hasSums = valueFiles.doesExist(summedKey);
  const summary = new CatalogSummary();
  valueFiles.transactionSync(() => {
    for (const tree of [records, valueFiles]) {
      for (const { key, value } of entriesOf(tree)) {
        if (tree === valueFiles && (key.equals(summaryKey) || key.equals(summedKey))) continue;
        summary.add(hasSums ? storedSumOf(value) : rewrite(tree, key, value));
      }
    }
    valueFiles.putSync(summedKey, Buffer.alloc(0));
    valueFiles.putSync(summaryKey, summary.encode());
  });
  return summary;
}

/** Leaves a catalog of format 2, whose releases would not keep a summary current. It must have passed `checkCatalog`. */
export async function removeSummary(path: string): Promise<void> {
  const encoding = { keyEncoding: 'binary', encoding: 'binary' } as const;
  const root = open<Buffer, Buffer>({ path, noSubdir: true, maxDbs: 2, ...encoding });
  try {
    const valueFiles = root.openDB<Buffer, Buffer>('segments', encoding);
    if (valueFiles.doesExist(summaryKey)) await valueFiles.put(summaryKey, Buffer.alloc(0));
    await root.flushed;
  } finally {
    await root.close();
  }
}

function rewrite(tree: Tree, name: Buffer, value: Buffer): number {
  const summed = withRoom(value);
  const sum = addSum(name, summed);
  tree.putSync(name, summed);
  return sum;
}

/** No cursor is open while the caller writes. */
function* entriesOf(tree: Tree): Iterable<{ readonly key: Buffer; readonly value: Buffer }> {
  let after: { readonly start: Buffer; readonly exclusiveStart: true } | undefined;
  for (;;) {
    const batch = [...tree.getRange({ ...after, limit: batchEntries })];
    yield* batch;
    const last = batch.at(-1);
    if (last === undefined || batch.length < batchEntries) return;
    after = { start: last.key, exclusiveStart: true };
  }
}
