/** Whether the disk of a member is slow. One slow moment is not a slow disk, so it takes two seconds to tell. */
import { thresholds } from '../../src/diagnosis/thresholds';
import { rowOf } from './time-series';

const syncMsMax = thresholds.syncMs;
const lookedSeconds = 5;

/** The last two seconds in which something was written, newest first. */
const newest = (id: string, metric: 'syncP50' | 'syncP99'): readonly number[] =>
  rowOf(id, metric)
    .slice(-lookedSeconds)
    .filter((value) => value !== null)
    .slice(-2)
    .reverse();

/** The time that a slow disk takes now. Its trouble may have begun late in the second before. */
export function slowSyncOf(id: string): number | undefined {
  const [[usual = 0], [, worstBefore = 0]] = [newest(id, 'syncP50'), newest(id, 'syncP99')];
  return usual > syncMsMax && worstBefore > syncMsMax ? usual : undefined;
}

/** The next second will tell. */
export function mayBecomeSlow(id: string): boolean {
  const [worst = 0, worstBefore = 0] = newest(id, 'syncP99');
  return worst > syncMsMax && worstBefore <= syncMsMax;
}
