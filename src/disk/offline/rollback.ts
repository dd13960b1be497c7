/**
 * Lowers the data format of a stopped member, so that an older release starts on it. It decompresses the value files
 * one by one, and then writes the catalog with LMDB.
 *
 * Rule: the data changes first and the format markers last, so the older release sees only a finished directory. After
 * a kill at any step, this release still starts on it, and the rollback can be repeated.
 */

import { existsSync, readdirSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { printBytes } from '../../base/text/go-text.js';
import { buckets, savedIndexKey } from '../../mvcc/buckets.js';
import { checkFormat, formatFileOf, oldLockOf, writeFormat } from '../data-dir/data-format.js';
import { hasGoDatabase, requireEmptyPlaceholder, restoreOldPlaceholder } from '../data-dir/go-data-dir.js';
import { beforeRestoreName, snapFolderOf, valuesFolderOf } from '../data-dir/layout.js';
import { nodeIo } from '../node-io.js';
import { checkNativePackage } from '../os/native-packages.js';
import { syncFolderNow } from '../platform.js';
import { incomingFolderIn } from '../snapshot/incoming-files.js';
import { isReceivedFolder } from '../snapshot/received-folder.js';
import { catalogIn, lmdbCatalogIn, manifestIn } from '../values/catalog-entries.js';
import { freeBytesOf } from '../values/held-files.js';
import { writeLmdbCatalog } from '../values/lmdb-catalog.js';
import { folderInUse } from '../values/replacement.js';
import { savedIndexPath } from '../values/saved-index.js';
import { readCatalog, StoppedCatalog } from '../values/stopped-catalog.js';
import { openStoppedValues } from './scratch-values.js';
import { type VerifyOptions, verify } from './verify/verify.js';

export type OlderFormat = 2 | 3;

/**
 * The entries of `member/` that the older release uses or can safely ignore. Any other entry blocks the rollback,
 * because it could matter, like the repair marker that keeps a member from voting.
 */
const harmlessNames = [
  'backup-verify',
  beforeRestoreName,
  'damaged',
  'etcd-original',
  'format',
  'lock',
  'no-quota',
  'pid',
  'replaced',
  'restored',
  'snap',
  'wal',
];
/**
 * Files to remove for format 2. Older releases would not update the term and vote in `identity`, and cannot use the
 * disk reserve.
 */
const namesToRemove = ['format.tmp', 'identity', 'identity.tmp', 'repair.tmp', 'reserve'];

/**
 * Rolls back a locked directory. Returns the size of the database, or undefined if the format is low enough already.
 * Predictable errors are thrown before the first change.
 */
export async function rollBack(options: VerifyOptions, format: OlderFormat): Promise<number | undefined> {
  const { dataDir } = options;
  const [member, folder, oldLock] = [join(dataDir, 'member'), valuesFolderOf(dataDir), oldLockOf(dataDir)];
  const hasLockFolder = statSync(oldLock, { throwIfNoEntry: false })?.isDirectory() === true;
  const isOlder = (checkFormat(dataDir) ?? (hasLockFolder ? 3 : 2)) <= format && !existsSync(manifestIn(folder));
  if (isOlder && !hasGoDatabase(dataDir)) return void rollBackPlaceholder(dataDir);
  requireEmptyPlaceholder(dataDir);
  const problem = checkNativePackage('lmdb') ?? checkRollback(options) ?? checkSpace(folderInUse(folder));
  if (problem !== undefined) throw new Error(`${problem}; nothing was changed`);
  const sizeBytes = await decompress(dataDir);
  await writeOldCatalog(folder, format);
  for (const path of [savedIndexPath(folder), `${savedIndexPath(folder)}.tmp`, manifestIn(folder)])
    rmSync(path, { force: true });
  syncFolderNow(folder);
  rmSync(incomingFolderIn(snapFolderOf(dataDir)), { recursive: true, force: true });
  restoreOldPlaceholder(dataDir);
  if (format === 3) writeFormat(dataDir, format);
  else {
    for (const name of namesToRemove) rmSync(join(member, name), { recursive: true, force: true });
    syncFolderNow(member);
    for (const path of [oldLock, formatFileOf(dataDir)]) rmSync(path, { recursive: true, force: true });
    syncFolderNow(member);
  }
  return sizeBytes;
}

/** Prepares a locked directory for 0.3.0 and 0.4.0, which use this format but a different `snap/db` placeholder. */
export function rollBackPlaceholder(dataDir: string): void {
  if (hasGoDatabase(dataDir)) throw new Error(`${noRollbackText(dataDir)}; nothing was changed`);
  requireEmptyPlaceholder(dataDir);
  restoreOldPlaceholder(dataDir);
}

const noRollbackText = (dataDir: string) => `${dataDir} contains a Go etcd database, which needs no rollback`;

async function decompress(dataDir: string): Promise<number> {
  const values = openStoppedValues(dataDir, 'undo');
  try {
    values.deleteRecord(buckets.local, savedIndexKey);
    const failure = await new Promise<string | undefined>((resolve) => values.defragment(resolve));
    if (failure !== undefined) throw new Error(`${failure}; this version can still use the directory`);
    return values.sizeBytes();
  } finally {
    await values.close();
  }
}

/** Writes the LMDB catalog, which is ignored as long as the manifest exists. */
export async function writeOldCatalog(folder: string, format: OlderFormat): Promise<void> {
  const { open }: typeof import('lmdb') = createRequire(import.meta.url)('lmdb');
  const encoding = { keyEncoding: 'binary', encoding: 'binary' } as const;
  const path = lmdbCatalogIn(folder);
  // The records include password hashes. Windows refuses to change the mode once LMDB has the file open.
  writeFileSync(path, '', { mode: 0o600 });
  const root = open({ path, noSubdir: true, maxDbs: 2, overlappingSync: false, ...encoding });
  const catalog = new StoppedCatalog(manifestIn(folder));
  try {
    const trees = { records: root.openDB('records', encoding), segments: root.openDB('segments', encoding) };
    root.transactionSync(() =>
      writeLmdbCatalog(catalog, format, (tree, name, value) => trees[tree].putSync(name, value)),
    );
  } finally {
    catalog.close();
    await root.close();
  }
  syncFolderNow(folder);
  const [written, original] = [path, manifestIn(folder)].map(countEntries);
  if (written !== original) throw new Error(`${path} has ${written} of ${original} entries`);
}

function countEntries(path: string): number {
  const catalog = new StoppedCatalog(path);
  let count = 0;
  try {
    catalog.eachEntry(() => count++);
    return count;
  } finally {
    catalog.close();
  }
}

/**
 * Checks for free space first, because LMDB crashes on a full disk. The estimate allows for mostly empty pages, and for
 * the extra blocks of uncompressed files.
 */
function checkSpace(folder: string): string | undefined {
  const files = readCatalog(folder).filter(({ index }) => index.dictionaryBytes > 0);
  const growth = files.reduce(
    (sum, { plainBytes, droppedBytes, length }) => sum + Math.max(0, 1.03 * (plainBytes - droppedBytes) - length),
    0,
  );
  const needed = Math.ceil(
    growth +
      Math.max(0, ...files.map(({ length }) => length + (16 << 20))) +
      4 * statSync(catalogIn(folder)).size +
      (1 << 20),
  );
  const free = freeBytesOf(folder);
  return free < needed
    ? `the older format needs ${printBytes(needed)} more in ${folder}, but ${printBytes(free)} is free`
    : undefined;
}

function checkRollback(options: VerifyOptions): string | undefined {
  const { dataDir } = options;
  if (hasGoDatabase(dataDir)) return noRollbackText(dataDir);
  const member = join(dataDir, 'member');
  const names = readdirSync(member).filter((name) => !name.startsWith('.'));
  if (names.includes('repair') || names.includes('replacing'))
    return `${dataDir} is being repaired: start the member, and let it finish first`;
  const snap = snapFolderOf(dataDir);
  if (readdirSync(snap).some((name) => name.endsWith('.snap.db') && isReceivedFolder(nodeIo, join(snap, name))))
    return `${dataDir} has a received snapshot that is not installed yet: start the member, and stop it again`;
  const unknown = names.find((name) => !harmlessNames.includes(name) && !namesToRemove.includes(name));
  if (unknown !== undefined)
    return `the older version would ignore ${join(member, unknown)}: if the file is yours, move it away`;
  // Verify first, because the older release detects less damage and would serve incomplete data.
  const damage = verify(options).findings.find(({ severity }) => severity === 'damage');
  if (damage === undefined) return undefined;
  const advice =
    damage.part === 'log' && options.walDir === '' ? 'pass --wal-dir if the member has one, or run' : 'run';
  return `${damage.path}: ${damage.what}; ${advice} "quorateutl verify" to see what to do`;
}
