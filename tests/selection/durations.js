// @ts-check
/** How long each suite took on two cores, and the plans that follow from that. */
import { readFileSync, writeFileSync } from 'node:fs';

/** @import { Suite } from '../suites.js' */

/** Suites that need not run alone run so many at a time. */
export const jobs = 2;
/** What plans assume for a suite that has not been measured. */
const unmeasuredSeconds = 20 * 60;
const file = new URL('../durations.json', import.meta.url);

/** @type {Readonly<Record<string, number>>} Seconds, by the name of the suite. */
export const durations = JSON.parse(readFileSync(file, 'utf8'));

const secondsOf = (/** @type {Suite} */ { name }) => durations[name] ?? unmeasuredSeconds;

/** @param {Record<string, number>} measured */
export function writeDurations(measured) {
  const all = { ...durations, ...measured };
  writeFileSync(file, `${JSON.stringify(all, Object.keys(all).sort(), 2)}\n`);
}

/** @type {(suites: readonly Suite[]) => Suite[]} In this order, no long suite is left to run by itself at the end. */
export const longestFirst = (suites) => suites.toSorted((a, b) => secondsOf(b) - secondsOf(a));

/** @type {(suites: readonly Suite[]) => number} */
export const plannedSeconds = (suites) =>
  suites.reduce((sum, suite) => sum + secondsOf(suite) / (suite.alone ? 1 : jobs), 0);

/** @type {(suites: readonly Suite[], count: number) => Suite[][]} Divides suites into parts of about equal duration. */
export function partsOf(suites, count) {
  /** @type {Suite[][]} */
  const parts = Array.from({ length: count }, () => []);
  for (const suite of longestFirst(suites))
    parts.reduce((shortest, part) => (plannedSeconds(part) < plannedSeconds(shortest) ? part : shortest)).push(suite);
  return parts;
}
