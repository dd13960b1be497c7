/**
 * `node tests/differential/members/run.js [--verbose]`
 *
 * Makes the same membership changes in a cluster of three Go members and in one of three Quorate members. Every
 * response, code and text is compared, and also how members end that were removed or started with wrong flags.
 */
import { deepEqual } from 'node:assert/strict';
import { test } from 'node:test';
import { parseArgs } from 'node:util';
import { testSteps } from '../../harness/scenarios.js';
import { Side } from './side.js';
import { steps } from './steps.js';

const { values: options } = parseArgs({ options: { verbose: { type: 'boolean', default: false } } });

test('membership changes', async (t) => {
  const sides = [await Side.create(t, 'etcd'), await Side.create(t, 'quorate')];
  const differences = [];
  let compared = 0;
  const twin = {
    sides,
    /** Runs `act` on both clusters at once, and resolves to the two results. */
    each: (act) => Promise.all(sides.map(act)),
    both: async (what, ask) => twin.compare(what, await twin.each(ask)),
    compare(what, results) {
      const [etcd, quorate] = results.map((result) => JSON.stringify(result));
      compared++;
      if (etcd !== quorate) differences.push({ what, etcd, quorate });
      else if (options.verbose) console.log(`${what}: ${etcd}`);
    },
  };
  const checked = (step) => async () => {
    await step(twin);
    deepEqual(differences, []);
  };
  await testSteps(
    t,
    Object.entries(steps).map(([name, step]) => [name, checked(step)]),
  );
  t.diagnostic(`${compared} responses compared`);
});
