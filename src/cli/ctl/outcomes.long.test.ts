// Proves: commands exit with 0 only if their job is done, and change nothing that was not named.
import { deepEqual, equal, match, ok } from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, mkdtempSync, openSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { buffer, text } from 'node:stream/consumers';
import { after, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { connect } from '../../client/connect.js';
import { startMember } from '../../host/embed.js';
import { runCommand } from '../command-tree.js';
import { Program } from '../fixtures/launched-program.js';
import { outcomeOf } from '../fixtures/outcome.js';
import { quorateutl } from '../utl/quorateutl.js';

const binary = fileURLToPath(new URL('../../../bin/quoratectl.js', import.meta.url));
const home = mkdtempSync(join(tmpdir(), 'quorate-outcomes-'));
const member = await startMember();
const etcd = connect(member.clientUrl);
after(async () => {
  await etcd.close();
  await member.close();
  rmSync(home, { recursive: true });
});
const posix = { skip: process.platform === 'win32' };

function start(...argv: string[]) {
  const hasOwnTarget = argv[0] === 'context' || argv.some((word) => word.startsWith('--endpoints='));
  const flags = hasOwnTarget ? [] : [`--endpoints=${member.clientUrl}`, '--command-timeout=1m'];
  const child = spawn(process.execPath, [binary, ...flags, ...argv], { env: { XDG_CONFIG_HOME: home } });
  const ended = Promise.all([once(child, 'exit'), buffer(child.stdout), text(child.stderr)]);
  return { child, ended: ended.then(([[code], bytes, err]) => ({ code, bytes, out: `${bytes}`, err })) };
}
const ctl = (...argv: string[]) => start(...argv).ended;
const utl = (...argv: string[]) => outcomeOf((output) => runCommand(quorateutl, argv, output));

async function untilKeys(prefix: string): Promise<void> {
  while ((await etcd.count({ prefix })) === 0) await sleep(20);
}

test('del --dry-run lists what del then deletes', async () => {
  for (const range of [['d/a'], ['d/', '--prefix'], ['d/a', 'd/c', '--range'], ['d/b', '--from-key'], ['none']]) {
    const names = ['d/a', 'd/b', 'd/c'];
    for (const key of names) await etcd.put(key, '1');
    const [count, ...listed] = (await ctl('del', '--dry-run', ...range)).out.trimEnd().split('\n');
    equal(await etcd.count({ prefix: 'd/' }), 3);
    equal((await ctl('del', ...range)).out, `${count}\n`);
    const left = (await etcd.list({ prefix: 'd/' })).pairs.map(({ key }) => key);
    deepEqual([...listed, ...left].sort(), names);
  }
});

test('a dry run of cp or mv fails if the command would', async () => {
  for (let i = 0; i < 130; i++) await etcd.put(`big/${i}`, '1');
  await etcd.put('big2', '2');
  for (const verb of ['cp', 'mv'])
    for (const line of [
      ['big/1', 'big2'],
      ['big/', 'big3/', '--prefix', '--atomic'],
    ])
      deepEqual([(await ctl(verb, ...line, '--dry-run')).code, (await ctl(verb, ...line)).code], [1, 1]);
  equal((await ctl('mv', 'big/1', 'big2', '--overwrite', '--dry-run')).code, 0);
  equal(await etcd.count({ prefix: 'big' }), 131);
});

test('a dry run of cp or mv meets the limits and permissions of the server', async (t) => {
  const strict = new Program(join(home, 'strict.etcd'), ['--max-txn-ops=8', '--bcrypt-cost=4']);
  const url = `http://${(await strict.line('serving client traffic')).address}`;
  const admin = connect(url);
  t.after(async () => {
    await admin.close();
    await strict.stop();
  });
  const run = (...argv: string[]) => ctl(...argv, `--endpoints=${url}`);
  for (let i = 0; i < 20; i++) await admin.put(`a/${i}`, '1');
  await admin.put('a/large', 'x'.repeat(5000));
  for (const line of ['user add root:r', 'user add reader:r', 'role add reader', 'user grant-role reader reader'])
    await run(...line.split(' '));
  await run('role', 'grant-permission', 'reader', 'read', '', '--prefix');
  await run('auth', 'enable');
  for (const [line, code] of [
    ['cp a/1 b --user=reader:r', 1],
    ['mv a/ b/ --prefix --user=reader:r', 1],
    ['mv a/ b/ --prefix --atomic --user=root:r', 1],
    ['cp a/large b --max-request-bytes=3000 --user=root:r', 1],
    ['cp a/ b/ --prefix --max-request-bytes=3000 --user=root:r', 1],
    ['mv a/ c/ --prefix --user=root:r', 0],
    ['mv c/1 d --user=root:r', 0],
  ] as const) {
    const keys = async () => (await run('get', '', '--prefix', '--user=root:r')).out;
    const before = await keys();
    const dry = await run(...line.split(' '), '--dry-run');
    equal(await keys(), before);
    const real = await run(...line.split(' '));
    const summaryOf = ({ out }: typeof real) => /\d+ keys? in \w+/.exec(out)?.[0];
    deepEqual([dry.code, real.code, summaryOf(dry)], [code, code, summaryOf(real)], line);
  }
});

test('a password prompt stays out of a stream', posix, async () => {
  await etcd.put('streamed', '1');
  for (const argv of [
    ['export', 'streamed'],
    ['snapshot', 'save', '/dev/stdout'],
  ]) {
    const { child, ended } = start(...argv, '--user=root');
    child.stdin.end('secret\n');
    const { code, out, err } = await ended;
    deepEqual([code, out.includes('Password: '), err.includes('Password: ')], [0, false, true], err);
  }
});

test('wal dump fails at damage', async () => {
  const [file, dataDir] = [join(home, 'wal.db'), join(home, 'wal.etcd')];
  await ctl('snapshot', 'save', file);
  await utl('snapshot', 'restore', file, '--data-dir', dataDir);
  equal((await utl('wal', 'dump', '--data-dir', dataDir)).code, 0);
  const segment = join(dataDir, 'member', 'wal', '0000000000000000-0000000000000000.wal');
  const bytes = readFileSync(segment);
  writeFileSync(segment, bytes.fill('X', bytes.indexOf('localhost'), bytes.indexOf('localhost') + 1));
  const { code, out } = await utl('wal', 'dump', '--data-dir', dataDir);
  deepEqual([code, out.includes('DAMAGED')], [1, true]);
});

test('a transaction rejects del --dry-run', async () => {
  await etcd.put('kept', '1');
  const { child, ended } = start('txn');
  child.stdin.end('\ndel kept --dry-run\n\n\n');
  match((await ended).err, /--dry-run does not work/);
  ok(await etcd.get('kept'));
});

test('snapshot status passes exactly the files that a restore accepts', posix, async () => {
  await etcd.put('balance', 'amount-1000');
  symlinkSync('/dev/fd/1', join(home, 'stdout'));
  const { bytes: good, err } = await ctl('snapshot', 'save', join(home, 'stdout'));
  match(err, /^Snapshot saved/);
  const flipped = (at: number) => Buffer.from(good).fill(good.readUInt8(at) ^ 1, at, at + 1);
  const damaged = [
    ...[0, 100, good.indexOf('amount-1000'), good.length - 33, good.length - 1].map(flipped),
    ...[1, 32, 512, 4096 + 32].map((bytes) => good.subarray(0, -bytes)),
    Buffer.concat([good, Buffer.from('Snapshot saved\n')]),
  ];
  for (const [i, content] of [good, ...damaged].entries()) {
    const file = join(home, `${i}.db`);
    writeFileSync(file, content);
    const restore = await utl('snapshot', 'restore', file, '--data-dir', join(home, `${i}.etcd`));
    deepEqual([(await utl('snapshot', 'status', file)).code, restore.code], i === 0 ? [0, 0] : [1, 1], file);
  }
  equal((await utl('snapshot', 'status', join(home, '3.db'), '--skip-hash-check')).code, 0);
});

test('lease keep-alive fails when the lease is gone', async () => {
  for (const format of ['simple', 'json']) equal((await ctl('lease', 'keep-alive', '123', '-w', format)).code, 1);
});

test('lock fails if the lock was lost while its command ran', async () => {
  const waits = [
    '--',
    process.execPath,
    '-e',
    'fs.writeFileSync(process.argv[1], "x"); setInterval(() => fs.existsSync(process.argv[1]) || process.exit(), 20)',
  ];
  for (const isLost of [false, true]) {
    const marker = join(home, `running-${isLost}`);
    writeFileSync(marker, '');
    const { ended } = start('lock', 'job', ...waits, marker);
    while (readFileSync(marker).length === 0) await sleep(20);
    if (isLost) await etcd.delete({ prefix: 'job/' });
    rmSync(marker);
    equal((await ended).code, isLost ? 1 : 0);
  }
});

test('an interrupted check deletes its keys, and dies of the signal', posix, async () => {
  for (const [kind, signal] of [
    ['perf', 'SIGINT'],
    ['datascale', 'SIGTERM'],
    ['perf', 'SIGHUP'],
  ] as const) {
    const { child, ended } = start('check', kind, '--load=m', '--prefix=check/');
    await untilKeys('check/');
    child.kill(signal);
    await ended;
    deepEqual([child.signalCode, await etcd.count({ prefix: 'check/' })], [signal.replace('HUP', 'TERM'), 0]);
  }
  equal((await ctl('check', 'perf', '--prefix=')).code, 128);
});

test('an interrupted import or cp says how far it came, and dies of the signal', posix, async () => {
  const lines = Array.from({ length: 30_000 }, (_, i) => `${JSON.stringify({ key: `many/${i}`, value: 'v' })}\n`);
  const interrupt = async ({ child, ended }: ReturnType<typeof start>, prefix: string) => {
    await untilKeys(prefix);
    child.kill('SIGINT');
    match((await ended).err, /context canceled/);
    equal(child.signalCode, 'SIGINT');
  };
  const startImport = () => {
    const started = start('import');
    started.child.stdin.on('error', () => {}).end(lines.join(''));
    return started;
  };
  await interrupt(startImport(), 'many/');
  equal((await startImport().ended).code, 0);
  await interrupt(start('cp', '--prefix', 'many/', 'copies/'), 'copies/');
  for (const prefix of ['many/', 'copies/']) await etcd.delete({ prefix });
});

test('contexts that are added at once are all saved', async () => {
  const names = ['c1', 'c2', 'c3', 'c4', 'c5', 'c6'];
  const outcomes = await Promise.all(names.map((name) => ctl('context', 'add', name, '--endpoints=127.0.0.1:1')));
  for (const { code, err } of outcomes) equal(code, 0, err);
  const { out } = await ctl('context', 'list');
  for (const name of names) ok(out.includes(name), name);
});

test('a snapshot is not written to the file that receives the messages', posix, async () => {
  const file = join(home, 'mixed.db');
  const descriptor = openSync(file, 'w');
  const argv = [binary, `--endpoints=${member.clientUrl}`, 'snapshot', 'save', '/dev/stdout'];
  const [code] = await once(spawn(process.execPath, argv, { stdio: ['ignore', descriptor, descriptor] }), 'exit');
  closeSync(descriptor);
  ok(code !== 0);
  match(readFileSync(file, 'utf8'), /^Error: .* is also standard error/);
});

test('make-mirror ignores none of its flags', async () => {
  const mirror = async (...flags: string[]) => (await ctl('make-mirror', ...flags, member.clientUrl)).err;
  match(await mirror('--dest-password=x'), /--dest-password needs --dest-user/);
  match(await mirror('--dest-prefix=a/', '--dest-prefix=b/'), /dest-prefix.*(once|twice|repeated)/);
  match(await mirror('--dest-cacert=ca.pem'), /^Warning: .* is not encrypted, despite --dest-cacert/);
  match(await mirror('--rev=-3'), /--rev must not be negative/);
  match(await mirror('--dest-insecure-transport=false'), /^Warning: .*--dest-insecure-transport=false/);
});

test('help for an unknown subcommand fails', async () => {
  const { code, err } = await utl('help', 'snapshot', 'verify');
  deepEqual([code, err.split('\n')[0]], [1, 'Unknown help topic [`snapshot` `verify`]']);
  equal((await utl('help', 'snapshot', 'status', 'a.db')).code, 0);
});

test('commands take the name of a member, and an empty one never means a member that has not started', async () => {
  const listed = async () => (await ctl('member', 'list')).out.trimEnd().split('\n');
  const [id = '', , name = '', peerUrls = ''] = (await listed())[0]?.split(', ') ?? [];
  match((await ctl('member', 'update', name, `--peer-urls=${peerUrls}`)).out, new RegExp(`^Member +${id} updated`));
  equal((await ctl('move-leader', name)).out, `Leadership transferred from ${id} to ${id}\n`);
  match((await ctl('member', 'promote', name)).err, /can only promote a learner/);
  const added = await ctl('member', 'add', 'unstarted', '--learner', '--peer-urls=http://127.0.0.1:1');
  equal((await ctl('member', 'remove', '')).code, 128);
  match((await ctl('member', 'remove', 'unstarted')).err, /no member is named "unstarted"/);
  equal((await listed()).length, 2);
  equal((await ctl('member', 'remove', added.out.split(/ +/)[1] ?? '')).code, 0);
});

test('a reader that pauses gets the whole export, although a compaction passes meanwhile', posix, async () => {
  const value = 'v'.repeat(5000);
  for (let i = 0; i < 800; i++) await etcd.put(`paused/${i}`, value);
  const child = spawn(process.execPath, [binary, `--endpoints=${member.clientUrl}`, 'export', 'paused/']);
  const exited = once(child, 'exit');
  const sentBytes = async () => {
    const metrics = await (await fetch(`${member.clientUrl}/metrics`)).text();
    return Number(/^etcd_network_client_grpc_sent_bytes_total (\S+)/m.exec(metrics)?.[1]);
  };
  const before = await sentBytes();
  for (let tries = 0; tries < 600 && (await sentBytes()) - before < 800 * value.length; tries++) await sleep(50);
  await etcd.compact((await etcd.put('other', '')).revision);
  equal((await text(child.stdout)).trimEnd().split('\n').length, 800);
  deepEqual(await exited, [0, null]);
});
