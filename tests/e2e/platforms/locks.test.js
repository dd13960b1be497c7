// Proves: on a build of Node for musl and in Deno, a member keeps every other container out of its data directory, and
// stays out of theirs.
import { equal, match } from 'node:assert/strict';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { Member } from '../../harness/member.js';
import { run, startProcess } from '../../harness/processes.js';
import { commandOf, root } from '../../harness/programs.js';
import { requireRoot } from '../../harness/root.js';
import { tempDir } from '../../harness/scope.js';
import { runtimes } from '../packages/tools.js';
import { muslNode } from './musl.js';

/** Runs a command with the files by which programs recognize Alpine and musl. */
function onAlpine(t, command) {
  requireRoot('to overlay /etc');
  const etc = join(tempDir(t), 'etc');
  mkdirSync(etc);
  writeFileSync(join(etc, 'alpine-release'), '3.22.0\n');
  writeFileSync(join(etc, 'ldd'), 'musl\n');
  const script =
    'mount -t overlay overlay -o "lowerdir=$0:/etc" /etc && mount --bind /etc/ldd /usr/bin/ldd && exec "$@"';
  return ['unshare', '--mount', 'sh', '-c', script, etc, ...command];
}

const bin = (program) => join(root, 'bin', `${program}.js`);
const commands = {
  glibc: (_, program) => commandOf(program),
  musl: (t, program) => onAlpine(t, [...muslNode(), bin(program)]),
  Deno: (_, program) => [...runtimes.Deno(), bin(program)],
};

for (const pair of ['musl musl', 'musl glibc', 'glibc musl', 'Deno Deno', 'Deno glibc', 'glibc Deno']) {
  const [first, second] = pair.split(' ');
  test(`a member on ${first} keeps out a container on ${second}`, async (t) => {
    const member = await Member.create(t, { env: { DENO_NO_UPDATE_CHECK: '1' } });
    member.wrap = () => [...commands[first](t, 'quorate'), ...member.allFlags];
    await member.start().ready();
    const { pid } = member.process;
    equal(readFileSync(`/proc/${pid}/maps`, 'utf8').includes('ld-musl'), first === 'musl');
    await member.connect().put('key', 'value');

    const container = (program) => ['unshare', '--net', ...commands[second](t, program)];
    const urls = ['listen-client-urls=unix://c:1', 'advertise-client-urls=unix://c:1', 'listen-peer-urls=unix://p:1'];
    const flags = [...urls, `data-dir=${member.dataDir}`].map((flag) => `--${flag}`);
    const other = startProcess(t, [...container('quorate'), ...flags], { cwd: tempDir(t) });
    const warning = await other.logged('db file is flocked by another process, or taking too long');
    equal(warning['used-by'], `process ${pid}`);
    await other.stop('SIGKILL');
    const tool = await run([...container('quorateutl'), 'verify', `--data-dir=${member.dataDir}`]);
    match(tool.stderr, /is in use by process/);

    await member.restart('SIGKILL');
    equal((await member.connect().get('key')).text(), 'value');
  });
}
