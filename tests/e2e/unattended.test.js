// Proves: programs that run without a user outlast a hangup, repeated signals and an outage, and report a full disk.
import { deepEqual, equal, match, ok } from 'node:assert/strict';
import { constants, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { Certificates } from '../harness/certificates.js';
import { startCluster } from '../harness/cluster.js';
import { startMember } from '../harness/member.js';
import { run, startProcess } from '../harness/processes.js';
import { commandOf } from '../harness/programs.js';
import { tempDir } from '../harness/scope.js';
import { waitFor } from '../harness/wait.js';

const ctl = ({ url }, ...words) => commandOf('quoratectl', `--endpoints=${url}`, ...words);

test('under nohup, a member, a lock and its command outlast a hangup, and no signal frees the lock early', async (t) => {
  const member = await startMember(t);
  const done = join(tempDir(t), 'done');
  const script = 'echo $$; until [ -e "$0" ]; do sleep 0.1; done';
  const lock = ctl(member, 'lock', 'l', '--', 'sh', '-c', script, done);
  const holder = startProcess(t, ['/usr/bin/nohup', ...lock], { env: { _: '/usr/bin/nohup' } });
  const command = await waitFor('the command', () => Number(holder.stdout) || undefined);
  try {
    for (const pid of [member.process.pid, holder.pid, command]) process.kill(pid, 'SIGHUP');
    for (const signal of ['SIGTERM', 'SIGTERM', 'SIGTERM', 'SIGUSR2', 'SIGALRM']) {
      holder.signal(signal);
      await sleep(200);
    }
    ok(holder.isRunning && member.process.isRunning);
  } finally {
    writeFileSync(done, '');
  }
  equal(await holder.exited, 0);
});

test('under nohup, lock still exits with 1 if its command cannot start', async (t) => {
  const member = await startMember(t);
  const script = join(tempDir(t), 'saved-on-windows');
  writeFileSync(script, '#!/bin/sh\r\n', { mode: 0o755 });
  for (const command of ['no-such-program', tempDir(t), script]) {
    const { code } = await run(['/usr/bin/nohup', ...ctl(member, 'lock', 'l', command)], {
      env: { _: '/usr/bin/nohup' },
    });
    equal(code, 1);
  }
});

test('without nohup, a hangup ends the holder of a lock', async (t) => {
  const lock = ctl(await startMember(t), 'lock', 'l');
  const holder = startProcess(t, lock, { env: { _: lock[0] } });
  await waitFor('the lock', () => holder.stdout !== '');
  holder.signal('SIGHUP');
  await waitFor('its end', () => !holder.isRunning, 10_000);
});

test("programs leave a pipe blocking for the script's other commands", async (t) => {
  const urls = ['client', 'peer'].map((port) => `--listen-${port}-urls=unix://${port}:0`);
  const member = commandOf('quorate', ...urls, '--advertise-client-urls=unix://client:0');
  const script = '{ "$@" & echo "pid $!"; wait; } 2>&1 | cat';
  for (const [command, ready] of [
    [ctl(await startMember(t), 'lock', 'job'), /job\//],
    [member, /ready to serve/],
  ]) {
    const shell = startProcess(t, ['sh', '-c', script, 'sh', ...command], { cwd: tempDir(t) });
    const [, pid] = await waitFor('its id', () => /pid (\d+)/.exec(shell.stdout) ?? undefined);
    try {
      await waitFor('its output', () => ready.test(shell.stdout));
      const [, flags] = /flags:\s+(\d+)/.exec(readFileSync(`/proc/${pid}/fdinfo/1`, 'utf8'));
      equal(Number.parseInt(flags, 8) & constants.O_NONBLOCK, 0, command.join(' '));
    } finally {
      process.kill(Number(pid));
      await shell.exited;
    }
  }
});

test('lease keep-alive goes on when it cannot print', async (t) => {
  const member = await startMember(t);
  const [, id] = (await run(ctl(member, 'lease', 'grant', '9'))).stdout.split(' ');
  const keeper = startProcess(t, [
    'sh',
    '-c',
    'exec "$@" > /dev/full',
    'sh',
    ...ctl(member, 'lease', 'keep-alive', id),
  ]);
  await waitFor('three renewals', async () => {
    ok(keeper.isRunning, keeper.stderr);
    return (await member.metric('etcd_debugging_lease_renewed_total')) >= 3;
  });
});

test('lease keep-alive outlasts an outage that is shorter than the TTL', async (t) => {
  const member = await startMember(t);
  const [, id] = (await run(ctl(member, 'lease', 'grant', '30'))).stdout.split(' ');
  const keeper = startProcess(t, ctl(member, '--command-timeout=2s', 'lease', 'keep-alive', id));
  const first = await waitFor('a renewal', () => keeper.stdout || undefined);
  await member.stop('SIGKILL');
  await sleep(14_000);
  ok(keeper.isRunning, keeper.stderr);
  member.start();
  await waitFor('another renewal', () => keeper.stdout === first + first);
});

test('a leader and a waiter that are stopped during an outage remove their keys', async (t) => {
  const member = await startMember(t);
  const etcd = member.connect();
  await etcd.put('l/1', 'holder', { ttlSeconds: 600 });
  const clients = [ctl(member, 'elect', 'e', 'me'), ctl(member, 'lock', '--ttl=600', 'l')].map((each) =>
    startProcess(t, each),
  );
  await waitFor('their keys', async () => clients[0].stdout !== '' && (await etcd.count({ prefix: '' })) === 3);
  await member.stop('SIGKILL');
  for (const client of clients) client.signal('SIGTERM');
  await sleep(7000);
  await member.start().ready();
  await Promise.all(clients.map(({ exited }) => exited));
  equal(await member.connect().count({ prefix: '' }), 1);
});

test('a command reads the last holder at ETCD_LOCK_REV, and keeps its lock after an outage of one TTL', async (t) => {
  const member = await startMember(t);
  const etcd = member.connect();
  const done = join(tempDir(t), 'done');
  await etcd.put('l/1', 'holder', { ttlSeconds: 600 });
  const script = 'echo $ETCD_LOCK_REV; until [ -e "$0" ]; do sleep 0.1; done';
  const holder = startProcess(t, ctl(member, 'lock', '--ttl=6', 'l', '--', 'sh', '-c', script, done));
  try {
    await waitFor('its key', async () => (await etcd.count({ prefix: 'l/' })) === 2);
    const { revision } = await etcd.put('result', '1');
    await etcd.delete('l/1');
    const given = await waitFor('the command', () => Number(holder.stdout) || undefined);
    await member.stop('SIGKILL');
    await sleep(6000);
    await member.start().ready();
    await sleep(2000);
    deepEqual([given, await member.connect().count({ prefix: 'l/' })], [revision + 1, 1]);
  } finally {
    writeFileSync(done, '');
    await holder.exited;
  }
  // The key outlived the outage, so the lock was held throughout.
  equal(holder.stderr, '');
});

test("a command that has waited for its lock gets the fencing token of the client's locks", async (t) => {
  const member = await startMember(t);
  const etcd = member.connect();
  const first = await etcd.lock('l');
  const waiter = run(ctl(member, 'lock', 'l', '--', 'sh', '-c', 'echo $ETCD_LOCK_FENCING_TOKEN'));
  await waitFor('its key', async () => (await etcd.count({ prefix: 'l/' })) === 2);
  await first.release();
  equal(Number((await waiter).stdout), first.fencingToken + 1);
});

test('elect --listen prints every proposal and leader, however late it reads them', async (t) => {
  const member = await startMember(t);
  const election = member.connect().election('e');
  const leader = await election.campaign('p0');
  const listener = startProcess(t, ctl(member, 'elect', '--listen', 'e'));
  await waitFor('the first leader', () => listener.stdout.includes('p0'));
  listener.signal('SIGSTOP');
  for (const proposal of ['p1', 'p2']) await leader.proclaim(proposal);
  await leader.resign();
  await (await election.campaign('p3')).resign();
  await election.campaign('p4');
  listener.signal('SIGCONT');
  await waitFor('the last leader', () => listener.stdout.includes('p4'));
  deepEqual(listener.stdout.match(/^p\d$/gm), ['p0', 'p1', 'p2', 'p3', 'p4']);
});

test("a command gets its script's descriptors, and no changed argument", async (t) => {
  const lock = ctl(await startMember(t), 'lock', 'l', '--');
  const inScript = (script) => run(['sh', '-c', script, 'sh', ...lock]);
  equal((await inScript(`echo hello | "$@" sh -c 'cat <&3 >&9' 3<&0 9>&1 | cat`)).stdout, 'hello\n');
  match((await inScript(`"$@" echo "$(printf 'caf\\351')"`)).stderr, /not valid UTF-8/);
});

test("a watch's command prints after its event", async (t) => {
  const member = await startMember(t);
  const value = 'v'.repeat(300_000);
  for (const each of [value, 'last']) await member.connect().put('k', each);
  const watch = ctl(member, 'watch', '--prev-kv', '--rev=3', 'k', '--', 'sh', '-c', 'echo ran; exit 1');
  const { stdout } = await run(['sh', '-c', '"$@" | while read -r line; do echo "$line"; done', 'sh', ...watch]);
  equal(stdout.replace(/v+/g, 'v'), 'PUT\nk\nv\nk\nlast\nran\n');
});

test('make-mirror waits for its destination, and copies a revision that changes a key twice', async (t) => {
  const [from, to] = [await startMember(t), await startMember(t)];
  for (const key of ['a', 'b']) await from.connect().put(key, 'old');
  const mirror = startProcess(t, ctl(from, '--keepalive-timeout=5m', 'make-mirror', to.url));
  const untilCopy = (text) =>
    waitFor('the copy', async () => {
      ok(mirror.isRunning, mirror.stderr);
      return (await run(ctl(to, 'get', 'a', 'z'))).stdout === text;
    });
  await untilCopy('a\nold\nb\nold\n');
  await to.stop();
  const success = [
    { request_delete_range: { key: btoa('\0'), range_end: btoa('\0') } },
    { request_put: { key: btoa('a'), value: btoa('new') } },
  ];
  await fetch(`${from.url}/v3/kv/txn`, { method: 'POST', body: JSON.stringify({ success }) });
  await waitFor('a warning', () => mirror.stderr !== '');
  to.start();
  await untilCopy('a\nnew\n');

  // The destination stalls for longer than a call's usual deadline, while the source compacts.
  to.pause();
  const stall = sleep(11_000);
  const source = from.connect();
  for (let i = 0; i < 2500; i++) await source.put('a', 'v'.repeat(8000));
  await source.compact((await source.put('a', 'last')).revision);
  await stall;
  to.resume();
  await untilCopy('a\nlast\n');
});

test('an export whose last write is cut short fails', async (t) => {
  const member = await startMember(t);
  await member.connect().put('k', 'v'.repeat(5000));
  const file = join(tempDir(t), 'export');
  const { code, stderr } = await run(['sh', '-c', 'ulimit -f 2; exec "$@" > "$0"', file, ...ctl(member, 'export')]);
  deepEqual([code, stderr], [1, 'Error: write stdout: EFBIG\n']);
});

test('--insecure-skip-tls-verify needs no other flag', async (t) => {
  const certificates = new Certificates(tempDir(t));
  const member = await startMember(t, { certificates, flags: ['--trusted-ca-file=', '--client-cert-auth=false'] });
  match((await run(ctl(member, '--insecure-skip-tls-verify', 'put', 'k', 'v'))).stdout, /OK/);
});

test('endpoint health with a password blames only the member that its leader cannot hear', async (t) => {
  const cluster = await startCluster(t, { faultyLinks: true, flags: ['--bcrypt-cost=4'] });
  const leader = await cluster.leader();
  await run(ctl(leader, 'user', 'add', 'root:secret'));
  equal((await run(ctl(leader, 'auth', 'enable'))).code, 0);
  const unheard = cluster.members.find((member) => member !== leader);
  await cluster.links.blackhole(unheard, leader);
  const flags = ['--user=root:secret', '--command-timeout=2s', '-wjson'];
  const { stdout } = await run(ctl({ url: `${unheard.url},${leader.url}` }, 'endpoint', 'health', ...flags));
  deepEqual(
    JSON.parse(stdout).map(({ health }) => health),
    [false, true],
  );
});
