// Proves: log files get every line in order, also the last ones of a process; lines go on in a new file after another
// program moved the old one away; a rotated file keeps its mode; and a full disk costs lines, but nothing else.
import { deepEqual, equal, match, ok } from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { chmodSync, existsSync, mkdtempSync, readdirSync, readFileSync, renameSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { pathToFileURL } from 'node:url';
import { until } from '../../net/fixtures/peers.js';
import { type LogSettings, openLogger } from './open-logger.js';

const dir = mkdtempSync(join(tmpdir(), 'quorate-log-file-'));
// Loggers keep their files open, and Windows cannot delete those.
if (process.platform !== 'win32') after(() => rmSync(dir, { recursive: true }));

const settings = (path: string, more: Partial<LogSettings> = {}): LogSettings => {
  return { level: 'info', format: 'json', outputs: [path], ...more };
};
const messages = (path: string): unknown[] =>
  textOf(path)
    .split('\n')
    // The last line is empty, or still being written.
    .slice(0, -1)
    .map((line) => JSON.parse(line).msg);
const numbers = (from: number, to: number) => Array.from({ length: to - from }, (_, i) => `line ${from + i}`);

/**
 * Reads a file, or returns an empty string if it is missing. Checking first would race with the thread that renames it.
 */
function textOf(path: string): string {
  try {
    return readFileSync(path, 'utf8');
  } catch (cause) {
    if ((cause as NodeJS.ErrnoException).code === 'ENOENT') return '';
    throw cause;
  }
}

test('lines follow a file that was moved away', async () => {
  const path = join(dir, 'followed.log');
  const log = openLogger(settings(path));
  for (const line of numbers(0, 500)) log.info(line);
  await until(() => messages(path).length === 500, 'all lines');
  renameSync(path, `${path}.1`);
  log.reopen();
  log.info('new');
  await until(() => messages(path).length > 0, 'the new file');
  deepEqual(messages(path), ['new']);
  deepEqual(messages(`${path}.1`), numbers(0, 500));
});

test('a file is rotated when it is full', async () => {
  const path = join(dir, 'rotated', 'q.log');
  const rotation = { bytesMax: 2000, filesMax: 2, daysMax: 0, localTime: false, compress: false };
  const log = openLogger(settings(path, { rotation }));
  const hasModes = process.platform !== 'win32';
  if (hasModes) equal(statSync(path).mode & 0o777, 0o600);
  if (hasModes) chmodSync(path, 0o640);
  const old = () => readdirSync(join(dir, 'rotated')).filter((name) => name !== 'q.log');
  for (const line of numbers(0, 100)) {
    log.info(line);
    await until(() => messages(path).at(-1) === line, line);
    ok(statSync(path).size <= rotation.bytesMax);
  }
  await until(() => old().length === 2, 'only two old files');
  for (const name of old()) match(name, /^q-\d{4}-\d\d-\d\dT\d\d-\d\d-\d\d\.\d{3}\.log$/);
  const kept = [...old().sort(), 'q.log'].flatMap((name) => messages(join(dir, 'rotated', name)));
  deepEqual(kept, numbers(100 - kept.length, 100));
  if (hasModes) equal(statSync(path).mode & 0o777, 0o640);
});

/** Runs `code` in a process of its own, with `log` writing to `path`. */
function run(path: string, code: string, stdio: 'pipe' | number = 'pipe') {
  const url = pathToFileURL(join(import.meta.dirname, 'open-logger.js')).href;
  const program = `import { openLogger } from ${JSON.stringify(url)};
    const log = openLogger(${JSON.stringify(settings(path))}); ${code}`;
  return spawnSync(process.execPath, ['--input-type=module', '--eval', program], {
    encoding: 'utf8',
    stdio: ['ignore', 'pipe', stdio],
  });
}

test('the last lines of a process are written', () => {
  const endings = {
    exit: 'process.exit(3)',
    signal: "log.flush(); process.kill(process.pid, 'SIGKILL')",
    fault: "throw new Error('fault')",
  };
  for (const [name, ending] of Object.entries(endings)) {
    const path = join(dir, `${name}.log`);
    // The first line is being written when the others arrive.
    run(
      path,
      `log.info('line 0'); setImmediate(() => { for (let i = 1; i < 200; i++) log.info('line ' + i); ${ending} })`,
    );
    deepEqual(messages(path), numbers(0, 200), name);
  }
});

test('a full disk costs the lines that do not fit, and nothing else', { skip: !existsSync('/dev/full') }, () => {
  const { status, stdout } = run('/dev/full', `log.info('lost'); setTimeout(() => console.log('alive'), 50)`);
  deepEqual([status, stdout], [0, 'alive\n']);
});
