/**
 * Gives a catalog of format 1 or 2, or a new one, its checksums and its seal, and takes the seal away for a rollback. See
 * `catalog-sums.ts`.
 */
import { type Database, open } from 'lmdb';
import { addSum, Seal, sealKey, storedSumOf, summedKey, withRoom } from './catalog-sums.js';

type Tree = Database<Buffer, Buffer>;

/** Entries that are read before they are written again. */
const batchEntries = 10_000;

/** Returns the seal. A migration is one transaction, so a crash leaves the old catalog or the new one. */
export function sealCatalog(path: string, records: Tree, valueFiles: Tree): Seal {
  const stored = valueFiles.getBinary(sealKey);
  if (stored !== undefined && stored.length > 0) return Seal.decode(path, stored);
  const hasSums = valueFiles.doesExist(summedKey);
  const seal = new Seal();
  valueFiles.transactionSync(() => {
    for (const tree of [records, valueFiles]) {
      for (const { key, value } of entriesOf(tree)) {
        if (tree === valueFiles && (key.equals(sealKey) || key.equals(summedKey))) continue;
        seal.add(hasSums ? storedSumOf(value) : rewrite(tree, key, value));
      }
    }
    valueFiles.putSync(summedKey, Buffer.alloc(0));
    valueFiles.putSync(sealKey, seal.encode());
  });
  return seal;
}

/** Leaves a catalog of format 2, whose releases would not keep a seal current. It must have passed `checkCatalog`. */
export async function unsealCatalog(path: string): Promise<void> {
  const encoding = { keyEncoding: 'binary', encoding: 'binary' } as const;
  const root = open<Buffer, Buffer>({ path, noSubdir: true, maxDbs: 2, ...encoding });
  try {
    const valueFiles = root.openDB<Buffer, Buffer>('segments', encoding);
    if (valueFiles.doesExist(sealKey)) await valueFiles.put(sealKey, Buffer.alloc(0));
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
