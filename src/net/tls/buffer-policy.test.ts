// Proves: connections are closed only for a shortage that remains after a trim, never below their room, and watches last.
import { deepEqual, equal } from 'node:assert/strict';
import { test } from 'node:test';
import { BufferPolicy, chooseToClose } from './buffer-policy.js';

const MiB = 2 ** 20;

/** Sizes are in MiB. With a limit of 3,200, memory is short above 1,760, and a step is 100. */
function policyWith(measured: number | undefined, trimmed = measured, limit = 3200) {
  const calls: string[] = [];
  let bytes = measured;
  const policy = new BufferPolicy({
    limitBytes: () => limit * MiB,
    anonymousBytes() {
      calls.push('measure');
      return bytes && bytes * MiB;
    },
    trim() {
      calls.push('trim');
      bytes = trimmed;
    },
  });
  return { policy, calls };
}

const keeping = (kept: number, budget = 500) => ({
  retainedBytes: kept * MiB,
  totalBytes: kept * MiB,
  budgetBytes: budget * MiB,
});
const all = ['measure', 'trim', 'measure'];

for (const [what, { kept, measured, trimmed, closing = 0 }, excess, wanted] of [
  ['buffers that fit into their room are not even measured', { kept: 500, measured: 3100 }, 0, []],
  ['buffers beyond their room stay while memory is not short', { kept: 2000, measured: 1760 }, 0, ['measure']],
  ['a shortage that a trim ends closes nothing', { kept: 2000, measured: 3000, trimmed: 1760 }, 0, all],
  ['only the excess that a trim leaves is closed', { kept: 2000, measured: 3000, trimmed: 1960 }, 200, all],
  ['no shortage closes buffers that fit into their room', { kept: 550, measured: 3000 }, 50, all],
  ['connections that are closing count as freed', { kept: 2000, measured: 1960, closing: 150 }, 50, all],
  ['without a measurement, the estimate decides', { kept: 2000 }, 1500, ['measure']],
] as [string, { kept: number; measured?: number; trimmed?: number; closing?: number }, number, string[]][])
  test(what, () => {
    const { policy, calls } = policyWith(measured, trimmed);
    deepEqual([policy.excessBytes(keeping(kept), closing * MiB), calls], [excess * MiB, wanted]);
  });

test('45 % of the limit stays free, and at least 128 MiB', () => {
  const excessAt = (measured: number, limit: number) =>
    policyWith(measured, measured, limit).policy.excessBytes(keeping(100, 30), 0) / MiB;
  deepEqual([excessAt(128, 256), excessAt(160, 256), excessAt(352, 640), excessAt(368, 640)], [0, 32, 0, 16]);
});

test('in a process that is not its own, the estimate decides at once', () => {
  const policy = new BufferPolicy();
  equal(policy.recordGrowth(keeping(501), 1 * MiB), true);
  equal(policy.excessBytes(keeping(501), 100), MiB);
  equal(policy.needsChecks(keeping(501)), false);
});

test('growth by a step does not wait for the next regular check', () => {
  const { policy } = policyWith(1000);
  deepEqual([policy.recordGrowth(keeping(500), 500 * MiB), policy.recordGrowth(keeping(510), 10 * MiB)], [false, true]);
  policy.excessBytes(keeping(510), 0);
  deepEqual([policy.recordGrowth(keeping(600), 90 * MiB), policy.recordGrowth(keeping(610), 10 * MiB)], [false, true]);
  equal(policy.needsChecks(keeping(610)), true);
});

test('the memory of connections that have closed is returned once, and then the checks end', () => {
  const { policy, calls } = policyWith(1000);
  policy.recordGrowth(keeping(400), 400 * MiB);
  deepEqual([policy.needsChecks(keeping(301)), policy.needsChecks(keeping(300))], [false, true]);
  deepEqual([policy.excessBytes(keeping(300), 0), calls], [0, all]);
  equal(policy.needsChecks(keeping(300)), false);
});

test('the oldest are closed first, those that wait last, and the newest never', () => {
  const holders = new Set([...'AbCde'].map((name) => ({ name, bytes: 10, isWaiting: () => name < 'a' })));
  const chosen = (bytes: number) => chooseToClose(holders, bytes).reduce((names, { name }) => names + name, '');
  deepEqual([0, 10, 11, 30, 1000].map(chosen), ['', 'b', 'bd', 'bdA', 'bdAC']);
});
