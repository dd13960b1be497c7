/** Detects a slow disk. It requires two slow seconds, so that a single spike is ignored. */
import { thresholds } from '../../src/diagnosis/thresholds';
import { rowOf } from './time-series';

const syncMsMax = thresholds.syncMs;
const lookedSeconds = 5;

/** The samples of the last two seconds that had writes, newest first. */
const newest = (id: string, metric: 'syncP50' | 'syncP99'): readonly number[] =>
  rowOf(id, metric)
    .slice(-lookedSeconds)
    .filter((value) => value !== null)
    .slice(-2)
    .reverse();

/** The current sync time of a slow disk. The slowdown may have started late in the previous second. */
export function slowSyncOf(id: string): number | undefined {
  const [[usual = 0], [, worstBefore = 0]] = [newest(id, 'syncP50'), newest(id, 'syncP99')];
  return usual > syncMsMax && worstBefore > syncMsMax ? usual : undefined;
}

/** Whether one more slow second would mark the disk as slow. */
export function mayBecomeSlow(id: string): boolean {
  const [worst = 0, worstBefore = 0] = newest(id, 'syncP99');
  return worst > syncMsMax && worstBefore <= syncMsMax;
}
