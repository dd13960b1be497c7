/**
 * A working copy of a stopped member's values, to which a tool can apply the rest of the log. The member's own files
 * are not changed.
 *
 * Full value files are immutable, so the copy links to them. The catalog and the active file are copied.
 */

import { copyFileSync, existsSync, mkdirSync, statSync } from 'node:fs';
import { basename, join, resolve } from 'node:path';
import { snapDbName } from '../../formats/wal/snap-file.js';
import type { RecoveredLog } from '../../member/log/recovered-log.js';
import { appliedKey, readRecordedNumber } from '../../mvcc/buckets.js';
import { recordFormat } from '../data-dir/data-format.js';
import { isGoDataDir } from '../data-dir/go-data-dir.js';
import { snapFolderOf, valuesFolderOf } from '../data-dir/layout.js';
import { trySymlink } from '../platform.js';
import { restoreValues } from '../snapshot/restore-values.js';
import { catalogIn } from '../values/catalog-entries.js';
import { folderInUse, recoverReplacement } from '../values/replace-values.js';
import { checkCatalog, readCatalog } from '../values/stopped-catalog.js';
import { openStoredValues, type StoredValues } from '../values/stored-values.js';
import { valueFileName } from '../values/value-file.js';
import { importGoState } from './go-state.js';
import { onFatal, requireSpace } from './tool-failure.js';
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
export async function copyValues(paths: ValuesPaths, log: RecoveredLog, progress?: Progress): Promise<StoredValues> {
  const values = await copyUnchanged(paths, log, progress);
  const { index } = log.snapshot;
  if (readRecordedNumber(values, appliedKey) >= index) return values;
  const path = join(snapFolderOf(paths.dataDir), snapDbName(index));
  if (existsSync(path)) await restoreValues({ values, folder: paths.scratch, options: { onFatal }, path, index });
  else {
    await values.close();
    throw new Error(`the value store ends before entry ${index}, where the log begins`);
  }
  return values;
}

async function copyUnchanged(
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
  const activeFile = names.at(-1);
  if (activeFile !== undefined) requireSpace(scratch, statSync(join(folder, activeFile)).size);
  for (const name of names) {
    if (name === activeFile) copyFileSync(join(folder, name), join(scratch, name));
    else symlinkOrCopy(join(folder, name), join(scratch, name));
  }
  copyFileSync(catalogIn(folder), join(scratch, basename(catalogIn(folder))));
  return openStoredValues(scratch, { onFatal });
}

/** Opens a stopped member's own values for writing. The directory must be locked. */
export function openStoppedValues(dataDir: string): StoredValues {
  const folder = valuesFolderOf(dataDir);
  // Fail if the catalog is missing, because opening the store would create an empty one.
  statSync(catalogIn(folderInUse(folder)));
  checkCatalog(folderInUse(folder));
  recordFormat(dataDir);
  recoverReplacement(folder);
  return openStoredValues(folder, { onFatal });
}

function symlinkOrCopy(from: string, to: string): void {
  if (!trySymlink(resolve(from), to)) copyFileSync(from, to);
}
