/** Wraps a dump so that damage found while reading it fails the reader, instead of yielding a truncated file. */
import { noBytes } from '../../base/bytes.js';
import type { DatabaseDump } from '../ports/database-dump.js';
import type { ErrorBoundary } from '../ports/error-boundary.js';

export function guardedDump(dump: DatabaseDump, boundary: ErrorBoundary): DatabaseDump {
  let abortListener = () => {};
  let isAborted = false;
  const guarded = <T>(read: () => T, fallback: T): T => {
    const result = boundary.run(() => ({ value: read() }));
    if (result !== undefined) return result.value;
    const isFirst = !isAborted;
    isAborted = true;
    if (isFirst) abortListener();
    return fallback;
  };
  const { index, term, revision, confState } = dump;
  return {
    index,
    term,
    revision,
    confState,
    get sizeBytes() {
      return dump.sizeBytes;
    },
    omitRevisions: () => dump.omitRevisions(),
    plan: (bytes) => guarded(() => dump.plan(bytes), false),
    next: (bytes) => guarded(() => dump.next(bytes), noBytes),
    onAborted(listener) {
      abortListener = listener;
      dump.onAborted(listener);
    },
    close: () => dump.close(),
  };
}
