// Proves: quotas hold for real clients beside a member of etcd, follow their file, and show in the tools and the dashboard.
import { doesNotMatch, equal, match, ok, rejects } from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { QuotaExceededError, retry } from '../../dist/client/index.js';
import { goQueue, queue, tasks, whileLeading } from '../../dist/recipes/index.js';
import { ctlCommand, folderPlace, untilSaved } from '../harness/backup-places.js';
import { openBrowser, openContext } from '../harness/browser.js';
import { createCluster } from '../harness/cluster.js';
import { startMember } from '../harness/member.js';
import { outputOf, run } from '../harness/processes.js';
import { commandOf, root } from '../harness/programs.js';
import { defer, tempDir } from '../harness/scope.js';
import { waitFor } from '../harness/wait.js';

const scope = { after };
const rulesWith = (keys) =>
  `rules:\n  - eachChildOf: /tenants/\n    keys: ${keys}\n    liveBytes: 1MB\n  - { prefix: /slow/, bytesPerSecond: 400kB }\n  - { prefix: /jobs/, keys: 20, liveBytes: 100kB }\n  - { eachChildOf: /full/, keys: 3 }\n`;
const cluster = await createCluster(scope, { programs: ['quorate', 'quorate', 'etcd'] });
const [first, second, go] = cluster.members;
const files = [first, second].map((member) => {
  const path = join(tempDir(scope), 'quotas.yaml');
  writeFileSync(path, rulesWith(2));
  member.flags = [...member.flags, `--quotas-file=${path}`, '--ui=on', '--bcrypt-cost=4'];
  return path;
});
await cluster.boot();
const etcd = first.connect();
const ctl = (...words) => outputOf(commandOf('quoratectl', `--endpoints=${first.url}`, ...words));
const check = (path, ...flags) => run(commandOf('quorate', '--check-config', `--quotas-file=${path}`, ...flags));

test("the manual's files are valid, and their history fits", async (t) => {
  const guide = readFileSync(join(root, 'docs/how-to/quotas.md'), 'utf8');
  const blocks = [...guide.matchAll(/```yaml\n(rules:[^`]*)/g)].map(([, block]) => block);
  equal(blocks.length, 2);
  const [ofChart] = /\{ eachChildOf.*\}/.exec(readFileSync(join(root, 'deploy/helm/quorate/values.yaml'), 'utf8'));
  const path = join(tempDir(t), 'quotas.yaml');
  for (const [block, retention, mebibytes] of [
    [blocks[0], '1m', 256],
    [blocks[1], '5m', 4096],
    [`rules: [${ofChart}]`, '5m', 1024],
  ]) {
    writeFileSync(path, block);
    const three = '--initial-cluster=default=http://localhost:2380,b=http://localhost:2381,c=http://localhost:2382';
    const keeping = (time, ...flags) => check(path, three, `--auto-compaction-retention=${time}`, ...flags);
    const [quota, memory] = ['--quota-backend-bytes=2147483648', `--memory-limit-bytes=${mebibytes * 2 ** 20}`];
    const { code, stderr } = await keeping(retention, quota, memory);
    equal(code, 0);
    doesNotMatch(stderr, /rule \d/);
    match((await keeping('1h', memory)).stderr, /history .* 3 members, for 7200 s.*memory/);
    match((await keeping('1h', quota)).stderr, /history .* 3 members, for 7200 s.*quota/);
  }
});

test('writes through etcd count, and clients get the refusal', async () => {
  for (const key of ['a/1', 'a/2', 'a/3', 'b/1']) await go.connect().put(`/tenants/${key}`, 'v');
  await etcd.get('/tenants/b/1');
  const isRefusal = (error) => error instanceof QuotaExceededError && error.is('quotaExceeded') && !error.is('noSpace');
  await rejects(
    retry(() => etcd.put('/tenants/a/4', 'v'), { timeoutMs: 30_000 }),
    isRefusal,
  );
  const response = await fetch(`${second.url}/v3/kv/put`, {
    method: 'POST',
    body: JSON.stringify({ key: btoa('/tenants/a/4') }),
  });
  equal(response.status, 429);
  match(
    (await run(commandOf('etcdctl', `--endpoints=${first.url}`, 'put', '/tenants/a/4', 'v'))).stderr,
    /ResourceExhausted.*\/tenants\/a\/ uses 3 of 2/,
  );
});

test('du, doctor and the dashboard name the tenant, and the metrics do not', async (t) => {
  match(await ctl('du'), /^\/tenants\/a\/ +keys +3 +2 +150% +1$/m);
  const report = await ctl('doctor');
  match(report, /No quota rules are reported by m3\./);
  match(report, /^Quota: prefix \/tenants\/a\/ uses 3 of 2/m);
  const metrics = await (await fetch(`${first.url}/metrics`)).text();
  match(metrics, /^quorate_tenant_usage_ratio\{limit="keys",rule="1"\} 1.5$/m);
  doesNotMatch(metrics, /\/tenants\//);
  const browser = await openBrowser();
  defer(t, () => browser.close());
  const page = await (await openContext(browser)).newPage();
  await page.goto(`${first.url}/ui/#/usage`);
  await page.getByRole('row', { name: '/tenants/a/ Keys 3 / 2 150%' }).waitFor();
  if (process.env.SHOTS) await page.screenshot({ path: join(process.env.SHOTS, 'quotas.png') });
});

test('the editor shows a refusal for a rate, and does not repeat the write by itself', async (t) => {
  const path = join(tempDir(t), 'quotas.yaml');
  writeFileSync(path, 'rules: [{ prefix: t/, bytesPerSecond: 1000 }]');
  const member = await startMember(t, { flags: ['--ui=on', `--quotas-file=${path}`] });
  await member.connect().put('t/k', 'old');
  await member.connect().put('t/large', 'v'.repeat(500_000));
  const browser = await openBrowser();
  defer(t, () => browser.close());
  const page = await (await openContext(browser)).newPage();
  await page.goto(`${member.url}/ui/#/keys/t/k`);
  await page.getByRole('button', { name: 'Edit', exact: true }).click();
  await page.fill('textarea', 'new'.repeat(1000));
  await page.getByRole('button', { name: 'Save', exact: true }).click();
  await page.getByText('rate limit exceeded').waitFor();
  equal(await member.metric('quorate_tenant_exceeded_total{rule="1"}'), 1);
});

test('a candidate outlasts a full quota', async () => {
  for (const key of ['1', '2']) await etcd.put(`/tenants/c/${key}`, 'v');
  const refusals = () => first.metric('quorate_tenant_exceeded_total{rule="1"}');
  const before = await refusals();
  const led = new AbortController();
  const leading = whileLeading(etcd, '/tenants/c/leader', { signal: led.signal }, () => led.abort());
  await Promise.race([leading, waitFor('a second attempt', async () => (await refusals()) > before + 1)]);
  await etcd.delete('/tenants/c/1');
  await leading;
  ok(led.signal.aborted);
});

test('a full queue drains, and a copy slows down to a rate', async () => {
  const jobs = queue(etcd, '/jobs/q');
  for (let i = 0; i < 20; i++) await jobs.add('job');
  await rejects(jobs.add('job'), QuotaExceededError);
  // The counts of attempts leave no room for the key of an idle worker.
  for (let i = 0; i < 20; i++) await (await jobs.take({ timeoutMs: 30_000 })).release({ delayMs: 5000 });
  for (let i = 0; i < 20; i++) await (await jobs.take({ timeoutMs: 30_000 })).done();
  for (let i = 0; i < 20; i++) await etcd.put(`/fast/${i}`, 'v'.repeat(100_000));
  await ctl('cp', '--prefix', '/fast/', '/slow/');
  equal(await etcd.count({ prefix: '/slow/' }), 20);
});

test('bulk commands warn beforehand if a quota will stop them, and only then', async () => {
  const errorsOf = async (line, input) =>
    (await run(commandOf('quoratectl', `--endpoints=${first.url}`, ...line.split(' ')), { input })).stderr;
  const lines = (prefix, keys) => [...keys].map((key) => JSON.stringify({ key: prefix + key, value: 'v' })).join('\n');
  const warning = /^Warning: a quota is expected to stop this: prefix \/full\/x\/ needs 4, but may use 3/;
  equal(await errorsOf('import', lines('/four/', '1234')), '');
  for (const verb of ['cp', 'mv']) match(await errorsOf(`${verb} --prefix --dry-run /four/ /full/x/`), warning);
  match(await errorsOf(`make-mirror --prefix=/four/ --dest-prefix=/full/x/ ${second.url}`), warning);
  for (let i = 0; i < 2; i++) equal(await errorsOf('import', lines('/full/x/', '123')), '');
  match(await errorsOf('import', lines('/full/x/', '34')), warning);
  equal(await errorsOf('mv /full/x/1 /full/x/9'), '');
  await etcd.delete({ prefix: '/full/' });
});

test('the dry run of a restore warns of a quota, and so does a load test', async (t) => {
  const [place, path] = [folderPlace(t), join(tempDir(t), 'quotas.yaml')];
  writeFileSync(path, 'rules: [{ eachChildOf: /, keys: 1 }]');
  const flags = [...place.flags, '--backup-interval=100ms', '--backup-verify-interval=0', `--quotas-file=${path}`];
  const member = await startMember(t, { flags });
  await untilSaved(member);
  const client = member.connect();
  await client.put('/a/old', 'v');
  await client.delete('/a/old');
  await client.put('/a/new', 'v');
  await untilSaved(member);
  const restore = (...more) =>
    run(ctlCommand(member, 'backup', 'restore', place.name, '--prefix=/a/', '--revision=2', ...more));
  match((await restore('--dry-run')).stderr, /prefix \/a\/ needs 2, but may use 1/);
  doesNotMatch((await restore('--dry-run', '--delete')).stderr, /quota/);
  // This key sorts after the one that returns.
  await client.delete('/a/new');
  await client.put('/a/recent', 'v');
  const { code, stdout, stderr } = await restore('--delete');
  doesNotMatch(stderr, /quota/);
  equal(code, 0);
  match(stdout, /:\n +1 missing key is created\n +1 newer key is deleted\n$/);
  match((await run(ctlCommand(member, 'check', 'datascale'))).stderr, /needs 10000, but may use 1/);
});

test("the forecast knows margins, a shared limit and a user's rate", async (t) => {
  const path = join(tempDir(t), 'quotas.yaml');
  writeFileSync(
    path,
    'rules: [{ eachChildOf: /t/, keys: 250 }, { prefix: /t/, keys: 300 }, { user: b, requestsPerSecond: 20 }]',
  );
  const member = await startMember(t, { flags: [`--quotas-file=${path}`, '--bcrypt-cost=4'] });
  const ask = (line, input) => run(ctlCommand(member, ...line.split(' ')), { input });
  const lines = (prefix, length) =>
    Array.from({ length }, (_, at) => JSON.stringify({ key: prefix + at, value: 'v' })).join('\n');
  await ask('import', lines('/t/a/x/', 130));
  for (const line of ['cp --prefix /t/a/x/ /t/a/y/', 'mv --prefix /t/a/y/12 /t/a/z', 'mv /t/a/x/1 /t/a/one'])
    await t.test(line, async () => equal((await ask(line)).stderr, ''));
  match((await ask('cp /t/a/one /t/a/two')).stderr, /expected to stop.*quota exceeded/s);
  const setUp = ['user add root:secret', 'user add b:secret', 'role add b', 'user grant-role b b'];
  for (const line of [...setUp, 'role grant-permission b readwrite /t/b/ --prefix', 'auth enable']) await ask(line);
  await t.test('a shared limit', async () =>
    match((await ask('--user=b:secret import', lines('/t/b/', 50))).stderr, /prefix \/t\/ needs 310, but may use 300/),
  );
  await t.test("a user's rate", async () => {
    const [program, ...words] = ctlCommand(member, '--user=b:secret', 'check', 'perf', '--prefix=/t/b/p/');
    const load = spawn(program, words);
    defer(t, () => load.kill('SIGKILL'));
    match(String(await once(load.stderr, 'data')), /needs 150, but may use 20 \(requestsPerSecond, rule 3/);
  });
});

test('a full queue can start', async () => {
  for (const [name, startsWhen] of Object.entries({ manual: 'manual', sized: { size: 2 } })) {
    const jobs = queue(etcd, `/full/${name}/q`, { startsWhen });
    for (let i = 0; i < 3; i++) await jobs.add('job');
    if (startsWhen === 'manual') await jobs.start();
    await (await jobs.take({ timeoutMs: 30_000 })).done();
    equal(await jobs.size(), 2);
  }
  await etcd.delete({ prefix: '/full/' });
});

test('an aborted take loses no item that there is no room to put back', async () => {
  for (let i = 0; i < 4; i++) await goQueue(go.connect(), '/full/go/q').add(`${i}`);
  const controller = new AbortController();
  let refusal;
  const abortAtRemoval = (next) => (call) => {
    if (call.method === 'Txn') controller.abort();
    return next(call).catch((error) => {
      refusal = error;
      throw error;
    });
  };
  const jobs = goQueue(first.connect({ interceptors: [abortAtRemoval] }), '/full/go/q');
  // On a busy machine the refusal may come late, and the item is then put back once there is room.
  const taken = await jobs.take({ signal: controller.signal }).catch(async () => {
    await waitFor('the refusal', () => refusal);
    await etcd.delete({ prefix: '/full/' });
    return jobs.take({ timeoutMs: 30_000 });
  });
  ok(refusal instanceof QuotaExceededError);
  equal(taken.text(), '0');
  await etcd.delete({ prefix: '/full/' });
});

test('a task whose error does not fit fails with a shorter one', async () => {
  const pool = tasks(etcd, '/jobs/pool');
  const worker = await pool.work(() => Promise.reject(new Error('x'.repeat(300_000))));
  await rejects((await pool.submit()).result({ timeoutMs: 30_000 }), /cannot be stored/);
  await worker.leave();
});

test('a changed file applies, and an unusable one keeps the rules but not the member down', async () => {
  writeFileSync(files[0], rulesWith(4));
  await waitFor('the new limit', () => etcd.put('/tenants/a/4', 'v').catch(() => false));
  match(await ctl('doctor'), /different quota rules/);
  writeFileSync(files[0], rulesWith('many'));
  match((await check(files[0])).stderr, /rule 1: keys must be a whole number/);
  await waitFor('the fault', async () => (await first.metric('quorate_tenant_rules_unusable')) === 1);
  await rejects(etcd.put('/tenants/a/5', 'v'), QuotaExceededError);
  await first.restart();
  match(await ctl('doctor'), /No limits are in force on m1.*^Quotas file of m1: rule 1: keys must be/ms);
});

test('a user sees only the quotas of what it may read', async () => {
  const setUp = ['user add root:secret', 'user add b:secret', 'role add b', 'user grant-role b b'];
  for (const line of [...setUp, 'role grant-permission b readwrite /tenants/b/ --prefix', 'auth enable'])
    await ctl(...line.split(' '));
  const listing = await outputOf(commandOf('quoratectl', `--endpoints=${second.url}`, '--user=b:secret', 'du'));
  match(listing, /^\/tenants\/b\/ +keys/m);
  doesNotMatch(listing, /tenants\/a/);
  const login = { method: 'POST', body: '{"name":"b","password":"secret"}' };
  const { token } = await (await fetch(`${second.url}/v3/auth/authenticate`, login)).json();
  const room = await (await fetch(`${second.url}/quorate/quota-room`, { headers: { authorization: token } })).json();
  equal(room.tenants.map(([prefix]) => atob(prefix)).join(), '/tenants/b/');
  equal(room.limits.map(({ rule }) => rule).join(), '1,1');
});
