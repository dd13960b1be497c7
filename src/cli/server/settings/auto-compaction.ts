/**
 * Parses `--auto-compaction-mode` and `--auto-compaction-retention` together, because the mode decides whether an
 * integer means hours or revisions.
 */
import { durationErrorText, type Parsed, parseDurationMs, parsed, parseFailure } from '../../../base/text/go-text.js';
import type { AutoCompaction } from '../../../mvcc/auto-compaction.js';
import type { Config } from '../options.js';

const hourMs = 3_600_000;
const nanosecondsPerMs = 1e6;

type Flags = Pick<Config, 'autoCompactionMode' | 'autoCompactionRetention'>;

/** Whether a retention such as `5m` is given in revision mode, where it means 300 billion revisions. */
export const isDurationAsRevisions = ({ autoCompactionMode, autoCompactionRetention }: Flags): boolean =>
  autoCompactionMode === 'revision' && (parseDurationMs(autoCompactionRetention) ?? 0) > 0;

/** Returns the auto-compaction settings, or undefined if it is off. */
export function autoCompactionOf(config: Flags): Parsed<AutoCompaction | undefined> {
  const { autoCompactionMode: mode } = config;
  const text = config.autoCompactionRetention || '0';
  const isCount = /^\+?\d+$/.test(text);
  const durationMs = isCount ? 0 : parseDurationMs(text);
  if (durationMs === undefined) return parseFailure(`error parsing CompactionRetention: ${durationErrorText(text)}`);
  if (mode === 'revision') {
    // etcd reads a duration in this mode as its number of nanoseconds.
    const retention = isCount ? Number(text) : durationMs * nanosecondsPerMs;
    return parsed(retention > 0 ? { mode, retention } : undefined);
  }
  const retentionMs = isCount ? Number(text) * hourMs : durationMs;
  return parsed(retentionMs > 0 ? { mode: 'periodic', retentionMs } : undefined);
}
