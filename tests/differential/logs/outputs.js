/**
 * Starts one member of either kind with flags for its log, and describes what became of it: how it ended, what it
 * refused, which files there are, and what the lines look like.
 */
import { mkdirSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Member } from '../../harness/member.js';
import { pageOf } from '../../harness/page.js';
import { processScope } from '../../harness/scope.js';
import { waitFor } from '../../harness/wait.js';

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
  const words = flags.flatMap((flag) => flag.split(' ')).map((flag) => flag.replaceAll('LOG', path));
  const member = await Member.create(processScope, { program: kind, dir, flags: words });
  const printed = member.start().process;
  await waitFor(`${kind} to start or end`, () => !printed.isRunning || pageOf(member.port, '/health', 10_000));
  const refused = !printed.isRunning;
  if (!refused && full)
    await rotated(
      logs,
      flags.some((flag) => flag.includes('"compress":true')),
    );
  // Before the end, because a Go member logs errors as it stops.
  const streams = { stdout: shapes(printed.stdout), stderr: shapes(printed.stderr) };
  const code = await member.stop();
  const plain = (text) => text.replaceAll(path, 'LOG').replaceAll(dir, 'DIR');
  const refusal = refused && { code, error: plain(errorIn(printed.stderr)) };
  return { refusal, ...streams, files: filesIn(logs) };
}

async function rotated(logs, compressed) {
  const isOld = (name) => (compressed ? name.endsWith('.gz') : name !== 'q.log');
  const isDone = () => readdirSync(logs).some(isOld) && !(compressed && readdirSync(logs).some(isPlainOld));
  await waitFor('the rotation of the log', isDone);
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
