// Proves: with Node's Windows build under Wine, the project builds and packs, its programs work, and its unit tests pass.
// Wine is not Windows: docs/platforms.md says what this cannot show. `WINE_TESTS` limits the unit tests to some paths.
import { equal, match } from 'node:assert/strict';
import { after, test } from 'node:test';
import { npm, prepareWine, runNode } from './wine.js';

prepareWine({ after });

async function succeeds(t, ...args) {
  const { code, output } = await runNode(t, args);
  equal(code, 0, output);
  return output;
}

test('npm run pack', async (t) => {
  const output = await succeeds(t, npm, 'run', 'pack');
  match(output, /quorate\.tgz: \d+ files/);
  equal(/could not store compiled code/.test(output), false, output);
});

test('npm start and the programs', async (t) => {
  const output = await succeeds(t, '--test', '--test-reporter=./tools/reporter.js', 'tests/platforms/programs.test.js');
  t.diagnostic(output.trim().split('\n').at(-1));
});

test('npm test', async (t) => {
  const output = await succeeds(t, npm, 'test', '--', ...(process.env.WINE_TESTS?.split(' ') ?? []));
  t.diagnostic(/^tests: .*/m.exec(output)[0]);
});
