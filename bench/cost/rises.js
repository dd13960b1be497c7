// @ts-check
/** Decides whether a scenario may cost more than in the last release. */

/** @typedef {{ since: string, scenario: string, percent: number }} Rise `since` is the release's commit. */

const perRequest =
  'a request is counted against the budget for bytes in transit, and a write gets a time and an author';

/** @type {readonly (Rise & { reason: string })[]} An entry allows up to its percentage, and lapses with the next release. */
const acceptedRises = [
  { scenario: 'one of the first 2,000 requests', percent: 9, reason: `${perRequest}, and V8 must compile that code` },
  { scenario: 'a put alone, on the leader', percent: 6, reason: perRequest },
  { scenario: 'a put in a batch, on the leader', percent: 6, reason: perRequest },
  {
    scenario: 'a put in a batch, on a follower',
    percent: 6,
    reason: 'each entry takes a few more small steps, such as the check for past learners',
  },
  { scenario: 'a Kubernetes update and its event', percent: 6, reason: perRequest },
  { scenario: 'a lease renewal', percent: 6, reason: 'its stream is counted against the budget for bytes in transit' },
  {
    scenario: 'a page of 500 keys',
    percent: 6,
    reason: 'the block cache is a ring, which holds more small blocks, but takes longer to find one',
  },
].map((rise) => ({ since: '0a690a24', ...rise }));

const percentMax = 2;

/** @type {(rise: Rise, accepted?: typeof acceptedRises) => string | undefined} */
export function unexplainedRise({ since, scenario, percent }, accepted = acceptedRises) {
  const entry = accepted.find((each) => each.since === since && each.scenario === scenario && each.reason !== '');
  if (percent < (entry?.percent ?? percentMax)) return undefined;
  return `"${scenario}" costs ${percent.toFixed(1)} % more than in ${since}: win that back, or give the reason in bench/cost/rises.js`;
}
