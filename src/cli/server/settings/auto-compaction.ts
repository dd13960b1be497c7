/** Reads `--auto-compaction-mode` and `--auto-compaction-retention`. */
import { type Parsed, parseDurationMs } from '../../../base/text/go-text.js';
import type { AutoCompaction } from '../../../mvcc/auto-compaction.js';
import { parseRetention } from '../../../mvcc/retention.js';
import type { Config } from '../options.js';

type Flags = Pick<Config, 'autoCompactionMode' | 'autoCompactionRetention'>;

/** Whether a retention such as `5m` is given in revision mode, where it means 300 billion revisions. */
export const isDurationAsRevisions = ({ autoCompactionMode, autoCompactionRetention }: Flags): boolean =>
  autoCompactionMode === 'revision' && (parseDurationMs(autoCompactionRetention) ?? 0) > 0;

/** Returns the auto-compaction settings, or undefined if it is off. */
export const autoCompactionOf = (config: Flags): Parsed<AutoCompaction | undefined> =>
  parseRetention(config.autoCompactionMode, config.autoCompactionRetention || '0');
