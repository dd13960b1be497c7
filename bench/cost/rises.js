// @ts-check
/** Decides whether a scenario may cost more than in the last release. */

/** @typedef {{ since: string, scenario: string, percent: number }} Rise `since` is the release's commit. */

/** @type {readonly (Rise & { reason: string })[]} An entry allows up to its percentage, and lapses with the next release. */
const acceptedRises = [
  {
    since: 'adbcd597',
    scenario: 'one of the first 2,000 requests',
    percent: 3,
    reason: 'Requests pass more checks. Two thirds of the rise are compiling and collecting garbage.',
  },
  {
    since: 'adbcd597',
    scenario: 'a lease renewal',
    percent: 3,
    reason:
      "The driver's record of a garbage collection falls into this short scenario. A run of 5,000 rises by 1.4 %.",
  },
  {
    since: 'adbcd597',
    scenario: 'a put alone, on a follower',
    percent: 3,
    reason: 'No function has a tenth of the rise. With compiling and collecting garbage, the count falls by 2 %.',
  },
  {
    since: 'adbcd597',
    scenario: 'an overwrite, compressed and compacted',
    percent: 19,
    reason: 'Compression is no longer deferred, so values are compressed even if a compaction soon drops them.',
  },
];

const percentMax = 2;

/** @type {(rise: Rise, accepted?: typeof acceptedRises) => string | undefined} */
export function unexplainedRise({ since, scenario, percent }, accepted = acceptedRises) {
  const entry = accepted.find((each) => each.since === since && each.scenario === scenario && each.reason !== '');
  if (percent < (entry?.percent ?? percentMax)) return undefined;
  return `"${scenario}" costs ${percent.toFixed(1)} % more than in ${since}: win that back, or give the reason in bench/cost/rises.js`;
}
