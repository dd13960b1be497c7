/**
 * A working copy of a stopped member's values, to which a tool can apply the rest of the log. The member's own files are
 * not changed.
 *
 * Value files that are full are only read, so the copy links to them. The catalog and the file that grows are copied.
 */
import { copyFileSync, existsSync, mkdirSync, readdirSync, statSync, symlinkSync } from 'node:fs';
import { join, resolve } from 'node:path';
import type { RecoveredLog } from '../../member/recovered-log.js';
import { appliedKey, readRecordedNumber } from '../../mvcc/buckets.js';
import { snapDbName } from '../../wire/wal/snap-file.js';
import { recordFormat } from '../data-format.js';
import { isGoDataDir } from '../go-data-dir.js';
import { snapFolderOf, valuesFolderOf } from '../member-folders.js';
import { restoreValues } from '../restore-values.js';
import { catalogIn } from '../values/catalog.js';
import { listedBlocks } from '../values/listed-blocks.js';
import { folderInUse, settleReplacement } from '../values/replacement.js';
import { checkCatalog, StoppedCatalog } from '../values/stopped-catalog.js';
import { committed, openStoredValues, type StoredValues } from '../values/stored-values.js';
import { valueFileName } from '../values/value-file.js';
import { importGoState } from './go-state.js';
import { onFatal } from './tool-failure.js';
import type { Progress } from './verify/findings.js';

export interface ValuesPlace {
  readonly dataDir: string;
  /** The folder to create for the copy. */
  readonly scratch: string;
}

/**
 * Rejects if the catalog or the database is damaged. Damaged values are found when they are read.
 *
 * If the member stopped before it had taken in the snapshot with which its log begins, the copy has done so.
 */
export async function copyValues(place: ValuesPlace, log: RecoveredLog, progress?: Progress): Promise<StoredValues> {
  const values = await copyAsTheyAre(place, log, progress);
  const { index } = log.snapshot;
  if (readRecordedNumber(values, appliedKey) >= index) return values;
  const path = join(snapFolderOf(place.dataDir), snapDbName(index));
  if (existsSync(path)) await restoreValues({ values, folder: place.scratch, options: { onFatal }, path, index });
  else {
    await values.close();
    throw new Error(`the values end before entry ${index}, with which the log begins`);
  }
  return values;
}

async function copyAsTheyAre(
  { dataDir, scratch }: ValuesPlace,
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
  const names = readdirSync(folder).filter((name) => name.endsWith('.values'));
  const growing = names.sort().at(-1);
  for (const name of names) {
    if (name === growing) copyFileSync(join(folder, name), join(scratch, name));
    else link(join(folder, name), join(scratch, name));
  }
  copyFileSync(catalogIn(folder), catalogIn(scratch));
  return openStoredValues(scratch, { onFatal });
}

/** Opens the values of a stopped member themselves, to change them. The directory must be locked. */
export function openStopped(dataDir: string): StoredValues {
  const folder = valuesFolderOf(dataDir);
  // A tool must not create a catalog where it is lost.
  statSync(catalogIn(folderInUse(folder)));
  checkCatalog(folderInUse(folder));
  recordFormat(dataDir);
  settleReplacement(folder);
  return openStoredValues(folder, { onFatal });
}

function link(from: string, to: string): void {
  try {
    symlinkSync(resolve(from), to);
  } catch {
    // Windows allows links only to some users.
    copyFileSync(from, to);
  }
}

/** Called for each part of a value file that cannot be read. */
export type LossVisitor = (path: string, from: number, to: number) => void;

/** Copies every value that can still be read into a store of its own. Rejects if an entry of the catalog is damaged. */
export async function copyReadableValues({ dataDir, scratch }: ValuesPlace, lost: LossVisitor): Promise<StoredValues> {
  const folder = folderInUse(valuesFolderOf(dataDir));
  const catalog = new StoppedCatalog(catalogIn(folder));
  const values = openStoredValues(scratch, { onFatal });
  try {
    catalog.eachRecord((bucket, key, value) => values.setRecord(bucket, key, value));
    const files = catalog
      .valueFiles()
      .sort((a, b) => a.index.mainOf(0) - b.index.mainOf(0) || a.index.subOf(0) - b.index.subOf(0));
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
  } finally {
    catalog.close();
  }
}
