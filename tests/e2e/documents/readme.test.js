// Proves: in both READMEs, the command for the demo cluster and every command in the table of uses work as they are
// printed, on the usual ports.
import { deepEqual, equal, match, ok } from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { outputOf, startProcess } from '../../harness/processes.js';
import { root } from '../../harness/programs.js';
import { pasted } from '../../harness/shells.js';
import { waitFor } from '../../harness/wait.js';

const headings = { 'README.md': ['Try it', 'What to use it for'], 'README.zh-CN.md': ['试用', '用途'] };
const options = { cwd: root, env: { ETCDCTL_COMMAND_TIMEOUT: '1m' }, group: true };

function commandsOf(page) {
  const sections = readFileSync(join(root, page), 'utf8').split(/^## /m);
  const [demo, table] = headings[page].map((heading) => sections.find((text) => text.startsWith(`${heading}\n`)));
  return {
    cluster: /^```sh\n(.*)\n```$/m.exec(demo)[1],
    uses: [...table.matchAll(/^\|[^|]*\| `([^`]+)` +\|/gm)].map(([, command]) => command),
  };
}

/** The output of a demo is compared with its page by `src/examples.long.test.ts`. */
const outputs = { 'node examples/': /\S/, 'node bin/quoratectl.js lock ': /^mine\n$/, 'curl ': /"revision":"\d+"/ };

test('both READMEs have the same commands', () => {
  deepEqual(commandsOf('README.zh-CN.md'), commandsOf('README.md'));
});

test('the cluster starts, and each use runs', async (t) => {
  const { cluster, uses } = commandsOf('README.md');
  const dev = startProcess(t, pasted('bash', cluster), options);
  await waitFor(
    () => `the cluster in:\n${dev.tail}`,
    () => dev.stdout.includes('all 3 members serve'),
    240_000,
  );
  const members = await outputOf(pasted('bash', 'node bin/quoratectl.js member list'), options);
  equal(members.trimEnd().split('\n').length, 3);
  ok(uses.length >= 7, `found only ${uses}`);
  for (const command of uses) {
    const [, expected] = Object.entries(outputs).find(([beginning]) => command.startsWith(beginning)) ?? [];
    ok(expected, `this test does not know what ${command} prints`);
    await t.test(command, async () => match(await outputOf(pasted('bash', command), options), expected));
  }
});
