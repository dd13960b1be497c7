/** Reads, prints and compares the retention of automatic compaction. Undefined means that it is off. */
import {
  durationErrorText,
  type Parsed,
  parseDurationMs,
  parsed,
  parseFailure,
  shortDuration,
} from '../base/text/go-text.js';
import type { AutoCompaction } from './auto-compaction.js';

type Retention = AutoCompaction | undefined;

const hourMs = 3_600_000;
const nanosecondsPerMs = 1e6;

/** Parses `--auto-compaction-retention`. The mode decides whether an integer means hours or revisions. */
export function parseRetention(mode: string, text: string): Parsed<Retention> {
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

/** The value of the flag, such as `1h`, `1000` or `0`. */
export function retentionFlag(retention: Retention): string {
  if (retention === undefined) return '0';
  return retention.mode === 'periodic' ? shortDuration(retention.retentionMs) : String(retention.retention);
}

/** Such as `1h`, `1000 revisions` or `unlimited`. Equal retentions have equal texts. */
export function retentionText(retention: Retention): string {
  if (retention === undefined) return 'unlimited';
  return retention.mode === 'periodic' ? retentionFlag(retention) : `${retention.retention} revisions`;
}

/** Whether `to` may compact history that `from` keeps. */
export function isShorterRetention(to: Retention, from: Retention): boolean {
  if (to === undefined) return false;
  if (to.mode === 'periodic') return from?.mode !== 'periodic' || to.retentionMs < from.retentionMs;
  return from?.mode !== 'revision' || to.retention < from.retention;
}
