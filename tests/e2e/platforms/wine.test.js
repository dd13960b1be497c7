// Proves: with Node's Windows build under Wine, the project builds and packs, its programs work, and the unit tests of
// `src/disk` pass. Many others use `fetch`, which cannot connect under Wine 8. docs/reference/platforms.md lists Wine's other limits.
import { equal, match } from 'node:assert/strict';
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { clone, npm, prepareWine, runNode } from './wine.js';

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
  const output = await succeeds(
    t,
    '--test',
    '--test-reporter=./tools/reporter.js',
    'tests/e2e/platforms/programs.test.js',
  );
  t.diagnostic(output.trim().split('\n').at(-1));
});

test('npm test', async (t) => {
  const names = readdirSync(join(clone, 'src', 'disk'), { recursive: true });
  const tests = names.filter((name) => /(?<!\.long)\.test\.ts$/.test(name)).map((name) => `src/disk/${name}`);
  const output = await succeeds(t, npm, 'test', '--', ...tests);
  t.diagnostic(/^tests: .*/m.exec(output)[0]);
});
