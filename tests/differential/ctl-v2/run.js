/**
 * Types the same command lines to Debian's etcdctl 3.4 and to quoratectl, both with `ETCDCTL_API=2`, and compares what they
 * print and how they end. Each of them talks to an etcd 3.4 and to a Quorate member of its own.
 *
 * `node tests/differential/ctl-v2/run.js [--only TEXT] [--show]`: as for `tests/differential/ctl/run.js`. The command lines are in `scripts/`;
 * `tests/differential/ctl/script.js` says how they are written.
 */
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { parseArgs } from 'node:util';
import { Certificates } from '../../harness/certificates.js';
import { Member } from '../../harness/member.js';
import { commandOf, goProgram, root } from '../../harness/programs.js';
import { processScope, tempDir } from '../../harness/scope.js';
import { differencesOf } from '../ctl/compare.js';
import { readScript } from '../ctl/script.js';
import { Shell } from '../ctl/shell.js';
import { sameIds } from '../twin/members.js';
import { tryBackups } from './backups.js';
import { tryCopy } from './copy.js';
import { masked } from './mask.js';

const { values: options } = parseArgs({
  options: { only: { type: 'string', default: '' }, show: { type: 'boolean', default: false } },
});
const scripts = join(root, 'tests', 'differential', 'ctl-v2', 'scripts');
const work = tempDir(processScope);
const programs = {
  etcdctl: goProgram('etcdctl-3.4'),
  quoratectl: commandOf('quoratectl').join(' '),
};
for (const [name, command] of Object.entries(programs)) writePatient(join(work, name), command);
const certificates = new Certificates(tempDir(processScope));

/** The first pair is the model of the others. */
const pairs = [
  { program: 'etcdctl', server: 'etcd' },
  { program: 'etcdctl', server: 'quorate' },
  { program: 'quoratectl', server: 'etcd' },
  { program: 'quoratectl', server: 'quorate' },
];
const counts = { lines: 0, deliberate: 0, wrong: 0 };
for (const name of readdirSync(scripts).filter((each) => each.includes(options.only)))
  await play(basename(name, '.sh'));
if ('backups'.includes(options.only)) {
  const folders = Object.fromEntries(Object.keys(programs).map((name) => [name, join(work, name)]));
  const faults = await tryBackups({ work, programs: folders });
  faults.push(...(await tryCopy(folders.quoratectl)));
  for (const fault of faults) {
    counts.wrong++;
    console.log(fault);
  }
}
console.log(`${counts.lines} command lines, ${counts.deliberate} of them different on purpose; ${counts.wrong} wrong`);
process.exit(counts.wrong === 0 ? 0 : 1);

/** Both programs are called `etcdctl` in the scripts. By default, they give up after 2 s, which a busy machine may need. */
function writePatient(folder, command) {
  mkdirSync(folder);
  const script = `#!/bin/sh\nexec ${command} --timeout 100s --total-timeout 100s "$@"\n`;
  writeFileSync(join(folder, 'etcdctl'), script, { mode: 0o755 });
}

async function play(name) {
  const places = await Promise.all(pairs.map((pair) => placeFor(pair, name)));
  // All servers share the file of their certificate, so none starts before the last one was created.
  await Promise.all(places.map(({ server }) => server.start().ready()));
  const text = readFileSync(join(scripts, `${name}.sh`), 'utf8');
  for (const step of readScript(text, { flag: '-o', formats: ['simple', 'extended', 'json'] })) {
    const outcomes = await Promise.all(places.map(({ shell }) => shell.run(step)));
    judge(name, step, outcomes.map(masked));
  }
  await Promise.all(places.map(({ server }) => server.stop('SIGKILL')));
}

async function placeFor({ program, server: kind }, name) {
  const dir = join(work, `${name}-${program}-${kind}`);
  mkdirSync(dir);
  const server = await Member.create(processScope, {
    ...sameIds,
    program: kind === 'etcd' ? 'etcd-3.4' : kind,
    dataDir: join(dir, 'data'),
    flags: ['--enable-v2'],
    ...(name === 'secure' && { certificates }),
  });
  const variables = { url: server.url, ETCDCTL_API: '2', certificates: certificates.dir };
  return { server, shell: new Shell(join(work, program), dir, server.endpoint, variables) };
}

/** quoratectl may differ on purpose, but no server may. */
function judge(name, step, [model, ...others]) {
  counts.lines++;
  if (options.show) console.log(`${step.line}\n${model.stdout}${model.stderr}`);
  if (step.differs !== undefined) counts.deliberate++;
  for (const [i, outcome] of others.entries()) {
    const { program, server } = pairs[i + 1];
    const mayDiffer = step.differs !== undefined && program === 'quoratectl';
    const differences = differencesOf(model, outcome);
    if (differences.length > 0 === mayDiffer) continue;
    counts.wrong++;
    console.log(`DIFFERENCE in ${name}, ${program} and ${server}: ${step.line}`);
    for (const line of aroundFirstChange(differences)) console.log(`  ${line}`);
    if (differences.length === 0) console.log('  both do the same now: remove "differs" from this line');
  }
}

/** Help texts are long. The differences come in pairs. */
function* aroundFirstChange(differences) {
  for (let i = 0; i < differences.length; i += 2) {
    const [their, our] = differences.slice(i, i + 2);
    const head = their.indexOf('"');
    const at = [...their].findIndex((char, place) => place >= head && char !== our[place + our.indexOf('"') - head]);
    for (const text of [their, our]) yield `${text.slice(0, head)}${text.slice(Math.max(head, at - 100), at + 200)}`;
  }
}
