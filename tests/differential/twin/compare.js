// @ts-check
/** Runs `tests/go/twin`, which draws requests, sends them to two servers and compares the responses. */
import { equal, match } from 'node:assert/strict';
import { run } from '../../harness/processes.js';
import { commandOf } from '../../harness/programs.js';

/** @import { TestContext } from 'node:test' */

/**
 * Fails on any difference, and unless requests were sent. Returns the program's report.
 *
 * @param {TestContext} t
 * @param {readonly string[]} flags
 */
export async function compare(t, flags, timeoutMs = 1_800_000) {
  const { code, stdout, stderr } = await run(commandOf('twin', ...flags), { timeoutMs });
  equal(code, 0, stdout + stderr);
  match(stdout, /^twin: [1-9]\d* passed, 0 failed$/m);
  for (const line of stdout.trimEnd().split('\n')) t.diagnostic(line);
  return stdout;
}

/**
 * Like `compare`, for a number of seeded sequences, all of which must have run.
 *
 * @param {TestContext} t
 * @param {{ seed?: number, sequences: number }} size
 * @param {readonly string[]} flags
 */
export async function compareSequences(t, { seed = 1, sequences }, flags) {
  const timeoutMs = Math.min(600_000 + 5000 * sequences, 2 ** 31 - 1);
  const report = await compare(t, [`-seed=${seed}`, `-sequences=${sequences}`, ...flags], timeoutMs);
  match(report, new RegExp(`^${sequences} sequences, [1-9]\\d* requests`, 'm'));
  return report;
}
