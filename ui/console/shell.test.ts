// Proves: the console splits a line into the words that bash would pass on.
import { deepEqual, ok } from 'node:assert/strict';
import { execFileSync, spawnSync } from 'node:child_process';
import { test } from 'node:test';
import { Random } from '../../src/base/random';
import { readScript } from './shell';

// On Windows, `bash` may be a program that starts a Linux machine.
const skip = process.platform === 'win32' || (spawnSync('bash', ['-c', ':']).status !== 0 && 'bash is not installed');

test('words are those that a shell would pass on', { skip }, () => {
  const random = new Random(1);
  const signs = ['a', 'é', '/', ' ', ' ', "'", '"', '\\', '\\\n', '#', '$', '|', "$'\\x41\\n'", '--x='];
  const lines = Array.from(
    { length: 3000 },
    () => `put ${Array.from({ length: 7 }, () => random.pick(signs)).join('')}z`,
  );
  const read = lines.flatMap((line) => {
    const script = readScript(line);
    return script.ok && script.commands.length === 1 ? [{ line, words: script.commands[0]?.words }] : [];
  });
  ok(read.length > 300);
  const input = `put() { printf '%s\\0' put "$@"; printf '\\1'; }\n${read.map(({ line }) => line).join('\n')}\n`;
  const passed = execFileSync('bash', { input, encoding: 'utf8' }).split('\0\x01');
  for (const [i, { line, words }] of read.entries()) deepEqual(words, passed[i]?.split('\0'), line);
});

test('what only a shell can do is refused', () => {
  for (const [line, sign] of Object.entries({ 'get a | jq': '|', 'del "$KEY"': '$', 'put a "b': '"' }))
    deepEqual(readScript(line), { ok: false, sign });
});

test('a here-document is the input of its command', () => {
  const script = readScript("txn <<'EOF'\n\nput a $b\nEOF2\n\nEOF\nget a");
  deepEqual(script.ok && script.commands.map(({ words, input }) => [words, input]), [
    [['txn'], '\nput a $b\nEOF2\n\n'],
    [['get', 'a'], undefined],
  ]);
  deepEqual(readScript('txn <<EOF\nput a $b\nEOF'), { ok: false, sign: '$' });
  deepEqual(readScript('txn <<EOF\nput a b'), { ok: false, sign: '<<EOF' });
});
