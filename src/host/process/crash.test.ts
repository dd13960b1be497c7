// Proves: an uncaught error or rejection is logged in one line and ends the process.
import { equal, match } from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { test } from 'node:test';

const url = (path: string) => JSON.stringify(new URL(path, import.meta.url).href);

function run(fault: string) {
  const script = `
    import { exitOnUncaughtError } from ${url('./crash.js')};
    import { openLogger } from ${url('../logging/open-logger.js')};
    import { check } from ${url('../../base/check.js')};
    import { DiskFailure } from ${url('../../formats/wal/disk.js')};
    exitOnUncaughtError(openLogger({ level: 'info', format: 'json', outputs: ['stderr'] }));
    setInterval(() => {}, 1000);
    ${fault};`;
  const { status, stderr } = spawnSync(process.execPath, ['--input-type=module', '-e', script], { encoding: 'utf8' });
  const lines = stderr.trim().split('\n');
  equal(lines.length, 1, stderr);
  return { status, line: JSON.parse(lines[0] as string) };
}

test('a failed check ends the process as a panic does', () => {
  const { status, line } = run(`setTimeout(() => check(false, 'one and one is two'))`);
  equal(status, 2);
  equal(line.level, 'fatal');
  match(line.error, /one and one is two/);
});

test('an unhandled rejection does the same', () => {
  const { status, line } = run(`Promise.reject(new Error('unheard'))`);
  equal(status, 2);
  equal(line.error, 'unheard');
});

test('a disk failure has its own exit code', () => {
  equal(run(`setTimeout(() => { throw new DiskFailure('EIO', '/x', 'no disk'); })`).status, 74);
});
