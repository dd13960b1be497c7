/** The scrub of a member's data directory: which files it reads, and what it can repair without other members. */
import type { DiskCounters } from '../../base/counters.js';
import type { Logger } from '../../base/logger.js';
import { renameNow } from '../platform.js';
import type { LogShedding } from '../space/log-shedding.js';
import type { StoredValues } from '../values/stored-values.js';
import { catalogCheck } from './catalog-check.js';
import type { FileCheck } from './file-check.js';
import { segmentChecks, snapChecks, type WrittenLog } from './log-checks.js';
import { Scrub, type ScrubFinding, type ScrubOptions } from './scrub.js';
import { valueChecks } from './value-checks.js';

export interface ScrubSettings extends Pick<ScrubOptions, 'intervalMs' | 'repair' | 'pace'> {
  /** `--auto-repair`. */
  readonly autoRepair: boolean;
}

export interface ScrubbedFiles {
  readonly values: StoredValues;
  readonly valuesFolder: string;
  readonly snapFolder: string;
  readonly logFolder: string;
  readonly writer: WrittenLog;
  readonly shedding: Pick<LogShedding, 'begin'>;
  readonly log: Logger;
  readonly counters: DiskCounters;
}

export function memberScrub(files: ScrubbedFiles, settings: ScrubSettings): Scrub {
  const { log, counters } = files;
  const repair = (finding: ScrubFinding) =>
    settings.repair(finding) || (settings.autoRepair && finding.cause === 'log' && dropFromLog(files, finding.path));
  return new Scrub({ ...settings, log, counters, repair, checks: (signal) => checksOf(files, signal) });
}

function* checksOf(files: ScrubbedFiles, signal: AbortSignal): Generator<FileCheck> {
  const { values, counters } = files;
  const counted = (bytes: number) => {
    counters.scrubbedBytes += bytes;
  };
  // Its view would keep the catalog from reusing its pages.
  if (values.space?.shortage === undefined) yield catalogCheck({ values, folder: files.valuesFolder, signal, counted });
  yield* snapChecks(files.snapFolder);
  yield* valueChecks(values);
  yield* segmentChecks(files.logFolder, files.writer);
}

/** A running member has in memory whatever its values lack, so it can do without its old log, even if it is alone. */
function dropFromLog({ shedding, log }: ScrubbedFiles, path: string): true {
  log.warn('replacing the damaged log by a snapshot', { path });
  if (path.endsWith('.snap')) renameNow(path, `${path}.broken`);
  shedding.begin();
  return true;
}
