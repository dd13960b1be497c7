// @ts-check
/**
 * What `backup list` and `backup restore` cost as a chain grows. A real chain gets the file names of a cluster with 100
 * writes a second at the default intervals, as hard links. It needs Linux and GNU time.
 *
 *     node bench/backup-retention.js [--days 3,30] [--program quorate-2b833e84]
 */
import { copyFileSync, linkSync, mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { readChains } from '../dist/backup/chain.js';
import { changesName, snapshotName, subfolderOf } from '../dist/backup/format/names.js';
import { ctlCommand, folderPlace, untilSaved } from '../tests/harness/backup-places.js';
import { startMember } from '../tests/harness/member.js';
import { outputOf, run } from '../tests/harness/processes.js';
import { commandOf } from '../tests/harness/programs.js';
import { processScope, tempDir } from '../tests/harness/scope.js';

const { values: options } = parseArgs({
  options: { days: { type: 'string', default: '3,30' }, program: { type: 'string', default: 'quorate' } },
});
const [filesPerDay, filesPerSnapshot, entriesPerFile] = [43_200, 10_800, 200];

const place = folderPlace(processScope);
const member = await startMember(processScope, {
  program: options.program,
  flags: [...place.flags, '--backup-verify-interval=0'],
});
await untilSaved(member);
await outputOf(ctlCommand(member, 'put', 'a', '1'));
const time = new Date().toISOString();
await outputOf(ctlCommand(member, 'put', 'a', '2'));
await untilSaved(member);
await member.stop();
const [{ name, info, head }] = await readChains(place.repository);
if (head === undefined) throw new Error('the chain has no change file');

let source = join(place.name, head.path);
let files = 0;
for (const days of options.days.split(',').map(Number)) {
  while (files < days * filesPerDay) addFile(head, ++files);
  await measure(days, 'list');
  for (const point of ['--revision=2', `--time=${time}`])
    await measure(days, 'restore', point, `--data-dir=${tempDir(processScope)}`);
}

/** @type {(after: import('../dist/backup/format/names.js').ChangeSpan, n: number) => void} */
function addFile(after, n) {
  const index = after.index + n * entriesPerFile;
  const span = { ...after, index, first: index - entriesPerFile + 1, revision: index, timeMs: after.timeMs + 2000 * n };
  const folder = join(place.name, name, 'changes', info?.format === 1 ? '' : subfolderOf(index));
  const path = join(folder, changesName(span));
  if (subfolderOf(index) !== subfolderOf(span.first - 1)) mkdirSync(folder, { recursive: true });
  if (n % filesPerSnapshot !== filesPerSnapshot / 2) return linkSync(source, path);
  // A file takes only so many links.
  copyFileSync(source, path);
  source = path;
  linkSync(source, join(place.name, name, 'snapshots', snapshotName(span)));
}

/** @type {(days: number, command: string, ...args: string[]) => Promise<void>} */
async function measure(days, command, ...args) {
  const { code, stderr } = await run([
    '/usr/bin/time',
    '-f',
    '%M %U %S',
    ...commandOf('quorateutl', 'backup', command, place.name, ...args),
  ]);
  if (code !== 0) throw new Error(stderr);
  const [kib, user, system] = stderr.trim().split(/\s/).slice(-3).map(Number);
  console.log(
    `${days} days, ${command} ${args[0]?.split('=')[0] ?? ''}: ${kib >> 10} MiB, ${(user + system).toFixed(2)} s of CPU`,
  );
}
