/**
 * Types the same command lines to Go's etcdctl and to quoratectl, each with a server of its own, and compares what they
 * print and how they end.
 *
 * `node tests/differential/ctl/run.js [--only TEXT] [--show]`: `--only` picks the scripts whose name contains a text, and `--show`
 * prints every command line with its output. The command lines are in `scripts/`; see `script.js`.
 */
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { basename, join } from 'node:path';
import { parseArgs } from 'node:util';
import { commandOf, root } from '../../harness/programs.js';
import { processScope, tempDir } from '../../harness/scope.js';
import { fastFlags, startTwin } from '../twin/members.js';
import { differencesOf } from './compare.js';
import { readScript } from './script.js';
import { Shell } from './shell.js';

const { values: options } = parseArgs({
  options: { only: { type: 'string', default: '' }, show: { type: 'boolean', default: false } },
});
const here = join(root, 'tests', 'differential', 'ctl');
const work = tempDir(processScope);
const kinds = ['etcdctl', 'quoratectl'];
buildPrograms();

const scripts = readdirSync(join(here, 'scripts')).filter((name) => name.includes(options.only));
const counts = { lines: 0, deliberate: 0, wrong: 0 };
await Promise.all(Array.from({ length: availableParallelism() }, worker));
console.log(`${counts.lines} command lines, ${counts.deliberate} of them different on purpose; ${counts.wrong} wrong`);
process.exit(counts.wrong === 0 ? 0 : 1);

/** Both programs are called `etcdctl` in the scripts, so each gets a folder with that name in it. */
function buildPrograms() {
  for (const kind of kinds) {
    mkdirSync(join(work, kind));
    writeFileSync(join(work, kind, 'etcdctl'), patient(commandOf(kind).join(' ')), { mode: 0o755 });
  }
}

/** On a busy machine, a call can take longer than the default of 5 s. A command line may say something else. */
function patient(program) {
  // A shell that completes a command line gives the program nothing else.
  const isOwn = '[ -n "$ETCDCTL_COMMAND_TIMEOUT" ] || [ "$1" = __complete ]';
  return `#!/bin/sh\n${isOwn} || set -- --command-timeout=1m0s "$@"\nexec ${program} "$@"\n`;
}

async function worker() {
  for (let name = scripts.shift(); name !== undefined; name = scripts.shift()) await play(basename(name, '.sh'));
}

async function play(name) {
  const servers = await Promise.all(kinds.map((kind) => startFor(kind, name)));
  const shells = kinds.map(
    (kind, i) => new Shell(join(work, kind), join(work, `${name}-${kind}`), servers[i].endpoint),
  );
  for (const step of readScript(readFileSync(join(here, 'scripts', `${name}.sh`), 'utf8'))) {
    const [theirs, ours] = await Promise.all(shells.map((shell) => shell.run(step)));
    judge(name, step, theirs, ours);
  }
  await Promise.all(servers.map((server) => server.stop('SIGKILL')));
}

/**
 * Both members advertise the same peer URL. Etcd derives their ids from it and from the token, so the ids are equal. This
 * token gives the id fffff0cc792bb686: members are listed by their ids, and any that joins comes first.
 */
async function startFor(kind, name) {
  const dir = join(work, `${name}-${kind}`);
  mkdirSync(dir);
  const peerUrl = 'http://a.test:2380';
  const ids = [
    `--initial-advertise-peer-urls=${peerUrl}`,
    `--initial-cluster=default=${peerUrl}`,
    '--initial-cluster-token=ctl-575162',
  ];
  return startTwin(processScope, 'etcd', { dataDir: join(dir, 'data'), flags: [...fastFlags, ...ids] });
}

function judge(name, step, theirs, ours) {
  counts.lines++;
  const differences = differencesOf(theirs, ours);
  if (options.show) console.log(`${step.line}\n${theirs.stdout}${theirs.stderr}`);
  if (step.differs !== undefined) counts.deliberate++;
  if (differences.length > 0 === (step.differs !== undefined)) return;
  counts.wrong++;
  console.log(`DIFFERENCE in ${name}: ${step.line}`);
  for (const line of differences) console.log(`  ${line}`);
  if (differences.length === 0) console.log('  both do the same now: remove "differs" from this line');
}
