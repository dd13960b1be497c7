// Proves: two commands never write into one new data directory.
import { deepEqual, equal, rejects } from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { createDataDir } from './new-directory.js';

test('a directory that another process is creating is left alone', async (t) => {
  const dir = mkdtempSync(join(tmpdir(), 'quorate-new-'));
  t.after(() => rmSync(dir, { recursive: true }));
  const program = `import { mkdirSync } from 'node:fs';
    import { createDataDir } from '${new URL('./new-directory.js', import.meta.url)}';
    await createDataDir(process.argv[1], async (path) => {
      mkdirSync(path + '/member');
      console.log('writing');
      await process.stdin.toArray();
    });`;
  const first = spawn(process.execPath, ['--input-type=module', '-e', program, dir]);
  t.after(() => first.kill());
  await once(first.stdout, 'data');
  await rejects(
    createDataDir(dir, async () => {}),
    /another command is writing/,
  );
  first.stdin.end();
  equal((await once(first, 'exit'))[0], 0);
  deepEqual(readdirSync(dir), ['member']);
});
