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

/**
 * Runs steps that share a cluster as subtests. It stops at the first failure, which leaves the cluster in an unknown state.
 *
 * @param {TestContext} t
 * @param {Iterable<[name: string, step: (t: TestContext) => Promise<unknown>]>} steps
 */
export async function testSteps(t, steps) {
  for (const [name, step] of steps) {
    let hasPassed = false;
    await t.test(name, async (t) => {
      await step(t);
      hasPassed = true;
    });
    if (!hasPassed) return;
  }
}
