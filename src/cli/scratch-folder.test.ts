// Proves: a command removes the scratch folder of a killed one, and nothing else.
import { deepEqual } from 'node:assert/strict';
import { mkdirSync, mkdtempSync, readdirSync, rmSync, symlinkSync, utimesSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { test } from 'node:test';
import { withTempDirectory } from './backup-reading.js';

test('only a folder whose lock is free is removed', async (t) => {
  const parent = mkdtempSync(join(tmpdir(), 'quorate-scratch-'));
  t.after(() => rmSync(parent, { recursive: true }));
  const make = (folder: string, ...files: string[]) => {
    mkdirSync(join(parent, folder));
    for (const file of files) writeFileSync(join(parent, folder, file), '');
  };
  make('other', 'lock');
  make('.quorate-restore-nolock', 'snapshot.db');
  symlinkSync(join(parent, 'other'), join(parent, '.quorate-restore-linked'), 'junction');
  const kept = readdirSync(parent);
  const has = (...folders: string[]) =>
    deepEqual(readdirSync(parent).sort(), [...kept, ...folders.map((path) => basename(path))].sort());
  await withTempDirectory(parent, async (running) => {
    make('.quorate-restore-killed', 'lock', 'snapshot.db');
    await withTempDirectory(parent, async (second) => has(running, second));
  });
  has();
  deepEqual(readdirSync(join(parent, 'other')), ['lock']);
});

test("another host's folder, whose lock may not show here, is removed only after it has long been idle", async (t) => {
  const parent = mkdtempSync(join(tmpdir(), 'quorate-scratch-'));
  t.after(() => rmSync(parent, { recursive: true }));
  const folder = join(parent, '.quorate-restore-remote');
  mkdirSync(join(folder, 'values'), { recursive: true });
  writeFileSync(join(folder, 'lock'), 'another host');
  writeFileSync(join(folder, 'values', 'data'), '');
  for (const [names, left] of [
    [['', 'lock', 'values'], [basename(folder)]],
    [['values/data'], []],
  ] as const) {
    for (const name of names) utimesSync(join(folder, name), 1, 1);
    await withTempDirectory(parent, async () => {});
    deepEqual(readdirSync(parent), left);
  }
});
