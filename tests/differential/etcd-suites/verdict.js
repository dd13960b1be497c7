// @ts-check
/** Judges the output of one of etcd's tests against the list of expected failures. */

/**
 * @typedef {object} Outcome
 * @property {'passed' | 'failed' | 'skipped'} verdict
 * @property {string[]} failures The tests and subtests that failed, without those that merely contain one.
 */

/** @type {(name: string, ancestor: string) => boolean} */
const isWithin = (name, ancestor) => name === ancestor || name.startsWith(`${ancestor}/`);

/**
 * @param {string} test
 * @param {string} output Of a program that ran only this test, with `-test.v`.
 * @returns {Outcome}
 */
export function outcomeOf(test, output) {
  const reported = (/** @type {string} */ word) =>
    [...output.matchAll(new RegExp(`^ *--- ${word}: (\\S+)`, 'gm'))].map(([, name = '']) => name);
  const failed = reported('FAIL');
  const failures = failed.filter((name) => !failed.some((other) => other !== name && isWithin(other, name)));
  if (failures.length > 0) return { verdict: 'failed', failures };
  // The suites skip a test if they miss gofail or the last release, both of which the runner must provide.
  const lacksProgram = /make gofail-enable|etcd-last-release" does not exist/.test(output);
  // The exit code is not judged. A test that runs alone may end before its own goroutines, which counts as a leak.
  const hasEnded = /^PASS$/m.test(output) && !lacksProgram;
  if (hasEnded && reported('PASS').includes(test)) return { verdict: 'passed', failures };
  if (hasEnded && reported('SKIP').includes(test)) return { verdict: 'skipped', failures };
  return { verdict: 'failed', failures: [test] };
}

/**
 * Lists the failures that nobody expected, and the expected ones that did not happen.
 *
 * @param {string} test
 * @param {Outcome} outcome
 * @param {string[]} expected The expected failures of all tests.
 * @returns {string[]}
 */
export function surprisesOf(test, { failures }, expected) {
  const own = expected.filter((name) => isWithin(name, test));
  return [
    ...failures.filter((name) => !own.some((known) => isWithin(name, known))).map((name) => `${name} failed`),
    ...own
      .filter((known) => !failures.some((name) => isWithin(name, known)))
      .map((name) => `${name} is listed as an expected failure, but did not fail`),
  ];
}
