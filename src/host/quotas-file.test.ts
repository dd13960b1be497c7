// Proves: the rules read the same however the file was saved, a mistake is named, and an unusable file changes no rule.
import { deepEqual, equal, match, ok } from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { silentLogger } from '../base/logger.js';
import { finish } from '../base/tasks/work.js';
import { checksumOf } from '../quotas/rules.js';
import { parseRules, QuotasFile } from './quotas-file.js';

function rulesIn(text: string) {
  const parsed = finish(parseRules(text));
  ok(parsed.ok, JSON.stringify(parsed));
  return parsed.value;
}

test('sizes are written as people write them', () => {
  const sizes = ['500MiB', '2GB', '1.5 gib', '64Ki', '10k', '100B', '1_000', '2.5e+07'];
  deepEqual(
    sizes.map((size) => rulesIn(`rules: [{ prefix: /a/, liveBytes: ${size} }]`)[0]?.liveBytes),
    [500 * 2 ** 20, 2e9, 1.5 * 2 ** 30, 65_536, 1e4, 100, 1000, 25e6],
  );
});

test('order, spelling and line ends do not change the checksum, but a limit does', () => {
  const json = '{"rules":[\n\t{"user":"007","requestsPerSecond":5},{"prefix":"","liveBytes":1024}]}';
  const yaml = '---\r\nrules:\r\n- liveBytes: 1KiB\r\n  prefix: ""\r\n- user: 007\r\n  requestsPerSecond: 5\r\n---\r\n';
  equal(checksumOf(rulesIn(yaml)), checksumOf(rulesIn(json)));
  ok(checksumOf(rulesIn(yaml.replace('5', '6'))) !== checksumOf(rulesIn(json)));
});

test('a mistake is named', () => {
  for (const [text, expected] of [
    ['', /rules: \[\]/],
    ['rules:\n- prefix:\n  keys: 1', /rule 1: prefix needs a single value/],
    ['rules:\n- prefix: /a/\n  keys: 1\n  prefix: /b/', /line 4/],
    ['rules: [{ prefix: /a/, size: 1MB }]', /unknown field .*size/],
    ['rules: [{ prefix: /a/ }]', /no limit/],
    ['rules: [{ prefix: /a/*, keys: 1 }]', /wildcard/],
    ['rules: [{ prefix: /a/, keys: 10.000 }]', /whole number/],
    ['rules: [{ prefix: /a/, liveBytes: 0 }]', /above 0/],
    ['rules: [{ eachChildOf: /a, keys: 1 }]', /must end with/],
    ['rules: [{ user: a, keys: 1 }]', /but not keys/],
    ['rules: [{ prefix: /a/, keys: 1, exemptUpdates: [/a/b/] }]', /what follows/],
    ['rules: [{ prefix: /a, keys: 1, exemptUpdates: [b/] }]', /must end with/],
    ['rules: []\n---\nrules: []', /more than one/],
  ] as const)
    match(JSON.stringify(finish(parseRules(text))), expected);
});

test('only a usable file that has stopped changing replaces the rules', async (t) => {
  const dir = mkdtempSync(join(tmpdir(), 'quorate-quotas-'));
  t.after(() => rmSync(dir, { recursive: true }));
  const path = join(dir, 'quotas.yaml');
  const file = new QuotasFile(path, silentLogger);
  const after = async (content: string | Buffer, polls: number) => {
    writeFileSync(path, content);
    for (let i = 0; i < polls; i++) await file.poll();
    return [file.rules[0]?.keys, file.fault !== undefined];
  };
  await file.poll();
  match(file.fault ?? '', /no such file/);
  const start = 'rules:\n- prefix: /a/\n  keys: ';
  deepEqual(await after(Buffer.from(`\ufeff${start}7`, 'utf16le'), 2), [7, false]);
  deepEqual(await after(`${start}1`, 1), [7, false]);
  deepEqual(await after(`${start}100`, 2), [100, false]);
  const { rules } = file;
  deepEqual(await after('', 2), [100, true]);
  deepEqual(await after(`${start}100 # again`, 2), [100, false]);
  equal(file.rules, rules);
});
