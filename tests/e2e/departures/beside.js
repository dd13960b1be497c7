// @ts-check
/** Runs one scenario on Quorate and on etcd. Each test backs an entry of docs/reference/automatic-behavior.md. */
import { deepEqual } from 'node:assert/strict';
import { test } from 'node:test';

/**
 * @param {string} title
 * @param {{ quorate: unknown, etcd: unknown }} outcomes What the scenario returns for each program.
 * @param {(t: import('node:test').TestContext, program: string) => Promise<unknown>} scenario
 */
export function beside(title, outcomes, scenario) {
  for (const [program, expected] of Object.entries(outcomes))
    void test(`${title}: ${program}`, async (t) => deepEqual(await scenario(t, program), expected));
}
