// Proves, for every command of the tools: a mistyped command fails, and a named file is written through one function.
import { deepEqual, equal, match, ok } from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { test } from 'node:test';
import { nameOf } from './command-help.js';
import { type Command, runCommand } from './command-tree.js';
import { quoratectl } from './ctl/quoratectl.js';
import { outcomeOf } from './fixtures/outcome.js';
import { quorateutl } from './utl/quorateutl.js';

function* groupsOf(command: Command, words: readonly string[] = []): Generator<readonly string[]> {
  if (command.run === undefined) yield words;
  for (const child of command.commands ?? []) yield* groupsOf(child, [...words, nameOf(child)]);
}

for (const root of [quoratectl, quorateutl]) {
  const run = (...argv: string[]) => outcomeOf((output) => runCommand(root, argv, output));

  test(`every group of ${root.use} rejects a word that names no command`, async () => {
    const groups = [...groupsOf(root)];
    ok(groups.length > 2);
    for (const words of groups) {
      for (const rest of [['nosuch'], ['nosuch', 'file'], [''], ['--', 'list'], ['-w', 'json', 'nosuch']]) {
        const { code, out, err } = await run(...words, ...rest);
        deepEqual([code, out], [1, ''], [...words, ...rest].join(' '));
        match(err, /^Error: unknown command/);
      }
      for (const rest of [[], ['--help']]) equal((await run(...words, ...rest)).code, 0);
    }
  });

  test(`${root.use} help fails for an unknown topic`, async () => equal((await run('help', 'nosuch')).code, 1));
}

test('no command writes a file by itself', () => {
  const source = new URL('../../src/cli/', import.meta.url);
  const writers = readdirSync(source, { recursive: true, encoding: 'utf8' })
    .map((name) => name.replaceAll('\\', '/'))
    .filter((name) => /^(ctl|ctl-v2|utl)\/.*(?<!\.test)\.ts$/.test(name))
    .filter((name) =>
      /writeFile|createWriteStream|AtomicFile|renameNow/.test(readFileSync(new URL(name, source), 'utf8')),
    );
  // These two write inside a data directory, not to a file that the user has named.
  deepEqual(writers.sort(), ['ctl-v2/backup/back-up.ts', 'utl/backup/restore-once.ts']);
});
