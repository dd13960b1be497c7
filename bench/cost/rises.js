// @ts-check
/** Decides whether a scenario may cost more than in the last release. */

/** @typedef {{ since: string, scenario: string, percent: number }} Rise `since` is the release's commit. */

const timeShares =
  'The scheduler reads the clock and updates its accounts in every turn and slice, however little work that has.';

/** @type {readonly (Rise & { reason: string })[]} An entry allows up to its percentage, and lapses with the next release. */
const acceptedRises = Object.entries({
  'one of the first 2,000 requests': 4,
  'a put alone, on the leader': 4,
  'a Kubernetes update and its event': 4,
  'a linearizable get': 5,
  'a lease renewal': 5,
  'a put alone, on a follower': 6,
  'a put, and a page at an older revision': 4,
  'a compaction that keeps 2,000 pods': 4,
}).map(([scenario, percent]) => ({ since: '36530bb1', scenario, percent, reason: timeShares }));

const percentMax = 2;

/** @type {(rise: Rise, accepted?: typeof acceptedRises) => string | undefined} */
export function unexplainedRise({ since, scenario, percent }, accepted = acceptedRises) {
  const entry = accepted.find((each) => each.since === since && each.scenario === scenario && each.reason !== '');
  if (percent < (entry?.percent ?? percentMax)) return undefined;
  return `"${scenario}" costs ${percent.toFixed(1)} % more than in ${since}: win that back, or give the reason in bench/cost/rises.js`;
}
