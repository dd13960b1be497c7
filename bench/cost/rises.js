// @ts-check
/** Decides whether a scenario may cost more than in the last release. */

/** @typedef {{ since: string, scenario: string, percent: number }} Rise `since` is the release's commit. */

/** @type {readonly (Rise & { reason: string })[]} An entry allows up to its percentage, and lapses with the next release. */
const acceptedRises = [
  { scenario: 'a put alone, on the leader', percent: 12 },
  { scenario: 'a put in a batch, on the leader', percent: 40 },
  { scenario: 'a Kubernetes update and its event', percent: 27 },
  { scenario: 'a put alone, on a follower', percent: 16 },
  { scenario: 'a put in a batch, on a follower', percent: 60 },
  { scenario: 'a put that reaches 100 watchers', percent: 8 },
].map((rise) => ({
  ...rise,
  since: 'c777e27ea',
  reason: 'values are compressed and summed up for the hash at once, where a worker thread did that later',
}));

const percentMax = 2;

/** @type {(rise: Rise, accepted?: typeof acceptedRises) => string | undefined} */
export function unexplainedRise({ since, scenario, percent }, accepted = acceptedRises) {
  const entry = accepted.find((each) => each.since === since && each.scenario === scenario && each.reason !== '');
  if (percent < (entry?.percent ?? percentMax)) return undefined;
  return `"${scenario}" costs ${percent.toFixed(1)} % more than in ${since}: win that back, or give the reason in bench/cost/rises.js`;
}
