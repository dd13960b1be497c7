/** Finds the revision that was current at a given time. */
import type { Work } from '../../base/tasks/work.js';
import { preciseMsMax } from '../../base/write-times.js';
import type { TimeBounds } from './run-codecs.js';
import type { Run, RunLog } from './run-log.js';

export interface TimeSearch {
  /** The newest revision that is known to have been written by that time, or 0. */
  readonly revision: number;
  /**
   * Whether it was still current then, to within `preciseMsMax`. `latest`: this member has no later revision, so only a
   * linearizable read can tell.
   */
  readonly certainty: 'certain' | 'latest' | 'unknown';
}

/**
 * `oldest` and `latest` are the revisions that the store has. The times must be in order. It yields before it reads a record.
 */
export function* searchTime(
  times: Pick<RunLog<TimeBounds>, 'recordFrom' | 'valueAt'>,
  timeMs: number,
  { oldest, latest }: { readonly oldest: number; readonly latest: number },
): Work<TimeSearch> {
  const isByThen = ({ value }: Run<TimeBounds>) => value.notAfterMs <= timeMs;
  let revision = 0;
  for (let [low, high] = [oldest, latest]; low <= high;) {
    yield;
    const middle = Math.floor((low + high) / 2);
    const run = times.recordFrom(middle).find(({ last }) => last >= middle);
    if (run === undefined || !isByThen(run)) high = middle - 1;
    else [revision, low] = [run.last, run.last + 1];
  }
  if (revision === 0) return { revision, certainty: 'unknown' };
  if (revision >= latest) return { revision, certainty: 'latest' };
  const next = times.valueAt(revision + 1);
  const isNextLater = next !== undefined && next.notBeforeMs > 0 && next.notBeforeMs >= timeMs - preciseMsMax;
  return { revision, certainty: isNextLater ? 'certain' : 'unknown' };
}
