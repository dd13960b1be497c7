// Proves: the program ends as etcd does, with the same exit codes, the same reaction to signals, and a one-line error
// if it cannot start.
import { deepEqual, equal, match } from 'node:assert/strict';
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';

const program = new URL('./quorate.js', import.meta.url).href;

/** An empty member that is ready at once and stops when told to. */
const member = `{ ready: Promise.resolve(), stopped: new Promise(() => setInterval(() => {}, 1000)), stop: async () => log.info('stopped') }`;

let dir = '';
before(() => {
  dir = mkdtempSync(join(tmpdir(), 'quorate-program-'));
});
after(() => rmSync(dir, { recursive: true, force: true }));

/**
 * Runs the real program with `start` in place of the member. `start` is an expression that may use `config` and `log`.
 */
function launch(args: readonly string[], start = member): ChildProcess {
  const code = `import { main } from '${program}'; await main(['quorate', ...process.argv.slice(1)], async (config, log) => { await new Promise(setImmediate); log.info('ready to serve client requests'); return ${start}; });`;
  return spawn(process.execPath, ['--input-type=module', '-e', code, '--', ...args], { cwd: dir, env: {} });
}

type Ended = { readonly status: number | null; readonly signal: string | null; readonly stderr: string };

const ready = 'ready to serve';

/** Waits for the process to end. Calls `act` once, when `mark` has been logged. */
async function end(child: ChildProcess, act: () => void = () => {}, mark = ready): Promise<Ended> {
  let stderr = '';
  child.stderr?.on('data', (chunk: Buffer) => {
    const before = stderr.includes(mark);
    stderr += chunk;
    if (!before && stderr.includes(mark)) act();
  });
  const [status, signal] = await once(child, 'close');
  return { status, signal, stderr };
}

const failing = (error: string) => `await Promise.reject(Object.assign(new Error('node says'), ${error}))`;
const lastError = (ended: Ended): unknown => JSON.parse(ended.stderr.trim().split('\n').at(-1) ?? '').error;

const withSignals = { skip: process.platform === 'win32' && 'Windows has no signals' };

describe('the program', { concurrency: true }, () => {
  for (const signal of ['SIGTERM', 'SIGINT'] as const) {
    test(`${signal}: the program stops cleanly, then ends by the signal`, withSignals, async () => {
      const child = launch([`--name=${signal}`]);
      const ended = await end(child, () => child.kill(signal));
      deepEqual([ended.status, ended.signal], [null, signal]);
      match(
        ended.stderr,
        /"msg":"received signal; shutting down","signal":"(terminated|interrupt)"\}\n.*"msg":"stopped"/,
      );
    });
  }

  test('a second signal ends the program even if the member does not stop', withSignals, async () => {
    const child = launch(['--name=slow'], member.replace("log.info('stopped')", 'new Promise(() => {})'));
    void end(child, () => child.kill('SIGTERM'));
    const ended = await end(child, () => child.kill('SIGINT'), 'received signal');
    equal(ended.signal, 'SIGINT');
  });

  test('on Windows, the program stops cleanly on a signal from itself', async () => {
    const signals = new URL('../../host/process/signals.js', import.meta.url);
    const raising = `import('${signals}').then(({ raise }) => setImmediate(raise, 'SIGTERM'))`;
    const start = `(Object.defineProperty(process, 'platform', { value: 'win32' }), ${raising}, ${member})`;
    const ended = await end(launch(['--name=windows'], start));
    deepEqual([ended.status, ended.stderr.includes('"msg":"stopped"')], [143, true]);
  });

  test('a busy port', async () => {
    const error = `{ code: 'EADDRINUSE', syscall: 'listen', address: '127.0.0.1', port: 2379 }`;
    const ended = await end(launch(['--name=busy'], failing(error)));
    equal(ended.status, 1);
    equal(lastError(ended), 'listen tcp 127.0.0.1:2379: bind: address already in use');
    match(ended.stderr, /"level":"fatal".*"msg":"discovery failed"/);
  });

  test('the program exits with 0 when its member was removed', async () => {
    const ended = await end(
      launch(['--name=gone'], '{ ready: Promise.resolve(), stopped: Promise.resolve(), stop: async () => {} }'),
    );
    equal(ended.status, 0);
  });

  test('a data directory that is a file is refused', async () => {
    writeFileSync(join(dir, 'file'), '');
    const ended = await end(launch(['--data-dir=file']));
    equal(ended.status, 1);
    // On Windows, Node's errors name the whole path.
    match(String(lastError(ended)), /^readdirent (.:\\.*\\)?file: not a directory$/);
  });

  test('a data directory of both a member and a proxy is refused', async () => {
    for (const use of ['member', 'proxy']) mkdirSync(join(dir, 'both', use), { recursive: true });
    const ended = await end(launch(['--data-dir=both']));
    equal(ended.status, 1);
    equal(ended.stderr.includes('both member and proxy directories exist'), true);
  });

  test('the program waits for a data directory that is in use', async () => {
    const first = launch(['--name=shared']);
    const second = new Promise<Ended>((resolve) => {
      void end(first, () => {
        const child = launch(['--name=shared']);
        void end(child, () => first.kill('SIGKILL'), 'flocked by another process');
        resolve(end(child, () => child.kill('SIGTERM')));
      });
    });
    equal((await second).signal, 'SIGTERM');
  });

  test('a log file that cannot be opened is reported', async () => {
    const path = join(dir, 'missing', 'log');
    const ended = await end(launch([`--log-outputs=${path}`]));
    equal(ended.status, 1);
    equal(lastError(ended), `open sink ${JSON.stringify(path)}: open ${path}: no such file or directory`);
  });

  test('unknown flags are refused', async () => {
    const ended = await end(launch(['--nope']));
    equal(ended.status, 2);
    match(ended.stderr, /^flag provided but not defined: -nope\nUsage:\n/);
  });
});
