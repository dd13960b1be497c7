/**
 * A working copy of a stopped member's values, to which a tool can apply the rest of the log. The member's own files
 * are not changed.
 *
 * Full value files are immutable, so the copy links to them. The catalog and the active file are copied.
 */

import { copyFileSync, existsSync, mkdirSync, readdirSync, statSync, symlinkSync } from 'node:fs';
import { basename, join, resolve } from 'node:path';
import type { RecoveredLog } from '../../member/log/recovered-log.js';
import { appliedKey, readRecordedNumber } from '../../mvcc/buckets.js';
import { snapDbName } from '../../wire/wal/snap-file.js';
import { recordFormat } from '../data-format.js';
import { isGoDataDir } from '../go-data-dir.js';
import { snapFolderOf, valuesFolderOf } from '../member-folders.js';
import { restoreValues } from '../restore-values.js';
import { catalogIn } from '../values/catalog-entries.js';
import type { Compression } from '../values/collector.js';
import { listedBlocks } from '../values/listed-blocks.js';
import { folderInUse, settleReplacement } from '../values/replacement.js';
import { checkCatalog, type ListedFile, readCatalog } from '../values/stopped-catalog.js';
import { committed, openStoredValues, type StoredValues } from '../values/stored-values.js';
import { valueFileName } from '../values/value-file.js';
import { importGoState } from './go-state.js';
import { onFatal } from './tool-failure.js';
import type { Progress } from './verify/findings.js';

export interface ValuesPaths {
  readonly dataDir: string;
  /** The folder to create for the copy. */
  readonly scratch: string;
}

/**
 * Creates the working copy. Rejects if the catalog or the database is damaged. Damaged values are found only when they
 * are read.
 *
 * If the member stopped before installing a received snapshot, the snapshot is installed in the copy.
 */
export async function copyValues(place: ValuesPaths, log: RecoveredLog, progress?: Progress): Promise<StoredValues> {
  const values = await copyAsTheyAre(place, log, progress);
  const { index } = log.snapshot;
  if (readRecordedNumber(values, appliedKey) >= index) return values;
  const path = join(snapFolderOf(place.dataDir), snapDbName(index));
  if (existsSync(path)) await restoreValues({ values, folder: place.scratch, options: { onFatal }, path, index });
  else {
    await values.close();
    throw new Error(`the values end before entry ${index}, where the log begins`);
  }
  return values;
}

async function copyAsTheyAre(
  { dataDir, scratch }: ValuesPaths,
  log: RecoveredLog,
  progress?: Progress,
): Promise<StoredValues> {
  mkdirSync(scratch, { recursive: true, mode: 0o700 });
  if (isGoDataDir(dataDir)) {
    const values = openStoredValues(scratch, { onFatal });
    await importGoState({ dataDir, log }, values, progress);
    return values;
  }
  const folder = folderInUse(valuesFolderOf(dataDir));
  checkCatalog(folder);
  const names = readCatalog(folder).map(({ number }) => valueFileName(number));
  const growing = names.at(-1);
  for (const name of names) {
    if (name === growing) copyFileSync(join(folder, name), join(scratch, name));
    else link(join(folder, name), join(scratch, name));
  }
  copyFileSync(catalogIn(folder), join(scratch, basename(catalogIn(folder))));
  return openStoredValues(scratch, { onFatal });
}

/** Opens a stopped member's own values for writing. The directory must be locked. */
export function openStoppedValues(dataDir: string, compression: Compression = 'copies'): StoredValues {
  const folder = valuesFolderOf(dataDir);
  // Fail if the catalog is missing, because opening the store would create an empty one.
  statSync(catalogIn(folderInUse(folder)));
  checkCatalog(folderInUse(folder));
  recordFormat(dataDir);
  settleReplacement(folder);
  return openStoredValues(folder, { onFatal, compression });
}

function link(from: string, to: string): void {
  try {
    symlinkSync(resolve(from), to);
  } catch {
    // On Windows, creating links requires a privilege.
    copyFileSync(from, to);
  }
}

/** Called for each part of a value file that cannot be read. */
export type LossVisitor = (path: string, from: number, to: number) => void;

/** Copies every value that can still be read into a store of its own. Rejects if the catalog cannot be read at all. */
export async function copyReadableValues({ dataDir, scratch }: ValuesPaths, lost: LossVisitor): Promise<StoredValues> {
  const folder = folderInUse(valuesFolderOf(dataDir));
  const values = openStoredValues(scratch, { onFatal });
  try {
    let hasSkipped = false;
    const skipped = (from: number, to: number) => {
      hasSkipped = true;
      lost(catalogIn(folder), from, to);
    };
    const files = readCatalog(folder, (bucket, key, value) => values.setRecord(bucket, key, value), skipped);
    if (hasSkipped) reportUnlisted(folder, files, lost);
    for (const file of files) {
      const path = join(folder, valueFileName(file.number));
      if (!existsSync(path)) {
        lost(path, 0, file.length);
        continue;
      }
      const dropped = new Set(file.dropped);
      for (const { offset, end, rowsBefore, block } of listedBlocks(path, file)) {
        if (block === undefined) lost(path, offset, end);
        for (; block?.hasRow; block.next()) {
          if (dropped.has(rowsBefore + block.position)) continue;
          values.append(block.main, block.sub, block.isTombstone, block.value().slice());
        }
      }
      await committed(values);
    }
    await committed(values);
    return values;
  } catch (cause) {
    await values.close();
    throw cause;
  }
}

/** Reports the files, or leading parts of files, that were listed only in unreadable parts of the catalog. */
function reportUnlisted(folder: string, files: readonly ListedFile[], lost: LossVisitor): void {
  for (const name of readdirSync(folder).filter((each) => each.endsWith('.values'))) {
    const index = files.find(({ number }) => valueFileName(number) === name)?.index;
    const end = index?.count ? index.offsetOf(0) - index.dictionaryBytes : statSync(join(folder, name)).size;
    if (end > 0) lost(join(folder, name), 0, end);
  }
}
