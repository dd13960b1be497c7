// Proves: a first start on the directory of a Go etcd converts it and serves the same state with the same members, also
// after a restore and with promoted learners. It keeps the original, keeps etcd out, and survives a kill at each step.
// Until the move is finalized, members go back to the old version by export, by a backup and by live replacement.
// What it cannot convert, it refuses before anything changes.
import { deepEqual, equal, match, ok, rejects } from 'node:assert/strict';
import { cpSync, existsSync, renameSync, rmSync, statfsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { startCluster } from '../harness/cluster.js';
import { killAtEachStep, serves } from '../harness/kill-points.js';
import { Member, startMember } from '../harness/member.js';
import { outputOf, run } from '../harness/processes.js';
import { commandOf } from '../harness/programs.js';
import { requireRoot } from '../harness/root.js';
import { defer, tempDir } from '../harness/scope.js';
import { call, fillState, hashesOf, readState } from '../harness/stored-state.js';
import { waitFor } from '../harness/wait.js';

const quick = ['--snapshot-count=20', '--bcrypt-cost=4'];
const versions = ['etcd-3.5.16', 'etcd-3.5', 'etcd-3.6', 'etcd'];
const ofEtcd = (dir) => hashesOf(dir).filter((line) => !line.includes('/member/pid'));

async function filled(t, program, { flags = quick, signal = 'SIGTERM' } = {}) {
  const kinds = { users: program !== 'etcd-3.4' };
  const member = await startMember(t, { program, flags });
  await fillState(member.url, kinds);
  const state = await readState(member.url, kinds);
  await member.stop(signal);
  /** Starts a program on the directory, and compares. */
  async function isWholeUnder(next, ...more) {
    Object.assign(member, { program: next, flags: [...flags, ...more] });
    ok(await serves(member), member.process.tail);
    deepEqual(await readState(member.url, kinds), state);
    await member.stop('SIGKILL');
  }
  return { member, isWholeUnder };
}

for (const program of ['etcd-3.4', ...versions]) {
  for (const [signal, flags] of [
    ['SIGTERM', quick],
    ['SIGKILL', quick],
    ['SIGKILL', ['--bcrypt-cost=4']],
  ]) {
    test(`${program}, ended by ${signal}, ${flags === quick ? 'with' : 'without'} snapshots`, async (t) => {
      const { member, isWholeUnder } = await filled(t, program, { flags, signal });
      await isWholeUnder('quorate');
      member.program = program;
      equal(await serves(member), false);
      await isWholeUnder('quorate');
      const original = join(member.dataDir, 'member', 'etcd-original');
      await isWholeUnder(program, `--data-dir=${original}`);
      rmSync(original, { recursive: true });
      await isWholeUnder('quorate');
    });
  }
}

test('a conversion survives a kill at each step, after which either program can go on', async (t) => {
  const { member, isWholeUnder } = await filled(t, 'etcd-3.5', { flags: ['--snapshot-count=40', '--bcrypt-cost=4'] });
  const saved = join(tempDir(t), 'saved');
  cpSync(member.dataDir, saved, { recursive: true });
  let etcdStarts = 0;
  const steps = await killAtEachStep(t, member, {
    from: 'values.new',
    before() {
      rmSync(member.dataDir, { recursive: true });
      cpSync(saved, member.dataDir, { recursive: true });
      member.program = 'quorate';
    },
    async after(step) {
      member.program = 'etcd-3.5';
      if (step % 2 === 0 && (await serves(member))) etcdStarts++;
      await member.stop();
      await isWholeUnder('quorate');
    },
  });
  t.diagnostic(`${steps} steps, after ${etcdStarts} of which etcd ran again`);
  ok(etcdStarts > 3 && etcdStarts < steps / 2);
});

for (const hasRun of [false, true]) {
  test(`what etcdutl has restored under another id, ${hasRun ? 'after' : 'before'} etcd has run on it`, async (t) => {
    const source = await startMember(t, { program: 'etcd', flags: quick });
    await source.connect().put('saved', 'yes');
    const backup = join(tempDir(t), 'backup.db');
    await outputOf(commandOf('etcdctl', '--endpoints', source.url, 'snapshot', 'save', backup));
    const member = await Member.create(t, { program: 'etcd', flags: quick });
    const names = [`--initial-cluster=${member.initialCluster}`, `--initial-advertise-peer-urls=${member.peerUrl}`];
    await outputOf(commandOf('etcdutl', 'snapshot', 'restore', backup, `--data-dir=${member.dataDir}`, ...names));
    const etcd = member.connect();
    for (const program of hasRun ? ['etcd', 'quorate', 'quorate'] : ['quorate', 'quorate']) {
      member.program = program;
      await member.start().ready();
      for (let i = 0; i < 30; i++) await etcd.put('more', String(i));
      equal((await etcd.get('saved'))?.text(), 'yes');
      await member.stop();
    }
  });
}

const untilAccepted = (what, ask) =>
  waitFor(what, () =>
    ask().then(
      () => true,
      () => false,
    ),
  );

/** Adds a member as a learner, and promotes it. */
async function grow(t, members, program, more = [], clientOptions = {}) {
  const flags = [...quick, ...more, '--initial-cluster-state=existing'];
  const next = await Member.create(t, { program, name: `m${members.length}`, flags });
  const { cluster } = members[0].connect(clientOptions);
  await untilAccepted('the learner to be added', () => cluster.add([next.peerUrl], { isLearner: true }));
  next.initialCluster = [...members, next].map(({ name, peerUrl }) => `${name}=${peerUrl}`).join();
  next.start();
  const { id } = (await cluster.members()).find(({ isLearner }) => isLearner);
  await untilAccepted('the learner to be promoted', () => cluster.promote(id));
  await next.ready();
  members.push(next);
  return id;
}

async function exportInPlace({ dataDir }) {
  await outputOf(commandOf('quorateutl', 'export', dataDir, '--data-dir', `${dataDir}.exported`));
  rmSync(dataDir, { recursive: true });
  renameSync(`${dataDir}.exported`, dataDir);
}

const versionOf = (program) => `${/\d\.\d/.exec(program)?.[0] ?? '3.7'}.0`;
const clusterVersionAt = async ({ url }) => (await (await fetch(`${url}/version`)).json()).etcdcluster;

const membersAt = async ({ url }) =>
  (await call(url, 'memberList')).members.sort((a, b) => a.name.localeCompare(b.name));

for (const program of versions) {
  test(`three members of ${program} that were learners are replaced one by one under writes, and put back`, async (t) => {
    const members = [await startMember(t, { program, name: 'm0', flags: quick })];
    for (let i = 0; i < 2; i++) await grow(t, members, program);
    const removed = await grow(t, members, program);
    await untilAccepted('the member to be removed', () => members[0].connect().cluster.remove(removed));
    await members.pop().stop();
    const expected = await membersAt(members[0]);
    const clients = members.map((member) => member.connect({ requestTimeoutMs: 3000 }));
    const acknowledged = [];
    let isWriting = true;
    defer(t, () => (isWriting = false));
    const writers = clients.map(async (etcd, n) => {
      for (let i = 0; isWriting; i++) {
        await etcd.put(`key/${n}/${i}`, '').then(
          () => acknowledged.push(`key/${n}/${i}`),
          () => {},
        );
        await new Promise((resolve) => setTimeout(resolve, 20));
      }
    });
    for (const next of ['quorate', program]) {
      for (const member of members) {
        const count = acknowledged.length;
        await waitFor('more writes', () => acknowledged.length > count + 50);
        await member.stop();
        if (next === program) await exportInPlace(member);
        member.program = next;
        await member.start().ready();
        for (const each of members) deepEqual(await membersAt(each), expected);
      }
      // A leader reviews the version as soon as it is elected.
      for (const member of members) equal(await clusterVersionAt(member), versionOf(program));
    }
    isWriting = false;
    await Promise.all(writers);
    const { revision } = await members[0].connect().put('last', '');
    const hashes = new Set();
    for (const member of members) {
      const etcd = member.connect();
      const stored = new Set((await etcd.list({ prefix: 'key/' })).pairs.map(({ key }) => key));
      deepEqual(
        acknowledged.filter((key) => !stored.has(key)),
        [],
      );
      hashes.add((await etcd.maintenance.hash({ revision })).hash);
    }
    equal(hashes.size, 1);
  });
}

for (const program of ['etcd-3.5', 'etcd-3.6']) {
  test(`a member of ${program} replaces ours until the move is finalized`, async (t) => {
    const members = [await startMember(t, { program, name: 'm0', flags: quick })];
    const [first] = members;
    const etcd = first.connect();
    const ctl = (...args) => run(commandOf('quoratectl', '--endpoints', first.url, ...args));
    await etcd.put('early', 'yes');
    await first.stop();
    Object.assign(first, { program: 'quorate', flags: [...quick, '--snapshot-catchup-entries=5'] });
    await first.start().ready();
    for (let i = 0; i < 100; i++) await etcd.put('later', String(i));
    match((await ctl('doctor')).stdout, /The migration from etcd 3.[56] is not finalized/);
    const id = await grow(t, members, program);
    const old = members[1];
    match(old.process.stderr, /applied snapshot/);
    await old.stop();
    await old.start().ready();
    const { revision } = await old.connect().put('last', '');
    await etcd.get('last');
    deepEqual(await old.connect().maintenance.hash({ revision }), await etcd.maintenance.hash({ revision }));
    match((await ctl('migrate', 'finalize')).stderr, /cannot be finalized: m1 still runs etcd 3/);
    await untilAccepted('the member to be removed', () => etcd.cluster.remove(id));
    equal(await clusterVersionAt(first), versionOf(program));
    match((await ctl('migrate', 'finalize')).stdout, /Migration finalized/);
    equal(await clusterVersionAt(first), '3.7.0');
    match((await ctl('doctor')).stdout, /All is well/);
  });

  test(`a backup goes from ${program} to us and back`, async (t) => {
    let member = await startMember(t, { program });
    await fillState(member.url, {});
    const { keys, history } = await readState(member.url, {});
    for (const [next, tool] of [
      ['quorate', 'quorateutl'],
      [program, program.replace('etcd', 'etcdutl')],
    ]) {
      const backup = join(tempDir(t), 'backup.db');
      await outputOf(commandOf('quoratectl', '--endpoints', member.url, 'snapshot', 'save', backup));
      member = await Member.create(t, { program: next });
      const names = [`--initial-cluster=${member.initialCluster}`, `--initial-advertise-peer-urls=${member.peerUrl}`];
      if (tool === 'quorateutl') names.push('--bump-revision=0');
      await outputOf(commandOf(tool, 'snapshot', 'restore', backup, `--data-dir=${member.dataDir}`, ...names));
      ok(await serves(member), member.process.tail);
      const found = await readState(member.url, {});
      deepEqual([found.keys.kvs, found.history.hash], [keys.kvs, history.hash]);
    }
  });
}

test('a snapshot from etcd 3.5.16 brings the members that it really has', async (t) => {
  const members = [await startMember(t, { program: 'etcd-3.5.16', name: 'm0', flags: ['--snapshot-count=100'] })];
  for (let i = 0; i < 2; i++) await grow(t, members, 'etcd-3.5.16');
  const etcd = members[0].connect();
  // etcd keeps 5,000 entries for followers.
  for (let i = 0; i < 56; i++) await Promise.all(Array.from({ length: 100 }, (_, k) => etcd.put(`key/${k}`, '')));
  await grow(t, members, 'quorate');
  const ours = members.at(-1);
  match(ours.process.stderr, /applied snapshot/);
  await ours.stop('SIGKILL');
  await ours.start().ready();
  deepEqual(await membersAt(ours), await membersAt(members[0]));
});

for (const [where, puts] of [
  ['its log', 0],
  ['its snapshot', 50],
]) {
  test(`a v2 key in ${where} is refused without --enable-v2, by a start and by adopt`, async (t) => {
    const member = await startMember(t, { program: 'etcd-3.5', flags: [...quick, '--enable-v2'] });
    ok((await fetch(`${member.url}/v2/keys/network?value=precious`, { method: 'PUT' })).ok);
    for (let i = 0; i < puts; i++) await call(member.url, 'put', { key: 'YQ==' });
    await member.stop();
    const before = ofEtcd(member.dataDir);
    Object.assign(member, { program: 'quorate', flags: quick });
    equal(await serves(member), false);
    const adopted = await run(commandOf('quorateutl', 'adopt', member.dataDir, '--data-dir', join(tempDir(t), 'new')));
    for (const said of [member.process.tail, adopted.stderr]) match(said, /v2 keys or users.*docs\/reference\/v2.md/);
    deepEqual(ofEtcd(member.dataDir), before);
  });
}

const v2 = (member, method, path, auth) => {
  const headers = auth === undefined ? {} : { authorization: `Basic ${btoa(auth)}` };
  return fetch(`${member.url}/v2/${path}`, { method, headers });
};

/** A TTL counts down, and we have milliseconds where etcd has nanoseconds. */
async function v2Keys(member, auth) {
  const answer = await v2(member, 'GET', 'keys/?recursive=true&sorted=true', auth);
  const revive = (name, value) => (name === 'ttl' ? undefined : name === 'expiration' ? Date.parse(value) : value);
  return [JSON.parse(await answer.text(), revive), await (await v2(member, 'GET', 'keys/_hidden', auth)).json()];
}

async function fillV2(member, round) {
  const put = async (path) => (await v2(member, 'PUT', `keys/${path}`)).json();
  await put(`brief?value=x&ttl=1`);
  for (const path of ['_hidden?value=h', `dir${round}/é?value=<%00>`, `timed${round}?dir=true&ttl=9000`])
    await put(path);
  await v2(member, 'POST', 'keys/?value=queued');
  await put('gone/a/b?value=x');
  await v2(member, 'DELETE', 'keys/gone?recursive=true');
  await waitFor('a key to expire', async () => !(await v2(member, 'GET', 'keys/brief')).ok);
  await call(member.url, 'put', { key: 'YQ==' });
  const { node } = await put('swapped?value=old&ttl=9000');
  await put(`swapped?value=new${round}&ttl=8000&prevIndex=${node.modifiedIndex}`);
  await put(`swapped?value=wrong&prevIndex=${node.modifiedIndex}`);
}

for (const [program, count, rounds] of [
  ['etcd-3.4', 1000, 1],
  ['etcd-3.4', 20, 3],
  ['etcd-3.5', 1000, 1],
  ['etcd-3.5', 20, 3],
]) {
  test(`v2 keys and users of ${program} are carried over, ${count > 20 ? 'from its log' : 'from a snapshot'}`, async (t) => {
    const flags = [`--snapshot-count=${count}`, '--enable-v2'];
    const member = await startMember(t, { program, name: 'm0', flags });
    const { member: learner } = await call(member.url, 'memberAdd', {
      peerURLs: ['http://127.0.0.1:1'],
      isLearner: true,
    });
    await call(member.url, 'memberRemove', { ID: learner.ID });
    for (let round = 0; round < rounds; round++) await fillV2(member, round);
    const json = { method: 'PUT', headers: { 'content-type': 'application/json' } };
    ok((await fetch(`${member.url}/v2/auth/users/root`, { ...json, body: '{"user":"root","password":"pw"}' })).ok);
    ok((await v2(member, 'PUT', 'auth/enable')).ok);
    const keys = await v2Keys(member);
    await member.stop('SIGKILL');
    member.program = 'quorate';
    for (let start = 0; start < 2; start++) {
      await member.stop('SIGKILL');
      await member.start().ready();
      deepEqual(await v2Keys(member), keys);
    }
    const users = async (auth) => (await v2(member, 'GET', 'auth/users', auth)).status;
    deepEqual([await users(), await users('root:wrong'), await users('root:pw')], [401, 401, 200]);
    const members = [member];
    await grow(t, members, 'quorate', ['--enable-v2'], { auth: { user: 'root', password: 'pw' } });
    deepEqual(await v2Keys(members[1]), keys);
    await waitFor('a write', async () => (await v2(members[1], 'PUT', 'keys/new?value=1')).ok);
  });
}

test('v2 keys are carried over after a way back, too', async (t) => {
  const member = await startMember(t, { program: 'etcd-3.5', flags: ['--enable-v2'] });
  await member.stop();
  member.program = 'quorate';
  await member.start().ready();
  await waitFor('a write', async () => (await v2(member, 'PUT', 'keys/left?value=behind')).ok);
  await member.stop();
  await exportInPlace(member);
  member.program = 'etcd-3.5';
  await member.start().ready();
  await fillV2(member, 0);
  const keys = await v2Keys(member);
  await member.stop();
  member.program = 'quorate';
  await member.start().ready();
  deepEqual(await v2Keys(member), keys);
});

for (const size of [2, 3])
  test(`v2 keys of a cluster of ${size} are kept only by a member that goes on alone`, async (t) => {
    const flags = [...quick, '--enable-v2'];
    const { members } = await startCluster(t, { programs: Array(size).fill('etcd-3.5'), flags });
    const [member] = members;
    await fillV2(member, 0);
    await call(member.url, 'put', { key: 'YQ==' });
    const keys = await v2Keys(member);
    for (const each of members) await each.stop();
    member.program = 'quorate';
    equal(await serves(member), false);
    match(member.process.tail, /only a single-member cluster can keep.*--force-new-cluster/);
    member.flags = [...flags, '--force-new-cluster'];
    await member.start().ready();
    deepEqual(await v2Keys(member), keys);
  });

test('a member that joins a cluster with v2 keys refuses its snapshot', async (t) => {
  const old = await startMember(t, { program: 'etcd-3.5', flags: ['--enable-v2', '--snapshot-count=100'] });
  await v2(old, 'PUT', 'keys/network?value=precious');
  const etcd = old.connect();
  for (let i = 0; i < 56; i++) await Promise.all(Array.from({ length: 100 }, (_, k) => etcd.put(`key/${k}`, '')));
  const ours = await Member.create(t, { name: 'ours', flags: ['--enable-v2', '--initial-cluster-state=existing'] });
  ours.initialCluster += `,${old.initialCluster}`;
  await etcd.cluster.add([ours.peerUrl], { isLearner: true });
  equal(await serves(ours), false);
  match(ours.process.tail, /v2 keys or users, which a joining member would lose/);
});

test('a disk without room is refused', async (t) => {
  requireRoot('to mount a small disk');
  const dir = tempDir(t);
  await outputOf(['mount', '-t', 'tmpfs', '-o', 'size=220m', 'tmpfs', dir]);
  defer(t, () => run(['umount', '-l', dir]));
  const { member, isWholeUnder } = await filled(t, 'etcd', { flags: [...quick, `--data-dir=${dir}/data`] });
  writeFileSync(join(dir, 'ballast'), Buffer.alloc(statfsSync(dir).bavail * statfsSync(dir).bsize - 20e6));
  const before = ofEtcd(join(dir, 'data'));
  member.program = 'quorate';
  equal(await serves(member), false);
  match(member.process.tail, /needs \d+ MB of free space, but .* has 20 MB; nothing was changed/);
  deepEqual(ofEtcd(join(dir, 'data')), before);
  rmSync(join(dir, 'ballast'));
  await isWholeUnder('quorate');
  ok(existsSync(join(dir, 'data', 'member', 'etcd-original')));
});

test('entries that were overwritten in the log do not come back after an export', async (t) => {
  const cluster = await startCluster(t, { programs: ['quorate', 'quorate'], flags: ['--election-timeout=3000'] });
  const member = await cluster.leader();
  const client = member.connect();
  await client.put('key', 'first');
  await cluster.members.find((other) => other !== member).stop('SIGKILL');
  const value = 'never committed'.padEnd(1000);
  const written = () => member.metric('etcd_disk_wal_write_bytes_total');
  const before = await written();
  for (let i = 0; i < 50; i++) client.put('key', value).catch(() => {});
  await waitFor('the entries to be in the log', async () => (await written()) > before + 50 * value.length);
  await member.stop('SIGKILL');
  await client.close();
  member.flags = ['--force-new-cluster'];
  await member.start().ready();
  await outputOf(commandOf('etcdctl', '--endpoints', member.url, 'put', 'key', 'acknowledged'));
  await member.stop();
  await outputOf(commandOf('quorateutl', 'revert', '--data-dir', member.dataDir, '--etcd-version=3.7'));
  Object.assign(member, { program: 'etcd', flags: [] });
  await member.start().ready();
  match(await outputOf(commandOf('etcdctl', '--endpoints', member.url, 'get', 'key')), /acknowledged/);
});

test('a running etcd with a separate log is noticed from another container', async (t) => {
  requireRoot('to make a process namespace');
  const { dataDir } = await startMember(t, { program: 'etcd', flags: [`--wal-dir=${tempDir(t)}/wal`] });
  const defrag = commandOf('quorateutl', 'defrag', '--data-dir', dataDir, '--timeout=1ms');
  await rejects(outputOf(['unshare', '--pid', '--kill-child', '--mount-proc', ...defrag]), /in use by a Go etcd/);
});
