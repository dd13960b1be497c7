// Proves: the guide to `undo` works with TLS and users, an undo by revision works on etcd, and one of 100,000 keys fits a
// small heap, keeps concurrent writes, and can be interrupted and continued. Running work is left alone, and quotas are met.
import { deepEqual, doesNotMatch, equal, match, ok } from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { shellWord } from '../../dist/base/text/shell-word.js';
import type { Etcd } from '../../dist/client/index.js';
import { goPriorityQueue, goQueue, queue, schedule, tasks, topic } from '../../dist/recipes/index.js';
import { Certificates } from '../harness/certificates.js';
import { type Member, startMember } from '../harness/member.js';
import { run, startProcess } from '../harness/processes.js';
import { commandOf, root } from '../harness/programs.js';
import { Reader, stepsOf } from '../harness/reader.js';
import { tempDir } from '../harness/scope.js';
import { waitFor } from '../harness/wait.js';

const ctlCommand = (member: Member, ...words: string[]) =>
  commandOf('quoratectl', `--endpoints=${member.url}`, '--command-timeout=1m', ...words);

const contentOf = async (etcd: Etcd, prefix: string, revision = 0) =>
  Object.fromEntries((await etcd.list({ prefix }, { revision })).pairs.map((pair) => [pair.key, pair.text()]));

test('the guide, with TLS and users', async (t) => {
  const certificates = new Certificates(tempDir(t));
  const member = await startMember(t, { certificates });
  for (const name of ['root', 'deploy', 'ada']) certificates.issue(name);
  const envOf = (name: string) => ({
    ETCDCTL_CACERT: certificates.path('authority.crt'),
    ETCDCTL_CERT: certificates.path(`${name}.crt`),
    ETCDCTL_KEY: certificates.path(`${name}.key`),
  });
  const ctlAs = (name: string, ...words: string[]) => run(ctlCommand(member, ...words), { env: envOf(name) });
  const clientOf = (name: string): Etcd => member.connect({ tls: certificates.client(name) });
  const [admin, deploy, ada] = [clientOf('root'), clientOf('deploy'), clientOf('ada')];
  const users = ['root', 'deploy', 'ada'].map((name) => `user add ${name} --no-password`);
  const grants = ['user grant-role root root', 'user grant-role deploy app', 'user grant-role ada app'];
  for (const line of [
    ...users,
    'role add app',
    'role grant-permission app readwrite /app/ --prefix',
    ...grants,
    'auth enable',
  ])
    equal((await ctlAs('root', ...line.split(' '))).code, 0, line);

  const good = { '/app/config': '{"port":80}', '/app/limits': '10', '/app/routes': '/shop' };
  for (const [key, value] of Object.entries(good)) await ada.put(key, value);
  await sleep(2500);
  const time = new Date().toISOString();
  await sleep(2500);
  await deploy.put('/app/config', '{"port":0}');
  await deploy.put('/app/debug', 'on');
  await deploy.delete('/app/routes');
  await deploy.put('/app/limits', '0');
  await ada.put('/app/limits', '20');
  await ada.put('/app/owner', 'ada');
  const bad = await contentOf(admin, '/app/');

  const reader = new Reader(t);
  const pasting = { via: member, env: envOf('root'), words: { '15m ago': time } };
  const blockOf = (heading: string) => stepsOf('undo.md', heading, 1)[0] ?? '';
  const found = await reader.paste(blockOf('Find the bad writes'), pasting);
  match(found, /deploy {2}\/app\/routes {2}\(deleted\)\n.*- \/app\/routes {2}\/shop\n/s);
  const page = readFileSync(join(root, 'docs', 'how-to', 'undo.md'), 'utf8');
  equal(await reader.paste(blockOf('Check the plan'), pasting), /```text\n(.*?)```/s.exec(page)?.[1]);
  match((await ctlAs('ada', 'export', '/app/routes', `--time=${time}`)).stdout, /"value":"\/shop"/);

  for (const [name, flags, error] of [
    ['ada', ['--by=deploy', '--yes'], /--by needs the role root/],
    ['root', ['--by=deplyo', '--yes'], /the user deplyo is unknown/],
    ['root', [], /add --yes/],
  ] as const)
    match((await ctlAs(name, 'undo', '/app/', `--time=${time}`, ...flags)).stderr, error);
  const inTerminal = (answer: string) =>
    reader.paste(`script -qec ${shellWord(blockOf('Undo').trim())} /dev/null || true`, { ...pasting, input: answer });
  match(await inTerminal('n\n'), /nothing was changed/);
  deepEqual(await contentOf(admin, '/app/'), bad);

  const done = await inTerminal('y\n');
  match(done, /Undid 3 of 3 keys/);
  deepEqual(await contentOf(admin, '/app/'), { ...good, '/app/limits': '20', '/app/owner': 'ada' });
  await ada.put('/app/later', 'kept');
  const back = /To undo this, run: (.* --by=root)/.exec(done)?.[1];
  await reader.paste(`${back} --yes`, pasting);
  deepEqual(await contentOf(admin, '/app/'), { ...bad, '/app/later': 'kept' });
  equal((await ctlAs('ada', 'undo', '/app/', `--time=${time}`, '--yes')).code, 0);
  deepEqual(await contentOf(admin, '/app/'), good);
});

for (const program of ['quorate', 'etcd'])
  test(`an undo by revision on ${program}`, async (t) => {
    const member = await startMember(t, { program });
    const etcd: Etcd = member.connect();
    const undo = (...flags: string[]) => run(ctlCommand(member, 'undo', 'app/', ...flags));
    const users = etcd.collection('app/users/', undefined, {
      indexes: { name: { by: (name: string) => name, unique: true } },
    });
    const jobs = queue(etcd, 'app/jobs');
    await users.put('1', 'ada');
    await jobs.add('mail');
    await putAll(etcd, 300, 'good');
    await etcd.put('app/expired', 'x', { ttlSeconds: 600 });
    const { revision } = await etcd.put('apple', 'good');
    const good = await contentOf(etcd, 'app/keys/');
    await putAll(etcd, 400, 'bad');
    for (const key of ['app/keys/000007', 'app/expired']) await etcd.delete(key);
    await users.delete('1');
    await (await jobs.take()).done();
    await etcd.put('apple', 'bad');
    await using _ = await etcd.lock('app/leader');

    const { code, stdout, stderr } = await undo(`--rev=${revision}`, '--yes');
    equal(code, 0, stderr);
    match(stdout, /^2 keys to skip, with a lease/m);
    match(stderr, /1 job would return to the queue app\/jobs,/);
    deepEqual(await contentOf(etcd, 'app/keys/'), good);
    deepEqual([await etcd.tryLock('app/leader'), await etcd.get('app/expired')], [undefined, undefined]);
    deepEqual([await users.countBy('name', 'ada'), (await etcd.get('apple'))?.text()], [1, 'bad']);
    match((await undo(`--rev=${revision}`)).stdout, /Nothing to undo/);

    if (program === 'etcd')
      for (const flags of [['--time=1s'], [`--rev=${revision}`, '--by=ada']])
        match((await undo(...flags)).stderr, /does not record times and users/);
    for (const flags of [[], ['--rev=0'], ['--rev='], ['--rev=2', '--time=1s'], ['--rev=2', '--by=']])
      equal((await undo(...flags)).code, 128, `${flags}`);
    match((await undo('--rev=99999')).stderr, /is in the future/);
    await etcd.compact(revision + 1);
    match((await undo(`--rev=${revision}`, '--yes')).stderr, /has been compacted/);
  });

test('a value that fits no conditional write is kept, and reported', async (t) => {
  const member = await startMember(t, { flags: ['--max-request-bytes=10000'] });
  const etcd: Etcd = member.connect();
  const key = 'app/'.padEnd(200, 'k');
  const { revision } = await etcd.put(key, 'x'.repeat(9700));
  await etcd.put(key, 'new');
  const { code, stdout } = await run(ctlCommand(member, 'undo', 'app/', `--rev=${revision}`, '--yes'));
  deepEqual([code, /^kept .*too large/m.test(stdout), (await etcd.get(key))?.text()], [1, true, 'new']);
});

test('an empty prefix is rejected', async (t) => {
  const member = await startMember(t);
  const etcd: Etcd = member.connect();
  await etcd.put('billing/1', 'paid');
  const { code, stderr } = await run(ctlCommand(member, 'undo', '', '--rev=1', '--yes'));
  deepEqual([code, await contentOf(etcd, '')], [128, { 'billing/1': 'paid' }]);
  match(stderr, /the prefix must not be empty/);
});

test('an undo whose result fits a quota succeeds, and otherwise its dry run fails', async (t) => {
  const file = join(tempDir(t), 'quotas.yaml');
  writeFileSync(file, 'rules:\n  - { prefix: keys/, keys: 200 }\n  - { prefix: bytes/, liveBytes: 300000 }\n');
  const member = await startMember(t, { flags: [`--quotas-file=${file}`] });
  const etcd: Etcd = member.connect();
  const fill = (prefix: string, count: number, value: string, ttlSeconds?: number) =>
    Promise.all(
      Array.from({ length: count }, (_, at) => etcd.put(prefix + at, value, ttlSeconds ? { ttlSeconds } : {})),
    );
  await fill('keys/a', 190, 'v');
  await fill('bytes/a', 190, 'v'.repeat(1400));
  await fill('bytes/z', 190, '');
  const { revision } = await etcd.put('other', '');
  await etcd.delete({ prefix: 'keys/' });
  await fill('keys/z', 190, 'v');
  await fill('bytes/a', 190, '');
  await fill('bytes/z', 190, 'v'.repeat(1400));
  const undo = (prefix: string, flag: string) => run(ctlCommand(member, 'undo', prefix, `--rev=${revision}`, flag));
  for (const prefix of ['keys/', 'bytes/']) {
    for (const flag of ['--dry-run', '--yes']) {
      const { code, stderr } = await undo(prefix, flag);
      equal(code, 0, stderr);
      doesNotMatch(stderr, /quota/);
    }
    deepEqual(await contentOf(etcd, prefix), await contentOf(etcd, prefix, revision));
  }
  await etcd.delete({ prefix: 'keys/' });
  await fill('keys/leased', 20, 'v', 600);
  const { code, stderr } = await undo('keys/', '--dry-run');
  equal(code, 1);
  match(stderr, /needs 210, but may use 200.*does not fit the quotas/s);
});

/** Undoes `prefix`, and calls `meanwhile` between the plan and the first write. Resolves to the output. */
async function undoAround(t: TestContext, member: Member, words: string[], meanwhile: () => Promise<unknown>) {
  const line = ctlCommand(member, 'undo', ...words).map((word: string) => shellWord(word));
  const child = spawn('script', ['-qec', line.join(' '), '/dev/null']);
  t.after(() => child.kill());
  const closed = once(child, 'close');
  let output = '';
  child.stdout.on('data', (chunk) => {
    output += chunk;
  });
  await waitFor('the question', () => /\[y\/N\]/i.test(output));
  await meanwhile();
  child.stdin.write('y\n');
  const [code] = await closed;
  return { code, output };
}

for (const program of ['quorate', 'etcd'])
  test(`a key that others create and delete after the plan stays deleted, on ${program}`, async (t) => {
    const member = await startMember(t, { program });
    const etcd: Etcd = member.connect();
    await etcd.put('app/lost', 'good');
    const { revision } = await etcd.put('app/theirs', 'good');
    await etcd.delete({ prefix: 'app/' });
    const { code, output } = await undoAround(t, member, ['app/', `--rev=${revision}`], async () => {
      await etcd.put('app/theirs', 'new');
      await etcd.delete('app/theirs');
    });
    deepEqual([code, await contentOf(etcd, 'app/')], [1, { 'app/lost': 'good' }]);
    match(output, /^kept +app\/theirs .*^Undid 1 of 2 keys/ms);
  });

/** Starts a worker that takes `count` tasks, and finishes none before the test ends. */
async function holdTasks(t: TestContext, etcd: Etcd, name: string, count: number): Promise<void> {
  let started = 0;
  const stop = new AbortController();
  t.after(() => stop.abort());
  const hold = ({ signal }: { signal: AbortSignal }) => {
    started++;
    return once(signal, 'abort');
  };
  const worker = await tasks(etcd, name).work(hold, { concurrency: count, signal: stop.signal });
  worker.on('error', () => {});
  await waitFor('the tasks to start', () => started === count);
}

test('work that is running, or has moved within its queue, is left alone', async (t) => {
  const member = await startMember(t);
  const etcd: Etcd = member.connect();
  const [jobs, retried] = [queue(etcd, 'app/jobs'), queue(etcd, 'app/jobs/retried')];
  await jobs.add('old');
  await retried.add('old');
  await tasks(etcd, 'app/pool').submit('old');
  const { revision } = await etcd.put('other', '');
  await jobs.add('new', { id: 'new' });
  await tasks(etcd, 'app/pool').submit('new');
  const items = [await jobs.take(), await jobs.take()];
  await (await retried.take()).release({ delayMs: 600_000 });
  await holdTasks(t, etcd, 'app/pool', 2);
  const before = await contentOf(etcd, 'app/');
  for (const prefix of ['app/', 'app/jobs/ready/', 'app/pool/board/tasks/']) {
    const { code, stderr } = await run(ctlCommand(member, 'undo', prefix, `--rev=${revision}`, '--yes'));
    deepEqual([code, await contentOf(etcd, 'app/')], [0, before], prefix);
    doesNotMatch(stderr, /Warning/);
  }
  for (const item of items) await item.done();
});

test('work that is claimed after the plan is left alone', async (t) => {
  const member = await startMember(t);
  const etcd: Etcd = member.connect();
  const jobs = queue(etcd, 'app/jobs');
  await jobs.add('new', { id: 'new' });
  await (await jobs.take()).release();
  await tasks(etcd, 'app/pool').submit('new');
  let before = {};
  const { code, output } = await undoAround(t, member, ['app/', '--rev=1'], async () => {
    await jobs.take();
    await holdTasks(t, etcd, 'app/pool', 1);
    before = await contentOf(etcd, 'app/');
  });
  deepEqual([code, await contentOf(etcd, 'app/')], [1, before]);
  match(output, /Undid 0 of 4 keys/);
});

test('the plan warns of the work of every recipe that would return or go', async (t) => {
  const member = await startMember(t);
  const etcd: Etcd = member.connect();
  const [jobs, pool, orders] = [queue(etcd, 'app/jobs'), tasks(etcd, 'app/pool'), topic(etcd, 'app/orders')];
  const [plain, ranked] = [goQueue(etcd, 'app/plain'), goPriorityQueue(etcd, 'app/ranked')];
  const addAll = () => Promise.all([pool.submit('x'), jobs.add('x'), plain.add('x'), ranked.add('x', 1)]);
  async function advance(): Promise<void> {
    let runs = 0;
    await using _ = schedule(etcd, 'app/nightly', { everySeconds: 0.02 }, () => runs++);
    await waitFor('two runs', () => runs > 1);
    const messages = await orders.subscribe({ name: 'mailer' });
    for (const order of [1, 2]) await orders.publish(order);
    let read = 0;
    for await (const _ of messages) if (++read === 2) break;
  }
  await advance();
  const [task] = await addAll();
  const { revision } = await etcd.put('other', '');
  await advance();
  {
    await using _ = await pool.work(() => {});
    await task.result();
  }
  await Promise.all([plain.take(), ranked.take(), (await jobs.take()).done()]);
  await addAll();
  for (const key of ['app/last', 'app/tries/ada', 'app/readers/first', 'app/orders/123']) await etcd.put(key, 'x');

  const { stderr } = await run(ctlCommand(member, 'undo', 'app/', `--rev=${revision}`, '--dry-run'));
  const both = (what: string, place: string) => [
    `1 ${what} would return to the ${place}, and may run again even if finished.`,
    `1 waiting ${what} would be deleted from the ${place}.`,
  ];
  deepEqual(
    stderr.trim().replaceAll('Warning: ', '').split('\n').sort(),
    [
      ...both('job', 'queue app/jobs'),
      ...both('task', 'task pool app/pool'),
      ...both('item', 'Go queue app/plain'),
      ...both('item', 'Go queue app/ranked'),
      'if app/nightly is a schedule, it may repeat a finished run.',
      'if app/orders is a topic, 1 subscriber may get messages again.',
    ].sort(),
  );
  const { stderr: all } = await run(ctlCommand(member, 'undo', 'app/', '--rev=1', '--dry-run'));
  match(all, /schedule, it may skip a run that is due\..*topic, 1 subscriber may miss messages\./s);
});

const keyAt = (at: number) => `app/keys/${String(at).padStart(6, '0')}`;
const recordOf = (version: string) => JSON.stringify({ version, padding: 'x'.repeat(version.length + 500) });

async function putAll(etcd: Etcd, count: number, version: string): Promise<void> {
  for (let first = 0; first < count; first += 100) {
    const puts = Array.from({ length: 100 }, (_, at) => etcd.at(keyAt(first + at)).put(recordOf(version)));
    await etcd
      .txn()
      .then(...puts)
      .commit();
  }
}

/** A plan that held its pairs would not fit this heap. */
function startInSmallHeap(t: TestContext, member: Member, ...words: string[]) {
  const child = startProcess(t, ctlCommand(member, ...words), {
    env: { NODE_OPTIONS: '--max-old-space-size=48 --max-semi-space-size=4' },
  });
  const startMs = performance.now();
  let peak = '';
  const timer = setInterval(() => {
    if (process.platform === 'linux' && child.isRunning)
      peak = /VmHWM:\s*(.*)/.exec(readFileSync(`/proc/${child.pid}/status`, 'utf8'))?.[1] ?? peak;
  }, 50);
  void child.exited.then(() => {
    clearInterval(timer);
    t.diagnostic(`${words.join(' ')}: ${Math.round(performance.now() - startMs)} ms, at most ${peak} resident`);
  });
  return child;
}

test('100,000 keys beside a writer, interrupted half-way', async (t) => {
  const count = 100_000;
  const member = await startMember(t, { flags: ['--bcrypt-cost=4'] });
  const open: Etcd = member.connect();
  await putAll(open, count, 'good');
  const { revision } = await open.put('other', '');
  for (const line of ['root', 'deploy', 'ada'].flatMap((name) => [
    `user add ${name}:pw`,
    `user grant-role ${name} root`,
  ]))
    await run(ctlCommand(member, ...line.split(' ')));
  await run(ctlCommand(member, 'auth', 'enable'));
  const clientOf = (user: string): Etcd => member.connect({ auth: { user, password: 'pw' } });
  const etcd = clientOf('ada');
  await putAll(clientOf('deploy'), count, 'bad');

  const theirs = new Set<string>();
  let isWriting = true;
  t.after(() => {
    isWriting = false;
  });
  const writing = (async () => {
    for (let at = 0; isWriting; at = (at + 7919) % count) {
      await etcd.put(keyAt(at), 'theirs');
      theirs.add(keyAt(at));
      await sleep(5);
    }
  })();
  const undo = () =>
    startInSmallHeap(t, member, 'undo', 'app/', `--rev=${revision}`, '--by=deploy', '--user=root:pw', '--yes');
  const first = undo();
  const isUndone = async (at: number) => (await etcd.get(keyAt(at)))?.text() === recordOf('good');
  await waitFor(
    'half of the undo',
    async () => ok(first.isRunning, first.tail) ?? ((await isUndone(count / 2)) || isUndone(count / 2 + 1)),
  );
  await first.stop('SIGINT');
  const undone = Number(/^Undid (\d+) of/m.exec(first.stdout)?.[1]);
  ok(undone > count / 3 && undone < count - theirs.size, first.tail);
  match(first.stderr, new RegExp(`To plan the rest, run: .* undo app/ --rev=${revision} --by=deploy`));

  const second = undo();
  await second.exited;
  isWriting = false;
  await writing;
  match(first.stdout + second.stdout, /^kept +app\/keys\/\d+ {2}\(written after the plan\)/m);
  let seen = 0;
  for await (const pair of etcd.range({ prefix: 'app/' })) {
    equal(pair.text(), theirs.has(pair.key) ? 'theirs' : recordOf('good'), pair.key);
    seen++;
  }
  equal(seen, count);
  t.diagnostic(`${undone} keys before the interruption, ${theirs.size} concurrent writes`);
});
