// Proves: a move adds nothing to the output of `quoratectl watch`, and a command acts only on the client or member it names.
import { equal, match } from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { connect } from '../../../dist/client/index.js';
import { startCluster } from '../../harness/cluster.js';
import { startMember } from '../../harness/member.js';
import { outputOf, run, startProcess } from '../../harness/processes.js';
import { commandOf } from '../../harness/programs.js';
import { defer, tempDir } from '../../harness/scope.js';
import { waitFor } from '../../harness/wait.js';

test('a watch that began directly after a change does not see it when it is moved', async (t) => {
  const cluster = await startCluster(t);
  const [member] = cluster.members;
  const command = (program, ...words) => commandOf(program, `--endpoints=${member.url}`, ...words);
  await member.connect().put('a', 'before');
  const [ours, etcds] = ['quoratectl', 'etcdctl'].map((program) => startProcess(t, command(program, 'watch', 'a')));
  const watching = async () => (await outputOf(command('quoratectl', 'clients', '-w', 'json'))).match(/"watches":1/g);
  await waitFor('both watches', async () => (await watching())?.length === 2);
  await outputOf(command('quoratectl', 'member', 'drain', member.name));
  await member.connect().put('a', 'after');
  await waitFor('the change', () => [ours, etcds].every(({ stdout }) => stdout.includes('after')));
  equal(ours.stdout, 'PUT\na\nafter\n');
  match(etcds.stdout, /^(progress notify: 2\n)+PUT\na\nafter\n$/);
});

test('a drain says that a moved stream has not come back', async (t) => {
  const cluster = await startCluster(t);
  const command = (...words) => commandOf('quoratectl', `--endpoints=${cluster.urls[0]}`, ...words);
  const watcher = startProcess(t, command('watch', 'a'));
  await waitFor('the watch', async () => (await outputOf(command('clients', '-w', 'json'))).includes('"watches":1'));
  process.kill(watcher.pid, 'SIGSTOP');
  const output = await outputOf(command('member', 'drain', 'm1')).finally(() => process.kill(watcher.pid, 'SIGCONT'));
  match(output, /have not come back: 1\./);
});

test('the clients of a Unix socket share an address, so none of them is closed', async (t) => {
  const socket = `unix://${join(tempDir(t), 'socket')}`;
  const member = await startMember(t);
  member.flags = [`--listen-client-urls=${member.url},${socket}`];
  await member.restart();
  for (const etcd of [connect(socket), connect(socket)]) {
    defer(t, () => etcd.close());
    await etcd.put('a', '');
  }
  const { code, stderr } = await run(commandOf('quoratectl', `--endpoints=${member.url}`, 'clients', 'close', '@'));
  match(stderr, /2 connections have this address, so none was closed/);
  equal(code, 1);
});

test('a name is rejected if the endpoints lead to two clusters', async (t) => {
  const urls = [(await startMember(t, { name: 'm1' })).url, (await startMember(t, { name: 'm1' })).url];
  const update = ['member', 'update', 'm1', '--peer-urls=http://127.0.0.1:1'];
  match((await run(commandOf('quoratectl', `--endpoints=${urls}`, ...update))).stderr, /lead to different clusters/);
});
