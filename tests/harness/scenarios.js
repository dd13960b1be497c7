// @ts-check
import { test } from 'node:test';

/** @import { TestContext } from 'node:test' */

/**
 * Makes a test of each scenario that `names` lists, or of all if it is empty.
 *
 * @param {Record<string, (t: TestContext) => Promise<void>>} scenarios
 * @param {readonly string[]} [names] By default, the arguments of this process.
 */
export function testScenarios(scenarios, names = process.argv.slice(2)) {
  const known = Object.keys(scenarios);
  const unknown = names.filter((name) => !known.includes(name));
  if (unknown.length > 0) throw new Error(`unknown scenario: ${unknown.join(', ')}\nknown:\n  ${known.join('\n  ')}`);
  for (const name of names.length === 0 ? known : names) void test(name, scenarios[name]);
}
