// Proves: make-mirror keeps the contract in its manual through kills, restores, lost checkpoints and loops, also with etcd.
import { deepEqual, equal, match, ok } from 'node:assert/strict';
import { renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { isDeepStrictEqual } from 'node:util';
import { connect } from '../../dist/client/index.js';
import { Relay } from '../../dist/testing/relay.js';
import { freePort, startMember } from '../harness/member.js';
import { pageOf } from '../harness/page.js';
import { outputOf, startProcess } from '../harness/processes.js';
import { commandOf } from '../harness/programs.js';
import { defer, tempDir } from '../harness/scope.js';
import { waitFor } from '../harness/wait.js';

const timeoutMs = 30_000;
const ctl = ({ url }, ...words) => commandOf('quoratectl', `--endpoints=${url}`, ...words);

/** Uses a new client, because a client's calls can fail when it notices a restore. */
async function withClient({ url }, use) {
  const etcd = connect(url);
  try {
    return await use(etcd);
  } finally {
    await etcd.close();
  }
}

/** Applies the changes in order. `null` deletes a key. */
const write = (side, ...steps) =>
  withClient(side, async (etcd) => {
    for (const [key, value] of steps.flatMap(Object.entries))
      await (value === null ? etcd.delete(key) : etcd.put(key, value));
  });
const pairsOf = (side, prefix) =>
  withClient(side, async (etcd) =>
    Object.fromEntries((await etcd.list({ prefix })).pairs.map((p) => [p.key, p.text()])),
  );
const revisionOf = (side) => withClient(side, async (etcd) => (await etcd.list({ prefix: 'none' })).revision);
const compact = (side) => withClient(side, async (etcd) => etcd.compact(await revisionOf(side)));

/** Starts a mirror. `holds` waits until the destination has exactly these pairs, and `fails` until the mirror ends. */
function startMirror(t, from, to, { prefix = '', flags = [], home = tempDir(t) } = {}) {
  const command = ctl(from, 'make-mirror', `--prefix=${prefix}`, ...flags, to.url);
  const child = startProcess(t, command, { env: { XDG_STATE_HOME: home } });
  return {
    child,
    async holds(pairs, under = prefix) {
      let found;
      const hasThem = async () => {
        ok(child.isRunning, child.stderr);
        found = await pairsOf(to, under);
        return isDeepStrictEqual(found, pairs);
      };
      await waitFor(() => `other pairs than ${JSON.stringify(found).slice(0, 500)}`, hasThem, timeoutMs);
      return child;
    },
    async fails(pattern, code = 1) {
      await waitFor('the mirror to end', () => !child.isRunning, timeoutMs);
      match(child.stderr, pattern);
      equal(await child.exited, code);
    },
  };
}

/** Two clusters, and a mirror between them that keeps its directory. A mirror of all keys has its checkpoint there. */
async function setUp(t, { prefix = '', source = 'quorate', destination = 'quorate' } = {}) {
  const [from, to] = await Promise.all([source, destination].map((program) => startMember(t, { program })));
  const home = tempDir(t);
  const start = (...flags) => startMirror(t, from, to, { prefix, flags, home });
  const sync = async (pairs, ...flags) => (await start(...flags).holds(pairs)).stop();
  return { from, to, home, start, sync };
}

/** Takes a backup. The result restores it, by default without a gap in the revisions, and etcd also keeps its cluster ID. */
async function backUp(t, member) {
  const file = join(tempDir(t), 'backup.db');
  await outputOf(ctl(member, 'snapshot', 'save', file));
  return async (bump = ['--bump-revision=0']) => {
    await member.stop();
    rmSync(member.dataDir, { recursive: true });
    const names = [`--initial-cluster=${member.initialCluster}`, `--initial-advertise-peer-urls=${member.peerUrl}`];
    const flags = [...bump, `--data-dir=${member.dataDir}`, ...names];
    await outputOf(commandOf(`${member.program}utl`, 'snapshot', 'restore', file, ...flags));
    await member.start().ready();
  };
}

async function replace(member) {
  await member.stop();
  rmSync(member.dataDir, { recursive: true });
  member.flags = ['--initial-cluster-token=another'];
  await member.start().ready();
}

async function startProxy(t, member, ...flags) {
  const port = await freePort();
  const addresses = [`--listen-addr=127.0.0.1:${port}`, `--endpoints=${member.endpoint}`];
  startProcess(t, commandOf('quorate', 'grpc-proxy', 'start', ...addresses, ...flags));
  await waitFor('the proxy', () => pageOf(port, '/health', 1000));
  return { url: `http://127.0.0.1:${port}` };
}

const manyWrites = (key) => Array.from({ length: 12 }, (_, i) => ({ [key]: `${i}` }));

for (const source of ['quorate', 'etcd'])
  test(`without its checkpoint, a mirror from ${source} fails only if it may have missed a deletion`, async (t) => {
    const { from, to } = await setUp(t, { source });
    const elsewhere = (...flags) => startMirror(t, from, to, { flags });
    await write(to, { own: '1' });
    await write(from, { a: '1', b: '1' });
    await (await elsewhere().holds({ a: '1', b: '1', own: '1' })).stop();
    await write(from, { c: '1' });
    await (await elsewhere().holds({ a: '1', b: '1', c: '1', own: '1' })).stop();
    await write(from, { a: null, d: '1' });
    await elsewhere().fails(/no checkpoint\n.* 2 keys .*\n {2}a\n {2}own\nTo start over/);
    await compact(from);
    await write(from, { d: '2' });
    await compact(from);
    await elsewhere().fails(/no checkpoint/);
    await write(to, { a: null });
    await elsewhere('--start-over').holds({ b: '1', c: '1', d: '2', own: '1' });
  });

test('a mirror runs, with a warning, if it has no place for a checkpoint', async (t) => {
  const { from, to, home } = await setUp(t);
  writeFileSync(join(home, 'file'), '');
  await write(from, { a: '1' });
  const { stderr } = await startMirror(t, from, to, { home: join(home, 'file') }).holds({ a: '1' });
  match(stderr, /^Warning: cannot store the mirror's checkpoint/);
});

test('a restart writes no old value, deletes no live key, and mirrors can take turns', async (t) => {
  const { from, to, start, sync } = await setUp(t, { prefix: 'app/', destination: 'etcd' });
  await write(to, { 'app/own': '1' });
  await write(from, { 'app/a': '1', 'app/b': '1' });
  await sync({ 'app/a': '1', 'app/b': '1', 'app/own': '1' });
  await write(from, { 'app/a': 'old', 'app/b': null }, { 'app/a': 'new', 'app/b': '1' });
  const mirror = start();
  await mirror.holds({ 'app/a': 'new', 'app/b': '1', 'app/own': '1' });
  await write(from, { 'app/c': '1' });
  const all = { 'app/a': 'new', 'app/b': '1', 'app/c': '1', 'app/own': '1' };
  await (await mirror.holds(all)).stop('SIGKILL');
  const versions = await withClient(to, async (etcd) =>
    (await etcd.list({ prefix: 'app/' })).pairs.map((p) => p.version),
  );
  deepEqual(versions, [2, 1, 1, 1]);
  await startMirror(t, to, from, { prefix: 'app/' }).holds(all);
});

test('a compaction stops no mirror whose destination has only keys of the source', async (t) => {
  const { from, sync } = await setUp(t, { prefix: 'app/' });
  await write(from, { 'app/a': '1' });
  await sync({ 'app/a': '1' });
  await write(from, { 'app/a': '2' }, ...manyWrites('other'));
  await compact(from);
  await sync({ 'app/a': '2' });
});

for (const program of ['quorate', 'etcd']) {
  test(`a restore of the source, ${program}, is noticed at once, and after its revision has caught up`, async (t) => {
    const { from, to, start, sync } = await setUp(t, { prefix: 'app/', source: program });
    await write(from, { 'app/a': '1' });
    const restore = await backUp(t, from);
    await write(from, { 'app/lost': '1' });
    const mirror = start();
    await mirror.holds({ 'app/a': '1', 'app/lost': '1' });
    await restore();
    await mirror.fails(/the source has been restored or replaced/);
    await write(from, ...manyWrites('app/a'));
    await start().fails(/restore.*\n(If another source .*\n)?.*\n {2}app\/lost\n/);
    await write(to, { 'app/lost': null });
    await sync({ 'app/a': '11' });
  });

  test(`a restored destination, ${program}, stops the mirror, and a restart repairs it`, async (t) => {
    const { from, to, start, sync } = await setUp(t, { prefix: 'app/', destination: program });
    await write(to, { 'app/own': '1' });
    await write(from, { 'app/a': '1', 'app/b': '1' });
    const mirror = start();
    await mirror.holds({ 'app/a': '1', 'app/b': '1', 'app/own': '1' });
    const restore = await backUp(t, to);
    await write(from, { 'app/a': null, 'app/b': '2' });
    await mirror.holds({ 'app/b': '2', 'app/own': '1' });
    await restore();
    await write(from, { 'app/c': '1' });
    await mirror.fails(/the destination has been restored or replaced/);
    await sync({ 'app/b': '2', 'app/c': '1', 'app/own': '1' });
  });
}

test('a checkpoint in a file does not hide a restored destination whose revision has caught up', async (t) => {
  const { from, to, start, sync } = await setUp(t, { destination: 'etcd' });
  await write(from, { a: '1', b: '1' });
  await sync({ a: '1', b: '1' });
  const restore = await backUp(t, to);
  const mirror = start();
  await write(from, { a: null });
  await (await mirror.holds({ b: '1' })).stop();
  await restore();
  await write(to, ...manyWrites('own'));
  await start().fails(/the destination .* has been restored\n.*\n {2}a\n {2}own\n/);
  await compact(to);
  await start().fails(/the destination .* has been restored/);
  await write(to, { a: null });
  await write(from, { c: '1' });
  await sync({ b: '1', c: '1', own: '11' }, '--start-over');
  await write(from, { c: null });
  await sync({ b: '1', own: '11' });
});

for (const prefix of ['app/', ''])
  test(`a replaced destination gets a full copy of '${prefix}', and a replaced source is reported`, async (t) => {
    const { from, to, start, sync } = await setUp(t, { prefix });
    await write(from, { 'app/a': '1' });
    await sync({ 'app/a': '1' });
    await replace(to);
    await sync({ 'app/a': '1' });
    await replace(from);
    await write(from, ...manyWrites('app/b'));
    await start().fails(/another source.*\n.*\n {2}app\/a\n/);
    await sync({ 'app/a': '1', 'app/b': '11' }, '--start-over');
  });

test('a mirror that is killed during its copy, or within a transaction, misses no deletion', async (t) => {
  const { from, to } = await setUp(t);
  const relay = await Relay.to(to.url);
  defer(t, () => relay.close());
  const [source, destination] = [from.connect(), to.connect()];
  const count = () => destination.count({ prefix: 'app/k' });
  const start = (side) => startMirror(t, from, side, { prefix: 'app/', flags: ['--max-txn-ops=2'] });
  await write(to, { 'app/own': '1' });
  const keys = Array.from({ length: 100 }, (_, i) => `app/k${100 + i}`);
  const fill = () => write(from, Object.fromEntries(keys.map((key) => [key, '1'])));
  const killWhen = async ({ child }, isMidway) => {
    await waitFor('a part of the writes', async () => isMidway(await count()), timeoutMs);
    await child.stop('SIGKILL');
    const left = await count();
    ok(left > 0 && left < keys.length, `${left}`);
  };
  await fill();
  relay.delayResponses(100);
  await killWhen(start(relay), (n) => n > 2);
  await source.delete({ prefix: 'app/k' });
  await (await start(to).holds({ 'app/own': '1' })).stop();

  await fill();
  relay.delayResponses(0);
  const mirror = start(relay);
  await waitFor('the copy', async () => (await count()) === keys.length, timeoutMs);
  relay.delayResponses(100);
  await source.delete({ prefix: 'app/k' });
  // By then the mirror has had a second in which to save its checkpoint.
  await killWhen(mirror, (n) => n < 70);
  await write(from, { 'app/k199': '2' });
  await start(to).holds({ 'app/k199': '2', 'app/own': '1' });
});

test('mirrors of a prefix, of a longer one and of all keys share a destination, and each resumes', async (t) => {
  const { from, to, home } = await setUp(t);
  await write(to, { 'app/x/own': '1' });
  const prefixes = ['app/', 'app/x/', ''];
  for (const key of ['app/x/1', 'app/x/2']) {
    await write(from, { 'app/x/1': null }, { [key]: '1' });
    const mirrors = prefixes.map((prefix) => startMirror(t, from, to, { prefix, home }));
    for (const mirror of mirrors) await mirror.holds({ [key]: '1', 'app/x/own': '1' }, 'app/');
    // Each mirror writes a change that it has followed, so the key's version counts those that have started.
    await waitFor('all mirrors to follow', async () => {
      for (const { child } of mirrors) ok(child.isRunning, child.stderr);
      const versionOf = () => withClient(to, async (etcd) => (await etcd.get(key)).version);
      const before = await versionOf();
      await write(from, { [key]: '1' });
      const hasAll = async () => (await versionOf()) >= before + mirrors.length;
      return waitFor('the writes', hasAll, 1000).catch(() => false);
    });
    for (const { child } of mirrors) await child.stop();
  }
});

for (const [flags, renamed] of [
  [['--dest-prefix=copy/'], 'copy/'],
  [['--no-dest-prefix'], ''],
  [['--dest-prefix=copy/', '--rev=3'], 'copy/'],
])
  test(`a mirror with ${flags.join(' ')} resumes`, async (t) => {
    const { from, to, start } = await setUp(t, { prefix: 'app/' });
    const kept = [`${renamed}own`, ...(flags.includes('--rev=3') ? [] : [`${renamed}early`])];
    const holding = (name) => Object.fromEntries([...kept, `${renamed}${name}`].map((key) => [key, '1']));
    await write(to, { [`${renamed}own`]: '1' });
    await write(from, { 'app/early': '1', 'app/a': '1' });
    await (await start(...flags).holds(holding('a'), renamed)).stop();
    await write(from, { 'app/a': null, 'app/b': '1' });
    await start(...flags).holds(holding('b'), renamed);
  });

test('a loop through another address or a proxy is rejected, but separate namespaces are mirrored', async (t) => {
  const member = await startMember(t);
  const loop = /would copy its own writes/;
  await startMirror(t, member, { url: `localhost:${member.port}` }).fails(loop, 128);
  const [plain, one, two] = await Promise.all(
    [[], ['--namespace=one/'], ['--namespace=two/']].map((flags) => startProxy(t, member, ...flags)),
  );
  const idle = startMirror(t, one, two, { prefix: 'empty/' });
  await waitFor('a checkpoint', async () => !idle.child.isRunning || (await revisionOf(member)) > 1, timeoutMs);
  await (await idle.holds({})).stop();
  await write(member, { 'one/a': '1' });
  const before = await revisionOf(member);
  await startMirror(t, member, plain).fails(loop, 128);
  equal(await revisionOf(member), before);
  await (await startMirror(t, one, two).holds({ a: '1' }, 'a')).stop();
  await startMirror(t, member, one, { prefix: 'one/' }).fails(loop, 128);
  ok((await revisionOf(member)) < before + 10);
});

test('a mirror is rejected while another one copies its keys back, but not for a prefix of its own', async (t) => {
  const { from, to, start } = await setUp(t, { prefix: 'app/', destination: 'etcd' });
  await write(from, { 'app/x/a': '1' });
  await write(to, { 'back/b': '1' });
  const forward = start();
  await forward.holds({ 'app/x/a': '1' });
  const loop = /would copy its own writes/;
  await Promise.all(['app/', 'app/x/'].map((prefix) => startMirror(t, to, from, { prefix }).fails(loop, 128)));
  await startMirror(t, to, from, { prefix: 'back/' }).holds({ 'back/b': '1' });
  await (await forward.holds({ 'app/x/a': '1' })).stop();
  const hasNoLease = async () => (await outputOf(ctl(to, 'lease', 'list'))) === 'found 0 leases\n';
  await waitFor('the leases to expire', hasNoLease, timeoutMs);
});

for (const hasSameId of [false, true])
  test(`every loop of two clusters with ${hasSameId ? 'one ID' : 'two IDs'} is rejected, but a chain is not`, async (t) => {
    const [a, b, c] = await Promise.all([0, 1, 2].map(() => startMember(t, { program: 'etcd' })));
    // etcd derives the cluster ID from the peer URL, to which a single member never connects.
    for (const member of hasSameId ? [b, c] : []) {
      await member.stop();
      rmSync(member.dataDir, { recursive: true });
      member.flags = [`--initial-cluster=${a.initialCluster}`, `--initial-advertise-peer-urls=${a.peerUrl}`];
      await member.start().ready();
    }
    const idOf = async (side) => /"cluster_id":(\d+)/.exec(await outputOf(ctl(side, 'get', 'x', '-w=json')))[1];
    equal((await idOf(a)) === (await idOf(b)), hasSameId);
    const start = (from, to, prefix, renamed) =>
      startMirror(t, from, to, { prefix, flags: [`--dest-prefix=${renamed}`] });
    await write(a, { 'app/k': '1' });
    await start(a, b, 'app/', 'from-a/').holds({ 'from-a/k': '1' }, 'from-a/');
    await start(b, c, 'from-a/', 'app/').holds({ 'app/k': '1' }, 'app/');
    await start(b, a, 'from-a/', 'copy/').holds({ 'copy/k': '1' }, 'copy/');
    // The loop must be found although the members have changed since the first mirror started.
    await outputOf(ctl(a, 'member', 'add', 'new', '--learner', `--peer-urls=http://127.0.0.1:${await freePort()}`));
    await a.stop();
    a.flags = [`--advertise-client-urls=http://localhost:${a.port}`];
    await a.start().ready();
    const loops = [
      start(b, a, '', 'app/from-b/'),
      start(b, a, 'from-a/x/', 'app/x/y/'),
      start(b, a, 'from-', 'ap'),
      start(a, b, '', 'from-a/all/'),
    ];
    for (const mirror of loops) await mirror.fails(/would copy its own writes/, 128);
    deepEqual(await pairsOf(a, 'ap'), { 'app/k': '1' });
  });

for (const prefix of ['app/', ''])
  test(`a mirror of '${prefix}' notices a destination that is restored with a higher revision`, async (t) => {
    const { from, to, start } = await setUp(t, { prefix, destination: 'etcd' });
    await write(from, { 'app/gone': '1' });
    const mirror = start();
    await mirror.holds({ 'app/gone': '1' });
    const restore = await backUp(t, to);
    await write(from, { 'app/gone': null, 'app/job': '1' }, { 'app/job': null, 'app/b': '1' });
    await mirror.holds({ 'app/b': '1' });
    await sleep(1500);
    await restore(['--bump-revision=1000000000', '--mark-compacted']);
    await write(from, { 'app/c': '1' });
    await mirror.fails(/the destination has been restored or replaced/);
    if (prefix === '') await start().fails(/the destination .* has been restored\n.*\n {2}app\/gone\n/);
    else await start().holds({ 'app/b': '1', 'app/c': '1' });
  });

test('a second run of a mirror waits for the first, and then misses no deletion', async (t) => {
  const { from, to, start } = await setUp(t, { prefix: 'app/' });
  const relay = await Relay.to(to.url);
  defer(t, () => relay.close());
  await write(from, { 'app/a': '1' });
  const first = await startMirror(t, from, relay, { prefix: 'app/' }).holds({ 'app/a': '1' });
  // The first run now has a backlog of puts, whose deletions it will not reach.
  relay.delayResponses(200);
  const jobs = (value) => Object.fromEntries(Array.from({ length: 200 }, (_, i) => [`app/job${i}`, value]));
  await write(from, jobs('1'), jobs(null), { 'app/a': '2' });
  const second = start();
  await waitFor('a notice', () => second.child.stderr.includes('waiting for another run'), timeoutMs);
  equal((await pairsOf(to, 'app/a'))['app/a'], '1');
  await first.stop();
  await second.holds({ 'app/a': '2' });
});

test('a mirror that was paused goes on, unless another run has taken over', async (t) => {
  const { from, to, start } = await setUp(t, { prefix: 'app/' });
  await write(from, { 'app/a': '1' });
  const first = start();
  await first.holds({ 'app/a': '1' });
  first.child.signal('SIGSTOP');
  await sleep(7000);
  await write(from, { 'app/a': '2' });
  first.child.signal('SIGCONT');
  await first.holds({ 'app/a': '2' });
  first.child.signal('SIGSTOP');
  await write(from, { 'app/job': '1' }, { 'app/job': null, 'app/a': '3' });
  await start().holds({ 'app/a': '3' });
  const versionOf = () => withClient(to, async (etcd) => (await etcd.get('app/a')).version);
  const before = await versionOf();
  first.child.signal('SIGCONT');
  await first.fails(/another run of this mirror has taken over/);
  equal(await versionOf(), before);
});

test("a mirror seldom repeats a request for progress that etcd's proxy rejects", async (t) => {
  const { from, to } = await setUp(t, { source: 'etcd' });
  const port = await freePort();
  const flags = [`--listen-addr=127.0.0.1:${port}`, `--endpoints=${from.endpoint}`, `--data-dir=${tempDir(t)}`];
  const proxy = startProcess(t, commandOf('etcd', 'grpc-proxy', 'start', ...flags));
  await waitFor('the proxy', () => pageOf(port, '/health', 1000));
  await write(from, { a: '1' });
  await startMirror(t, { url: `http://127.0.0.1:${port}` }, to).holds({ a: '1' });
  await sleep(10_000);
  const errors = proxy.stderr.split('not supported request type').length - 1;
  ok(errors <= 5, `${errors} errors`);
});

test('the same --rev replays into a destination that was seeded again', async (t) => {
  const { from, to, sync } = await setUp(t);
  await write(from, { a: '1', gone: '1' });
  const rev = `--rev=${(await revisionOf(from)) + 1}`;
  await write(from, { gone: null, b: '1' });
  await write(to, { a: '1', gone: '1' });
  await sync({ a: '1', b: '1' }, rev);
  await replace(to);
  await write(to, { a: '1', gone: '1' });
  await sync({ a: '1', b: '1' }, rev);
});

test('--rev fails after a restore of the source, and leaving it out repairs the destination', async (t) => {
  const { from, to, start, sync } = await setUp(t, { prefix: 'app/', source: 'etcd' });
  for (const side of [from, to]) await write(side, { 'app/conf': 'good', 'app/other': '1' });
  const rev = `--rev=${(await revisionOf(from)) + 1}`;
  const restore = await backUp(t, from);
  await write(from, { 'app/conf': 'bad', 'app/other': null });
  await sync({ 'app/conf': 'bad' }, rev);
  await restore(['--bump-revision=1000000000', '--mark-compacted']);
  await start(rev).fails(/leave out --rev/);
  await sync({ 'app/conf': 'good', 'app/other': '1' });
});

test('a mirror goes on, with one warning, while it cannot write its checkpoint file', async (t) => {
  const { from, home, start } = await setUp(t);
  await write(from, { a: '1' });
  const mirror = start();
  const child = await mirror.holds({ a: '1' });
  renameSync(join(home, 'quorate'), join(home, 'moved'));
  for (const a of ['2', '3', '4']) {
    await write(from, { a });
    await mirror.holds({ a });
    await sleep(1500);
  }
  ok(child.isRunning);
  equal(child.stderr.match(/^Warning: cannot store the mirror's checkpoint in /gm)?.length, 1);
});

test('a failed start lists more than a few of the keys that need a decision', async (t) => {
  const { from, to, start } = await setUp(t);
  await write(from, { z: '1' }, { z: null });
  await write(to, Object.fromEntries([...'abcdefghijklmz'].map((key) => [key, '1'])));
  await start().fails(/\n {2}m\n {2}z\n/);
});

test('a running mirror notices a restore of its source after the deletion of a short-lived key', async (t) => {
  const { from, to } = await setUp(t, { source: 'etcd' });
  const relay = await Relay.to(from.url);
  defer(t, () => relay.close());
  await write(from, { 'app/conf': 'good' });
  const restore = await backUp(t, from);
  const mirror = startMirror(t, relay, to, { prefix: 'app/' });
  await mirror.holds({ 'app/conf': 'good' });
  await write(from, { 'app/conf': 'bad', 'app/job': '1' });
  await mirror.holds({ 'app/conf': 'bad', 'app/job': '1' });
  await write(from, { 'app/job': null });
  await mirror.holds({ 'app/conf': 'bad' });
  relay.shut();
  await restore();
  await write(from, ...manyWrites('other'));
  relay.open();
  await mirror.fails(/the source has been restored or replaced/);
  await startMirror(t, from, to, { prefix: 'app/' }).holds({ 'app/conf': 'good' });
});

test('a mirror that was cut off writes nothing if the opposite mirror has started meanwhile', async (t) => {
  const { from, to } = await setUp(t);
  const relay = await Relay.to(to.url);
  defer(t, () => relay.close());
  await write(from, { 'app/a': '1' });
  const first = startMirror(t, from, relay, { prefix: 'app/' });
  await first.holds({ 'app/a': '1' });
  // Let the checkpoint be saved, so that no write is cut off.
  await sleep(1500);
  relay.shut();
  await write(to, { 'app/b': '1' });
  const opposite = startMirror(t, to, from, { prefix: 'app/' });
  await opposite.holds({ 'app/a': '1', 'app/b': '1' });
  relay.open();
  await first.fails(/would copy its own writes/);
  equal(await withClient(to, async (etcd) => (await etcd.get('app/b')).version), 1);
  await write(to, { 'app/b': '2' });
  await opposite.holds({ 'app/a': '1', 'app/b': '2' });
});

test('--rev fails if a restore of the source has undone only a value', async (t) => {
  const { from, to, start, sync } = await setUp(t, { prefix: 'app/', source: 'etcd' });
  for (const side of [from, to]) await write(side, { 'app/conf': 'good' });
  const rev = `--rev=${(await revisionOf(from)) + 1}`;
  const restore = await backUp(t, from);
  await write(from, { 'app/conf': 'bad' });
  const mirror = start(rev);
  await mirror.holds({ 'app/conf': 'bad' });
  await sleep(1500);
  await mirror.child.stop();
  await restore();
  await write(from, ...manyWrites('other'));
  await start(rev).fails(/as after a restore\n.*leave out --rev/);
  await sync({ 'app/conf': 'good' });
});

test('--rev fails if the destination has lost the keys that it was seeded with', async (t) => {
  const { from, to, start, sync } = await setUp(t, { prefix: 'app/' });
  for (const side of [from, to]) await write(side, { 'app/old': '1' });
  const rev = `--rev=${(await revisionOf(from)) + 1}`;
  for (const value of ['1', '2']) {
    await write(from, { 'app/new': value });
    await sync({ 'app/new': value, 'app/old': '1' }, rev);
  }
  await write(to, { 'app/new': null, 'app/old': null });
  await start(rev).fails(/has been emptied\n.*leave out --rev/);
  await sync({ 'app/new': '2', 'app/old': '1' });
});
