// Proves: on a terminal, a start ends with plain lines, and their command works. Every kind of failed start logs
// `what-to-do`. Without a terminal, there are only log lines.
import { doesNotMatch, equal, match, ok } from 'node:assert/strict';
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { after, type TestContext, test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { shellWord } from '../../base/text/shell-word.js';
import { freePorts } from '../../net/fixtures/free-ports.js';

const binary = fileURLToPath(new URL('../../../bin/quorate.js', import.meta.url));
const dir = mkdtempSync(join(tmpdir(), 'quorate-terminal-'));
after(() => rmSync(dir, { recursive: true, force: true, maxRetries: 5 }));
const env = { PATH: `${dirname(process.execPath)}:/usr/bin:/bin`, ETCDCTL_COMMAND_TIMEOUT: '60s' };
const skip = process.platform !== 'linux' && 'needs the script command of util-linux';

const port = await freePorts(4);
const urlAt = (offset: number) => `http://127.0.0.1:${port + offset}`;
const urlFlags = [
  `--listen-client-urls=${urlAt(0)}`,
  `--advertise-client-urls=${urlAt(0)}`,
  `--listen-peer-urls=${urlAt(1)}`,
];

function start(flags: readonly string[], { onTerminal = false, columns = 80, variables = {} } = {}) {
  const words = [process.execPath, binary, ...urlFlags, ...flags];
  const [program = '', ...args] = onTerminal
    ? ['script', '-qec', `stty cols ${columns}; exec ${words.map(shellWord).join(' ')}`, '/dev/null']
    : words;
  const child = spawn(program, args, { cwd: mkdtempSync(join(dir, 'run-')), env: { ...env, ...variables } });
  const run = { child, output: '', closed: once(child, 'close') };
  for (const stream of [child.stdout, child.stderr])
    stream.on('data', (chunk: Buffer) => {
      run.output += String(chunk).replaceAll('\r', '');
    });
  return run;
}

/** Starts a member on a terminal, and runs the command of its summary in another directory. */
async function trySummary(context: TestContext, flags: readonly string[]) {
  const run = start(flags, { onTerminal: true });
  context.after(async () => {
    run.child.stdin.write('\x03');
    await run.closed;
  });
  while (!run.output.includes('endpoint status\n')) {
    ok(run.child.exitCode === null, run.output);
    await Promise.race([once(run.child.stdout, 'data'), run.closed]);
  }
  const [line = ''] = /^.* endpoint status$/m.exec(run.output) ?? [];
  const { status, stdout, stderr } = spawnSync('sh', ['-c', line], { env, cwd: dir, encoding: 'utf8' });
  equal(status, 0, stderr);
  return { summary: run.output, stdout };
}

test('a start on a terminal ends with its URLs and a command that works', { skip }, async (context) => {
  const { summary, stdout } = await trySummary(context, []);
  ok(summary.includes(`  Clients:    ${urlAt(0)}\n  Dashboard:  ${urlAt(0)}/ui/\n`), summary);
  ok(stdout.startsWith(urlAt(0)), stdout);
});

test('the command also works with a relative Unix socket', { skip }, async (context) => {
  const { stdout } = await trySummary(context, ['--listen-client-urls=unix://localhost:1234']);
  match(stdout, /^unix:\/\/\/.*localhost:1234, /);
});

const file = join(dir, 'file');
writeFileSync(file, '');
const both = join(dir, 'both');
for (const name of ['member', 'proxy']) mkdirSync(join(both, name), { recursive: true });
const busy = createServer().listen(port + 2, '127.0.0.1');
after(() => busy.close());

const failures: readonly (readonly [name: string, flags: string[], whatToDo: RegExp, variables?: object])[] = [
  ['a busy port', [`--listen-client-urls=${urlAt(2)}`], /stop the program that uses this port/],
  ['a file as the data directory', [`--data-dir=${file}`], /set --data-dir/],
  ['a directory of two kinds', [`--data-dir=${both}`], /move the folder proxy/],
  ['missing data', ['--require-data'], /check --data-dir/],
  ['an invalid value', ['--heartbeat-interval=0'], /--check-config/],
  ['an invalid value at the level error', ['--log-level=error', '--heartbeat-interval=900'], /--check-config/],
  [
    'an empty backup key at the level error',
    ['--log-level=error', '--backup-to=b', `--backup-encryption-key-file=${file}`],
    /--backup-/,
  ],
  ['a variable and its flag', ['--name=a'], /--check-config/, { ETCD_NAME: 'b' }],
  ['a log that cannot be opened', [`--log-outputs=${dir}/none/log`], /--log-outputs/],
  ['no certificate', [`--listen-client-urls=https://127.0.0.1:${port}`], /TLS flags/],
  ['another name in the cluster', [`--initial-cluster=other=${urlAt(1)}`], /--initial-cluster/],
  [
    'a cluster that is down',
    [
      '--initial-cluster-state=existing',
      `--initial-advertise-peer-urls=${urlAt(1)}`,
      `--initial-cluster=default=${urlAt(1)},b=${urlAt(3)}`,
    ],
    /start the other members/,
  ],
];

for (const [name, flags, whatToDo, variables = {}] of failures)
  test(`${name} ends with what to do`, { skip }, async () => {
    const logged = start(flags, { variables });
    equal((await logged.closed)[0], 1, logged.output);
    const lines = logged.output
      .trim()
      .split('\n')
      .map((line) => JSON.parse(line));
    match(lines.at(-1)['what-to-do'] ?? '', whatToDo, logged.output);
    const shown = start(flags, { variables, onTerminal: true });
    await shown.closed;
    match(shown.output, /\}\n\nError: .+\nWhat to do: .+\n\n$/);
  });

test('a terminal without a window gets only log lines', { skip }, async () => {
  const run = start(['--require-data'], { onTerminal: true, columns: 0 });
  await run.closed;
  match(run.output, /^(\{.*\}\n)+$/);
});

test('on a terminal, an unknown flag is named after the usage', { skip }, async () => {
  const [logged, shown] = [start(['--nmae=a']), start(['--nmae=a'], { onTerminal: true })];
  await Promise.all([logged.closed, shown.closed]);
  doesNotMatch(logged.output, /What to do/);
  match(shown.output, /Usage:.*\nError: .*nmae.*\nWhat to do: [^\n]+\n\n$/s);
});
