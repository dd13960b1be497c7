/**
 * Starts one member of either kind with flags for its log, and describes what became of it: how it ended, what it
 * refused, which files there are, and what the lines look like.
 */
import { spawn } from 'node:child_process';
import { mkdirSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { freePort } from '../../../bench/servers.js';
import { root } from '../../../tools/run.js';
import { goProgram } from '../../harness/programs.js';

const startMs = 180_000;
const pollMs = 20;
const megabyte = 1 << 20;

/** In the flags, `LOG` is a file in a directory that exists. `full` creates it with nearly a megabyte in it. */
export const cases = [
  { name: 'default', flags: [] },
  { name: 'console', flags: ['--log-format=console'] },
  { name: 'stdout', flags: ['--log-outputs=stdout'] },
  { name: 'level error', flags: ['--log-level=error'] },
  { name: 'nowhere', flags: ['--log-outputs=/dev/null'] },
  { name: 'file', flags: ['--log-outputs=LOG'] },
  { name: 'file and streams', flags: ['--log-outputs=LOG,stdout,stderr'] },
  { name: 'rotation', full: true, flags: ['--log-outputs=LOG', rotation({ maxsize: 1 })] },
  { name: 'rotation, compressed', full: true, flags: ['--log-outputs=LOG', rotation({ maxsize: 1, compress: true })] },
  { name: 'rotation and stderr', flags: ['--log-outputs=LOG,stderr', rotation({ maxsize: 1 })] },
  { name: 'rotation in a new directory', flags: ['--log-outputs=LOG.d/new/q.log', rotation({ maxsize: 1 })] },
  { name: 'missing directory', flags: ['--log-outputs=LOG.d/new/q.log'] },
  { name: 'unknown format', flags: ['--log-format=xml'] },
  { name: 'unknown logger', flags: ['--logger=log4j'] },
  { name: 'unknown level', flags: ['--log-level=loud'] },
  { name: 'default and another', flags: ['--log-outputs=default,stdout'] },
  { name: 'journal and another', flags: ['--log-outputs=systemd/journal,stdout'] },
  { name: 'rotation without a file', flags: [rotation({})] },
  { name: 'rotation of two files', flags: ['--log-outputs=LOG,LOG2', rotation({})] },
  { name: 'rotation, no JSON', flags: ['--log-outputs=LOG', '--enable-log-rotation', '--log-rotation-config-json=x'] },
  {
    name: 'rotation, half JSON',
    flags: ['--log-outputs=LOG', '--enable-log-rotation', '--log-rotation-config-json={'],
  },
  { name: 'rotation, text for a number', flags: ['--log-outputs=LOG', rotation({ maxsize: '1' })] },
  { name: 'rotation, fraction', flags: ['--log-outputs=LOG', rotation({ maxage: 1.5 })] },
  { name: 'rotation, number for a switch', flags: ['--log-outputs=LOG', rotation({ compress: 1 })] },
];

function rotation(config) {
  return `--enable-log-rotation=true --log-rotation-config-json=${JSON.stringify(config)}`;
}

export async function outcome(kind, dir, { flags, full = false }) {
  const logs = join(dir, 'logs');
  mkdirSync(logs, { recursive: true });
  const path = join(logs, 'q.log');
  if (full) writeFileSync(path, `${'x'.repeat(megabyte - 20)}\n`, { mode: 0o640 });
  const [port, peerPort] = [await freePort(), await freePort()];
  const [client, peer] = [`http://127.0.0.1:${port}`, `http://127.0.0.1:${peerPort}`];
  const own = kind === 'etcd' ? [goProgram('etcd')] : [process.execPath, join(root, 'bin', 'quorate.js')];
  const [command, ...before] = own;
  const child = spawn(command, [
    ...before,
    ...['--data-dir', join(dir, 'data'), '--listen-client-urls', client, '--advertise-client-urls', client],
    ...['--listen-peer-urls', peer, '--initial-advertise-peer-urls', peer, '--initial-cluster', `default=${peer}`],
    ...flags.flatMap((flag) => flag.split(' ')).map((flag) => flag.replaceAll('LOG', path)),
  ]);
  const printed = { stdout: '', stderr: '' };
  for (const name of ['stdout', 'stderr']) {
    child[name].on('data', (chunk) => {
      printed[name] += chunk;
    });
  }
  let ended;
  const closed = new Promise((resolve) => child.on('close', resolve));
  child.on('exit', (code, signal) => {
    ended = code ?? signal;
  });
  const refused = await startOrEnd(client, () => ended !== undefined);
  if (refused) await closed;
  else if (full)
    await rotated(
      logs,
      flags.some((flag) => flag.includes('"compress":true')),
    );
  // Before the end, because a Go member logs errors as it stops.
  const streams = { stdout: shapes(printed.stdout), stderr: shapes(printed.stderr) };
  child.kill('SIGTERM');
  await closed;
  const plain = (text) => text.replaceAll(path, 'LOG').replaceAll(dir, 'DIR');
  const refusal = refused && { code: ended, error: plain(errorIn(printed.stderr)) };
  return { refusal, ...streams, files: filesIn(logs) };
}

/** Returns true if the process ended instead. */
async function startOrEnd(url, hasEnded) {
  for (const deadline = Date.now() + startMs; Date.now() < deadline; await sleep(pollMs)) {
    if (hasEnded()) return true;
    const answer = await fetch(`${url}/health`).catch(() => undefined);
    if (answer?.ok) return false;
  }
  throw new Error('the server neither started nor ended');
}

async function rotated(logs, compressed) {
  const isOld = (name) => (compressed ? name.endsWith('.gz') : name !== 'q.log');
  const isDone = () => readdirSync(logs).some(isOld) && !(compressed && readdirSync(logs).some(isPlainOld));
  for (const deadline = Date.now() + startMs; !isDone(); await sleep(pollMs))
    if (Date.now() > deadline) throw new Error('the log was not rotated');
}

const isPlainOld = (name) => name !== 'q.log' && name.endsWith('.log');

/** The reason of a refusal: the last `error` of a line, or the text of a panic. */
function errorIn(stderr) {
  const lines = stderr.split('\n').filter((line) => line !== '');
  const panic = lines.find((line) => line.startsWith('panic:'));
  if (panic !== undefined) return panic;
  const errors = lines.filter((line) => line.startsWith('{')).map((line) => JSON.parse(line).error);
  return errors.findLast((error) => error !== undefined) ?? '';
}

/** What kinds of lines a text has. */
function shapes(text) {
  const found = new Set();
  for (const line of text.split('\n')) {
    if (line.startsWith('{"level":')) found.add('json');
    else if (/^\d{4}-\d\d-\d\dT[\d:.]+(Z|[+-]\d{4})\t(info|warn)\t([a-z.]+\t)?\S+:\d+\t/.test(line))
      found.add('console');
  }
  return [...found].sort();
}

const filesIn = (dir) =>
  readdirSync(dir, { recursive: true })
    .sort()
    .filter((name) => statSync(join(dir, name)).isFile())
    .map((name) => {
      const mode = (statSync(join(dir, name)).mode & 0o777).toString(8);
      const lines = name.endsWith('.gz') ? [] : shapes(readFileSync(join(dir, name), 'utf8'));
      return `${name.replace(/\d/g, '0')} ${mode} ${lines}`;
    });
