/** What the clients and the checkers of one run share. */
import type { Random } from '../../base/random.js';
import type { Checker } from '../checkers/checker.js';
import type { Schedule } from '../schedule.js';
import type { TransitTotals } from './totals.js';

export interface Scene {
  readonly schedule: Schedule;
  readonly random: Random;
  readonly checker: Checker;
  readonly totals: TransitTotals;
  /** Most clients have slow links, so that the lanes become full. */
  readonly isCongested: boolean;
  /** Checks that hold only once the cluster has settled. */
  readonly finalChecks: (() => void)[];
  /** When the member last had no leader or installed a snapshot. Calls that were open then may be slow, or fail. */
  disruptedUntilMs: number;
  /** The clients start no more calls. */
  isEnding: boolean;
}
