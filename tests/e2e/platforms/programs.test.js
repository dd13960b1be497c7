// Proves: on the system that runs this file, members lock their files, survive a kill, replace their values by a snapshot
// and stop in order, and the tools work on what they leave. It needs only Node, so that it runs on Windows and macOS too.

import { deepEqual, doesNotMatch, equal, match, ok } from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { freePorts } from '../../../dist/net/fixtures/free-ports.js';
import { npmCommand } from '../../../tools/run.js';
import { Certificates } from '../../harness/certificates.js';
import { startCluster, untilFollowerIsForgotten } from '../../harness/cluster.js';
import { serves } from '../../harness/kill-points.js';
import { freePort, Member, startMember } from '../../harness/member.js';
import { pageOf } from '../../harness/page.js';
import { outputOf, TestProcess } from '../../harness/processes.js';
import { commandOf, root } from '../../harness/programs.js';
import { defer, tempDir } from '../../harness/scope.js';
import { waitFor } from '../../harness/wait.js';

const isWindows = process.platform === 'win32';
const ctl = ({ url }, ...args) => outputOf(commandOf('quoratectl', `--endpoints=${url}`, ...args));
const utl = (...args) => outputOf(commandOf('quorateutl', ...args));
const megabyte = 'x'.repeat(2 ** 20);

/** Runs a command that starts a member, and waits until that serves. */
async function startBy(t, [program, args]) {
  const dataDir = join(tempDir(t), 'dâta dir');
  const port = await freePort();
  const url = `http://127.0.0.1:${port}`;
  const env = {
    ETCD_DATA_DIR: dataDir,
    ETCD_LISTEN_CLIENT_URLS: url,
    ETCD_ADVERTISE_CLIENT_URLS: url,
    ETCD_LISTEN_PEER_URLS: 'http://127.0.0.1:0',
  };
  const started = new TestProcess([program, ...args], { cwd: root, env, group: true });
  defer(t, () => started.stop('SIGKILL'));
  await waitFor('the member', () => {
    ok(started.isRunning, started.tail);
    return pageOf(port, '/health', 10_000);
  });
  const pid = Number.parseInt(readFileSync(join(dataDir, 'member', 'pid'), 'utf8'), 10);
  return { started, pid, port, url };
}

test('npm start serves keys, passwords and the dashboard', async (t) => {
  const member = await startBy(t, npmCommand(['start']));
  try {
    equal(await ctl(member, 'put', 'grüße', 'hello'), 'OK\n');
    equal(await ctl(member, 'get', 'grüße'), 'grüße\nhello\n');
    equal(await ctl(member, 'user', 'add', 'ada:secret'), 'User ada created\n');
    match(await pageOf(member.port, '/ui/', 10_000), /<title>/);
  } finally {
    process.kill(member.pid);
    await member.started.exited;
  }
});

test("a SIGINT stops npm start's member in order, also if it arrives twice", { skip: isWindows }, async (t) => {
  const { started } = await startBy(t, [process.execPath, ['tools/start.js']]);
  process.kill(started.pid, 'SIGINT');
  await waitFor('the stop to begin', () => started.stderr.includes('received signal'));
  started.signal('SIGINT');
  equal(await started.exited, 'SIGINT');
  match(started.stderr, /closed etcd server/);
});

test('a second member gets neither the data directory nor the log of the first', async (t) => {
  const walDir = `--wal-dir=${join(tempDir(t), 'wal')}`;
  const first = await startMember(t, { flags: [walDir] });
  const second = (await Member.create(t, { flags: [`--data-dir=${first.dataDir}`, walDir] })).start();
  await waitFor('the warning', () => second.process.tail.includes('flocked by another process'));
  ok(second.process.tail.includes(`"used-by":"process ${first.process.pid}"`), second.process.tail);
  const third = await Member.create(t, { flags: [walDir] });
  equal(await serves(third), false);
  match(third.process.tail, /in use by another server/);
  await first.stop('SIGKILL');
  await second.ready();
});

test('a killed member has all its segments, and the tools work on its files', async (t) => {
  const member = await startMember(t, { certificates: new Certificates(tempDir(t)) });
  const etcd = member.connect();
  for (let i = 0; i < 70; i++) await etcd.put(`key/${i % 3}`, `${i}${megabyte}`);
  await etcd.compact(70, { physical: true });
  await etcd.maintenance.defragment();
  await member.stop('SIGKILL');
  const { dataDir } = member;
  equal(readdirSync(join(dataDir, 'member', 'wal')).filter((name) => name.endsWith('.wal')).length, 2);
  match(await utl('verify', '--data-dir', dataDir), /no damage found/);

  const [backup, restored, exported] = ['backup.db', 'restored', 'exported'].map((name) => join(tempDir(t), name));
  await utl('snapshot', 'save', backup, '--data-dir', dataDir);
  await utl('snapshot', 'restore', backup, '--data-dir', restored);
  await utl('export', dataDir, '--data-dir', exported);
  // This one has the files of a Go etcd, which the start converts.
  await utl('defrag', '--data-dir', exported);
  await utl('defrag', '--data-dir', dataDir);
  for (const dir of [dataDir, restored, exported]) {
    member.flags = [`--data-dir=${dir}`];
    await member.start().ready();
    equal((await member.connect().get('key/0')).text().slice(0, 3), '69x', dir);
    await member.stop('SIGKILL');
  }
});

test('a follower that was down takes a snapshot from its leader', async (t) => {
  const cluster = await startCluster(t, { flags: ['--snapshot-count=10', '--snapshot-catchup-entries=10'] });
  const leader = await cluster.leader();
  const follower = cluster.members.find((member) => member !== leader);
  await follower.stop('SIGKILL');
  const etcd = leader.connect();
  await untilFollowerIsForgotten(etcd);
  for (let i = 0; i < 100; i++) await etcd.put('key', String(i));
  await waitFor('a shorter log', () => leader.process.stderr.split('saved snapshot to disk').length > 4);
  await cluster.start(follower).ready();
  equal((await follower.connect().get('key')).text(), '99');
  await waitFor('the line about the snapshot', () => follower.process.stderr.includes('"applied snapshot"'));
});

test('a member backs up while it is scrubbed, and its backup is verified and restored', async (t) => {
  const [place, restored] = ['bäckups', 'restored'].map((name) => join(tempDir(t), name));
  const schedule = ['--backup-interval=100ms', '--backup-verify-interval=1s', '--scrub-interval=200ms'];
  const member = await startMember(t, { flags: [`--backup-to=${place}`, ...schedule] });
  await member.connect().put('key', 'saved');
  const lines = [/verified the backup.*"revision":2/, /finished scrub/];
  await waitFor('a verification and a scrub', () => {
    doesNotMatch(member.process.stderr, /backup failed|failed to scrub/);
    return lines.every((line) => line.test(member.process.stderr));
  });
  await member.stop('SIGKILL');
  await utl('backup', 'restore', place, '--data-dir', restored);
  deepEqual(readdirSync(join(restored, '..')), ['restored']);
  member.flags = [`--data-dir=${restored}`];
  await member.start().ready();
  equal((await member.connect().get('key')).text(), 'saved');
});

test('quorate dev stops its members in order', async (t) => {
  const flags = ['--members=1', '--logs=info', `--base-port=${await freePorts(2)}`, `--data-dir=${tempDir(t)}`];
  const [program, ...args] = commandOf('quorate', 'dev', ...flags);
  const dev = spawn(program, args, { stdio: ['pipe', 'pipe', 'inherit'] });
  defer(t, () => dev.kill());
  let printed = '';
  dev.stdout.setEncoding('utf8').on('data', (text) => (printed += text));
  await waitFor('the member', () => /members serve|m1 exited/.test(printed));
  match(printed, /members serve/);
  dev.stdin.write('pause 1\nquit\n');
  deepEqual(await once(dev, 'close'), [0, null]);
  match(printed, isWindows ? /cannot be paused on Windows/ : /m1 paused/);
  match(printed, /closed etcd server/);
});
