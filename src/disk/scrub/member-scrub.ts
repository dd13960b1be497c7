/** The scrub of a member's data directory: which files it reads, and how each kind is repaired. */

import type { Logger } from '../../base/logger.js';
import type { DiskCounters } from '../../base/metrics/counters.js';
import { damageAdvice } from '../../formats/wal/open.js';
import type { LogTrimmer } from '../space/log-trimmer.js';
import type { StoredValues } from '../values/stored-values.js';
import { catalogChecks } from './catalog-check.js';
import type { FileCheck } from './file-check.js';
import { segmentChecks, snapChecks, type WrittenLog } from './log-checks.js';
import { Scrub, type ScrubOptions } from './scrub.js';
import { valueChecks } from './value-checks.js';

export interface ScrubSettings extends Pick<ScrubOptions, 'intervalMs' | 'autoRepair' | 'pace'> {
  /** Starts rebuilding the values from a peer. Returns false if that is not possible. */
  rebuild(path: string, error: string): boolean;
  /** Extra checks, of files that the storage does not manage. */
  readonly otherFiles: readonly FileCheck[];
}

export interface ScrubbedFiles {
  readonly values: StoredValues;
  readonly snapFolder: string;
  readonly logFolder: string;
  readonly writer: WrittenLog;
  readonly trimmer: Pick<LogTrimmer, 'trim'>;
  readonly log: Logger;
  readonly counters: DiskCounters;
}

export function memberScrub(files: ScrubbedFiles, settings: ScrubSettings): Scrub {
  const { log, counters } = files;
  return new Scrub({ ...settings, io: files.values.io, log, counters, checks: () => checksOf(files, settings) });
}

async function* checksOf(files: ScrubbedFiles, settings: ScrubSettings): AsyncGenerator<FileCheck> {
  const { values } = files;
  const withValuesRepair = (check: FileCheck): FileCheck => ({
    ...check,
    repair: (error) => settings.rebuild(check.path, error),
  });
  const withLogRepair = (check: FileCheck): FileCheck => ({ ...check, repair: () => repairLog(files, check.path) });
  for (const check of catalogChecks(values))
    yield { ...check, repair: (error) => rewriteCatalog(files, settings, check.path, error) };
  for (const check of valueChecks(values)) yield withValuesRepair(check);
  for await (const check of snapChecks(files.snapFolder, values.io)) yield withLogRepair(check);
  for (const check of segmentChecks(files.logFolder, files.writer, values.io)) yield withLogRepair(check);
  yield* settings.otherFiles;
}

function rewriteCatalog({ values, log }: ScrubbedFiles, settings: ScrubSettings, path: string, error: string): true {
  log.warn('replacing the damaged catalog with a checkpoint', { path });
  values.rewriteCatalog(() => {
    if (values.files !== undefined && !settings.rebuild(path, error))
      log.error('failed to replace the damaged catalog', { path, error, 'what-to-do': damageAdvice });
  });
  return true;
}

/**
 * Repairs the log by dropping its old segments. This works even without peers, because all data not yet in the value
 * files is in memory.
 */
function repairLog({ values, trimmer, log }: ScrubbedFiles, path: string): true {
  log.warn('replacing the damaged log with a snapshot', { path });
  if (path.endsWith('.snap')) values.io.renameNow(path, `${path}.broken`);
  trimmer.trim();
  return true;
}
