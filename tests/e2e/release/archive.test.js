// Proves: in a read-only folder on a Debian without Node, the programs of the archive work under all their names, get
// all their arguments and signals, and ignore NODE_OPTIONS.
import { deepEqual, equal, match, ok } from 'node:assert/strict';
import { copyFileSync, existsSync, mkdirSync, readFileSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { version } from '../../../tools/release/targets.js';
import { outputOf, run } from '../../harness/processes.js';
import { commandOf } from '../../harness/programs.js';
import { archiveFolder, freshDebian } from '../../harness/release-artifacts.js';
import { waitFor } from '../../harness/wait.js';
import { backupFlags, checkBackups, checkMember } from './checks.js';
import { Container } from './container.js';
import { sandboxed } from './sandbox.js';

const folder = '/opt/my programs';
const system = {
  root: freshDebian({ after }),
  mounts: [{ from: archiveFolder, to: folder, readOnly: true }],
  user: '1000:1000',
  // Node would refuse to start with the first, and open a debugger for the second.
  env: { PATH: `/usr/local/bin:${folder}`, NODE_OPTIONS: '--require=/missing.js --inspect' },
};
const inSystem = (...args) => run(sandboxed(system, args));

test('the system has neither Node nor libatomic', async () => {
  const found = await outputOf(['find', system.root, '-name', 'node', '-o', '-name', 'libatomic*']);
  equal(found, '');
});

test('each name is its program, and Node takes no flag for its own', async () => {
  const lines = [
    ['quorate', 'quorate', '--version'],
    ['etcd', 'quorate', '--help'],
    ['quoratectl', 'quoratectl', '--help'],
    ['etcdctl', 'quoratectl', 'version'],
    ['quorateutl', 'quorateutl', '-h'],
    ['etcdutl', 'quorateutl', 'version'],
  ];
  const withoutNode = ({ code, stdout, stderr }) => [
    code,
    ...[stdout, stderr].map((text) => text.replace(/^.*Node.*$/gm, '')),
  ];
  for (const [name, program, ...args] of lines) {
    const expected = await run(commandOf(program, ...args));
    // The version line has the name by which the program was called.
    const stdout = expected.stdout.replace(new RegExp(`^${program}(?= version: )`), name);
    deepEqual(withoutNode(await inSystem(name, ...args)), withoutNode({ ...expected, stdout }), name);
  }
  match((await inSystem('etcd', '--env-file=/missing')).stderr, /^flag provided but not defined/);
  ok((await inSystem('etcd', '--version')).stdout.includes(version));
});

test('a link may have any name, and a copy says what it lacks', async () => {
  const bin = join(system.root, 'usr/local/bin');
  symlinkSync(`${folder}/etcdctl`, join(bin, 'first'));
  symlinkSync('first', join(bin, 'second'));
  deepEqual(await inSystem('second', 'version'), await inSystem('etcdctl', 'version'));
  mkdirSync(join(system.root, 'copied/lib'), { recursive: true });
  for (const name of ['etcdctl', 'lib/libatomic.so.1'])
    copyFileSync(join(archiveFolder, name), join(system.root, 'copied', name));
  const { code, stderr } = await inSystem('/copied/etcdctl', 'version');
  equal(code, 1);
  match(stderr, /needs the folder \/copied\/lib/);
});

test('a member serves, is the process that was started, and keeps its data', async (t) => {
  const args = ['etcd', '--data-dir=/tmp/data'];
  const member = await new Container(t, system, args).ready();
  deepEqual(readFileSync(`/proc/${member.pid}/cmdline`, 'utf8').split('\0'), [...args, '']);
  deepEqual(readFileSync(`/proc/${member.pid}/comm`, 'utf8'), 'etcd\n');
  await checkMember(member, { etcdctl: 'etcdctl', url: 'http://localhost:2379' });
  await member.exec('etcdctl', 'put', 'flag', '--', '--version');
  await member.exec('etcdctl', 'snapshot', 'save', '/tmp/backup.db');
  await member.exec('etcdutl', 'snapshot', 'restore', '/tmp/backup.db', '--data-dir=/tmp/restored');
  member.signal('SIGUSR1');
  await member.exec('etcdctl', 'endpoint', 'health');
  equal(await member.stop(), 0);
  match(member.process.stderr, /received signal; shutting down/);
  ok(!member.process.stderr.includes('Debugger'));
  for (const dir of ['data', 'restored']) {
    const again = await new Container(t, system, ['quorate', `--data-dir=/tmp/${dir}`]).ready();
    equal(await again.exec('quoratectl', 'get', 'flag'), 'flag\n--version\n');
    await again.stop();
  }
});

test('a member backs up, verifies and scrubs, and the tools restore its backup', async (t) => {
  const args = ['etcd', '--data-dir=/tmp/saved/data', ...backupFlags('/tmp/saved')];
  await checkBackups(await new Container(t, system, args).ready(), '/tmp/saved');
  const restored = await new Container(t, system, ['etcd', '--data-dir=/tmp/saved/restored']).ready();
  equal(await restored.exec('etcdctl', 'get', 'saved'), 'saved\nyes\n');
});

test('`quorate dev` starts its members', async (t) => {
  const dev = new Container(t, system, ['quorate', 'dev', '--members=2', '--data-dir=/tmp/dev']);
  await waitFor('the members', () => !dev.process.isRunning || dev.process.stdout.includes('members serve'));
  match(dev.process.stdout, /members serve/, dev.process.tail);
  equal(await dev.exec('etcdctl', 'put', 'a', 'b'), 'OK\n');
  ok(existsSync(join(system.root, 'tmp/dev/m2')));
});
