// Proves: a process without free descriptors can still open a member's files, and read and sync directories.
import { equal } from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';

const module = (path: string) => new URL(path, import.meta.url).href;
/** Uses up all descriptors, then opens files as a member does. */
const program = `
  import { openSync } from 'node:fs';
  import { NodeDisk } from '${module('./node-disk.js')}';
  import { nodeIo } from '${module('../node-io.js')}';
  import { ValueFile } from '${module('../values/value-file.js')}';
  import { syncFolder } from '${module('../platform.js')}';
  const disk = new NodeDisk();
  disk.list('.');
  const take = () => { try { for (;;) openSync('/dev/null', 'r'); } catch (error) { return error.code; } };
  const codes = [take()];
  const log = disk.open('log');
  codes.push(take());
  new ValueFile(nodeIo, '.', 1);
  disk.syncDirectoryNow('.');
  await syncFolder('.');
  await new Promise((resolve, reject) => disk.syncDirectory('.', (failure) => (failure ? reject(failure) : resolve())));
  console.log(codes.join(), disk.list('.').sort().join());`;

test('files can be opened when no descriptor is free', { skip: process.platform === 'win32' }, () => {
  const cwd = mkdtempSync(join(tmpdir(), 'quorate-descriptors-'));
  try {
    const words = ['-c', 'ulimit -n 100; exec "$0" "$@"', process.execPath, '--input-type=module', '-e', program];
    const printed = execFileSync('sh', words, { cwd, encoding: 'utf8', stdio: 'pipe' });
    equal(printed.trim(), 'EMFILE,EMFILE 0000000000000001.values,log');
  } finally {
    rmSync(cwd, { recursive: true });
  }
});
