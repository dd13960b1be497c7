// Proves: no command that changes many keys gives a lock a second holder, takes a leased key in silence, or leaves an
// index that is trusted but wrong.
import { deepEqual, doesNotMatch, equal, match, notEqual, ok, rejects } from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { text, utf8 } from '../../../base/bytes.js';
import { indexPrefixOf, tokenValue } from '../../../base/keys/index-keys.js';
import type { Init } from '../../../base/message-table.js';
import { Random } from '../../../base/random.js';
import { Channel } from '../../../client/channel/channel.js';
import { connect, type Etcd, type Interceptor, UniqueIndexError } from '../../../client/index.js';
import { indexesService, type TxnRequest } from '../../../gen/api.js';
import { startMember } from '../../../host/embed.js';
import { semaphore } from '../../../recipes/index.js';
import { outcomeOf } from '../../fixtures/outcome.js';
import { run } from '../quoratectl.js';

const home = mkdtempSync(join(tmpdir(), 'quorate-tools-'));
const backup = join(home, 'backup');
const member = await startMember({ dir: join(home, 'data'), backup: { to: backup, intervalMs: 100 } });
const etcd = connect(member.clientUrl, { requestTimeoutMs: 120_000 });
after(async () => {
  await etcd.close();
  await member.close();
  rmSync(home, { recursive: true });
});
process.setMaxListeners(0);

const ctlAt = (url: string, ...words: string[]) =>
  outcomeOf((output) => run([`--endpoints=${url}`, '--command-timeout=2m', ...words], output));
const ctl = (...words: string[]) => ctlAt(member.clientUrl, ...words);

let files = 0;
function fileOf(content: string | Record<string, string>): string {
  const lines =
    typeof content === 'string'
      ? [content]
      : Object.entries(content).map(([key, value]) => JSON.stringify({ key, value }));
  const path = join(home, `${files++}.jsonl`);
  writeFileSync(path, lines.join('\n'));
  return path;
}

/** Waits until the backup has the revision, and then restores it. */
async function restore(prefix: string, revision: number, ...flags: string[]) {
  const line = ['backup', 'restore', backup, `--prefix=${prefix}`, `--revision=${revision}`, ...flags];
  for (let attempt = 0; attempt < 100 && (await ctl(...line, '--dry-run')).code !== 0; attempt++) await sleep(300);
  return ctl(...line);
}

// The backup begins with its first snapshot, and has no earlier revision.
await restore('none/', 1);

const indexes = { email: { by: (account: { email: string }) => account.email, unique: true } };
const accountsIn = (prefix: string, client: Etcd = etcd) => client.collection(prefix, undefined, { indexes });
const ada = JSON.stringify({ email: 'ada@example.com' });

async function requireIndexed(prefix: string): Promise<void> {
  const accounts = accountsIn(prefix);
  deepEqual(
    (await accounts.find('email', 'ada@example.com')).map(({ key }) => key),
    ['ada'],
  );
  await rejects(accounts.put('eve', { email: 'ada@example.com' }), UniqueIndexError);
}

/** Each way puts the record `ada` back, which existed at the revision. */
const ways: Record<string, (prefix: string, revision: number) => ReturnType<typeof ctl>> = {
  restore: (prefix, revision) => restore(prefix, revision),
  undo: (prefix, revision) => ctl('undo', prefix, `--rev=${revision}`, '--yes'),
  import: (prefix) => ctl('import', fileOf({ 'elsewhere/1': '1', [`${prefix}ada`]: ada })),
  cp: (prefix) => etcd.put('spare', ada).then(() => ctl('cp', 'spare', `${prefix}ada`)),
  mv: (prefix) => etcd.put('spares/ada', ada).then(() => ctl('mv', '--prefix', 'spares/', prefix)),
};

for (const [name, bringBack] of Object.entries(ways))
  test(`${name} leaves an index that finds its records`, async () => {
    for (const prefix of [`${name}-a/accounts/`, `${name}-b:`, `${name}-accounts`]) {
      const { revision } = await accountsIn(prefix).put('ada', { email: 'ada@example.com' });
      await accountsIn(prefix).delete('ada');
      const { code, err } = await bringBack(prefix, revision);
      equal(code, 0, err);
      match(err, /invalidates the indexes/);
      await requireIndexed(prefix);
    }
  });

test("a copied mark does not vouch for the destination's records", async () => {
  await accountsIn('marks/from/users/').put('bob', { email: 'bob@example.com' });
  for (const to of ['marks/copy/', 'marks/import/', 'marks/move/']) await etcd.put(`${to}users/ada`, ada);
  await ctl('import', fileOf((await ctl('export', 'marks/from/')).out.replaceAll('marks/from/', 'marks/import/')));
  match((await ctl('cp', '--prefix', 'marks/from/', 'marks/copy/')).out, /^copied 1 key /);
  equal((await ctl('mv', '--prefix', 'marks/from/', 'marks/move/')).code, 0);
  for (const to of ['marks/copy/', 'marks/import/', 'marks/move/']) await requireIndexed(`${to}users/`);
  equal(await etcd.count({ prefix: 'marks/from/' }), 0);
});

test('a build that a tool overtakes sets no mark, and a later call does not rely on it', async () => {
  await etcd.put('raced/bob', JSON.stringify({ email: 'bob@example.com' }));
  const [reached, released] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
  let laterCallHasRead = () => {};
  const holdEntries: Interceptor = (next) => async (call) => {
    if ((call.message as Init<TxnRequest>).success?.some(({ requestTxn }) => requestTxn)) {
      reached.resolve();
      await released.promise;
    }
    return next(call).finally(() => laterCallHasRead());
  };
  await using client = connect(member.clientUrl, { interceptors: [holdEntries] });
  const first = accountsIn('raced/', client).find('email', 'bob@example.com');
  await reached.promise;
  equal((await ctl('import', fileOf({ 'raced/ada': ada }))).code, 0);
  laterCallHasRead = () => void setImmediate(released.resolve);
  const later = accountsIn('raced/', client).find('email', 'ada@example.com');
  deepEqual([(await first).length, (await later).length], [1, 1]);
  await requireIndexed('raced/');
});

test('a restore leaves held locks and leased keys alone, and brings no released lock back', async () => {
  const released = await etcd.lock('held/released', { lease: await etcd.lease(600) });
  const { revision } = await etcd.put('held/config', 'good');
  await released.release();
  await etcd.put('held/config', 'bad');
  await using _ = await etcd.lock('held/leader');
  await etcd.put('held/instance', 'up', { ttlSeconds: 600 });
  const { code, out } = await restore('held/', revision, '--overwrite', '--delete', '--with-leased');
  equal(code, 0);
  match(out, /1 changed key is reverted\n +1 key has a lease now.*\n +2 keys belong to locks/);
  deepEqual([await etcd.tryLock('held/leader'), await etcd.count({ prefix: 'held/' })], [undefined, 3]);
});

test('the key of a lock is not moved, overwritten or copied', async () => {
  await etcd.put('app/config', '1');
  await using _lock = await etcd.lock('app/migration');
  await using _permit = await semaphore(etcd, 'app/seats', 1).acquire();
  const before = (await etcd.list({ prefix: 'app/' })).pairs;
  const lockKeys = before.slice(1).map(({ key }) => key);
  const refused = lockKeys.flatMap((key) => [
    ['mv', '--force-leased', key, 'moved'],
    ['cp', '--force-leased', '--overwrite', 'app/config', key],
  ]);
  for (const line of [['mv', '--prefix', 'app/', 'shop/'], ...refused]) {
    const { code, err } = await ctl(...line);
    deepEqual([code, /locks or elections/.test(err)], [1, true], `${line}`);
  }
  const overwriting = fileOf(Object.fromEntries(lockKeys.map((key) => [key, 'x'])));
  match((await ctl('import', '--force-leased', overwriting)).out, /put 0 keys; left out: 2 of locks/);
  deepEqual((await etcd.list({ prefix: 'app/' })).pairs, before);
  match((await ctl('cp', '--prefix', 'app/', 'copy/')).err, /leaves out 2 keys/);
  await ctl('import', '--with-leased', fileOf((await ctl('export', 'app/')).out.replaceAll('app/', 'copy/')));
  equal(await etcd.count({ prefix: 'copy/' }), 1);
});

test('a key with a lease is moved or overwritten only with --force-leased', async () => {
  const leader = '/service/pg/leader';
  await etcd.put('c/src', '1');
  const { revision } = await etcd.put(leader, 'nobody');
  const lines = [
    ['mv', '--prefix', '/service/', '/svc/'],
    ['mv', '--overwrite', leader, 'c/moved'],
    ['cp', '--overwrite', 'c/src', leader],
    ['import', fileOf({ [leader]: 'node2' })],
  ];
  for (const line of lines) {
    await etcd.put(leader, 'node1', { ttlSeconds: 600 });
    const before = await etcd.get(leader);
    const { code, err } = await ctl(...line);
    ok(code === 1 && /with a lease:\n {2}\/service\/pg\/leader\n.*--force-leased/.test(err), `${line}: ${err}`);
    await restore('/service/', revision, '--overwrite', '--delete');
    equal((await etcd.get(leader))?.modRevision, before?.modRevision);
    equal((await ctl(...line, '--force-leased')).code, 0);
    notEqual((await etcd.get(leader))?.lease, before?.lease);
  }
  equal((await ctl('cp', 'c/moved', 'c/copy')).err, '');
});

const keysUnder = async (prefix: string) =>
  (await etcd.list({ prefix })).pairs.map(({ key }) => key.slice(prefix.length));

test('ordinary keys with the names of index keys are moved, imported, undone and restored', async () => {
  const names = ['#indexing', 'a#index.', 'a#index.html', 'api#index/', 'api#indexes', 'b#index/page/2/x', 'intro'];
  let revision = 0;
  for (const name of names) ({ revision } = await etcd.put(`/seen/${name}`, ''));
  const dump = fileOf((await ctl('export', '/seen/')).out);
  equal((await ctl('mv', '--prefix', '/seen/', '/done/')).err, '');
  deepEqual(await keysUnder('/done/'), names);
  const ways = [
    () => ctl('import', dump),
    () => ctl('undo', '/seen/', `--rev=${revision}`, '--yes'),
    () => restore('/seen/', revision),
  ];
  for (const bringBack of ways) {
    await etcd.delete({ prefix: '/seen/' });
    equal((await bringBack()).code, 0);
    deepEqual(await keysUnder('/seen/'), names);
  }
});

test('a key that may be a mark is named, and is neither deleted nor put beside records', async () => {
  await etcd.put('/pages/a#index.html', '');
  await etcd.put('/records/ada', ada);
  const files = {
    '/pages/a#index.html': fileOf({ '/pages/a.json': '1' }),
    '/records#index/email': fileOf({ '/records#index/email': '' }),
    '/both#index/email': fileOf({ '/both#index/email': '', '/both/ada': ada }),
  };
  for (const [key, file] of Object.entries(files)) {
    const { code, err } = await ctl('import', file);
    ok(code === 1 && err.includes(`the empty key ${key} `) && err.includes('Nothing was changed'), err);
    equal((await ctl('import', file, '--assume-no-index')).code, 0);
    ok(await etcd.get(key));
  }
});

test('an index of 0.9.0 is known by a mark and an entry, even pages apart', async () => {
  const keys = ['email', 'email/"bob@example.com"/bob', ...Array.from({ length: 150 }, (_, at) => `email-2/${at}/bob`)];
  await Promise.all(keys.map((key) => etcd.put(`older/from/users#index/${key}`, '')));
  await etcd.put('older/from/users/bob', '{"email":"bob@example.com"}');
  const dump = (await ctl('export', 'older/from/')).out.replaceAll('older/from/', 'older/import/');
  match((await ctl('import', fileOf(dump))).out, /^put 1 key; left out: 152 of indexes/);
  match((await ctl('cp', '--prefix', 'older/from/', 'older/copy/')).out, /^copied 1 key /);
  equal((await ctl('import', fileOf({ 'older/from/users/ada': ada }))).code, 0);
  await requireIndexed('older/from/users/');
});

test('a member names exactly the indexed prefixes of the keys that it has checked', async () => {
  const channel = new Channel({ endpoints: [member.clientUrl] });
  after(() => channel.close());
  const random = new Random(1);
  const word = (length: number) => `w${Array.from({ length }, () => random.pick([...'aab/!'])).join('')}`;
  const keys = Array.from({ length: 200 }, () => word(random.pick([6, 60])));
  const collections = new Set(keys.slice(0, 60).map((key) => key.slice(0, 2 + random.below(key.length - 1))));
  await Promise.all(keys.slice(30, 90).map((key) => etcd.put(key, '1')));
  await Promise.all([...collections].map((prefix) => etcd.put(indexPrefixOf(utf8(prefix)), tokenValue)));
  let calls = 0;
  for (let rest = keys; rest.length > 0; calls++) {
    const { checked, indexed, uncertain } = await channel.call(indexesService.covering, { keys: rest.map(utf8) });
    const expected = [...collections].filter((prefix) => rest.slice(0, checked).some((key) => key.startsWith(prefix)));
    deepEqual([indexed.map(text).sort(), uncertain], [expected.sort(), []]);
    rest = rest.slice(checked);
  }
  ok(calls > 1);
});

test('an export of empty values can be imported, and an edited dump is read as meant or rejected', async () => {
  equal((await ctl('import', fileOf({ 'empty/a': '' }))).out, 'put 1 key\n');
  await etcd.put('/app/greeting', 'hello');
  const dump = JSON.parse((await ctl('get', '/app/greeting', '-w', 'json')).out);
  await etcd.delete('/app/greeting');
  const [{ key, value }] = dump.kvs;
  equal(
    (await ctl('import', fileOf(JSON.stringify({ ...dump, kvs: [{ ...dump.kvs[0], value: 'good morning' }] })))).code,
    3,
  );
  equal((await ctl('import', fileOf(JSON.stringify({ ...dump, kvs: [{ key, value }] })))).code, 0);
  equal((await etcd.get('/app/greeting'))?.text(), 'hello');
});

test('a user who may not invalidate an index is refused before the first write', async (t) => {
  const secured = await startMember();
  const root = connect(secured.clientUrl, { auth: { user: 'root', password: 'r' } });
  t.after(() => root.close().then(() => secured.close()));
  const as = (user: string, ...words: string[]) => ctlAt(secured.clientUrl, `--user=${user}:r`, ...words);
  for (const line of ['user add root:r', 'user add ops:r', 'role add ops', 'user grant-role ops ops', 'auth enable'])
    await as('root', ...line.split(' '));
  const grant = (type: string, key: string) => as('root', 'role', 'grant-permission', 'ops', type, key, '--prefix');
  for (const prefix of ['accounts/', 'tags/', 'app/']) equal((await grant('readwrite', prefix)).err, '');
  await grant('write', 'drop/');
  match((await grant('read', '/cfg/*')).err, /\* is no wildcard.* \/cfg\/ with --prefix/);
  await accountsIn('accounts/', root).put('bob', { email: 'bob@example.com' });

  const file = fileOf({
    ...Object.fromEntries(Array.from({ length: 200 }, (_, at) => [`app/${at}`, 'text'])),
    'accounts/ada': ada,
  });
  await root.collection('tags/', undefined, { indexes: { tag: { by: (tags: string[]) => tags } } }).buildIndexes();
  for (const each of [file, fileOf({ 'accounts/eu/ada': ada }), fileOf({ 'tags/b': '["x"]' })]) {
    const { code, err } = await as('ops', 'import', each, '--assume-no-index');
    ok(code === 1 && /need read and write permission for (accounts|tags)#index\//.test(err), err);
  }
  await grant('read', 'accounts#index/');
  match(
    (await as('ops', 'import', file, '--assume-no-index')).err,
    /need read and write permission for accounts#index\//,
  );
  equal(await root.count({ prefix: 'app/' }), 0);
  await grant('readwrite', 'accounts#index/');
  equal((await as('ops', 'import', file)).code, 0);
  equal((await accountsIn('accounts/', root).find('email', 'ada@example.com')).length, 1);

  const { revision } = await root.put('app/json/config', '{"port":80}');
  const harmless = [
    ['import', fileOf({ 'app/json/config': '{"port":0}', 'app/json/limits': ada })],
    ['cp', 'app/json/config', 'app/json/config.bak'],
    ['undo', 'app/json/', `--rev=${revision}`, '--yes'],
    ['import', fileOf({ 'drop/port': '80', 'drop/db': ada }), '--force-leased'],
  ];
  for (const line of harmless) {
    const { code, err } = await as('ops', ...line);
    equal(code, 0, err);
    doesNotMatch(err, /index/);
  }
  match((await as('ops', 'import', fileOf({ 'drop/port': '81' }))).err, /cannot tell whether a key has a lease/);
});

test('a login with an empty part is rejected instead of being dropped', async () => {
  const lines = [
    ['--user=shop:', 'put', 'k', 'v'],
    ['--user=shop:', '--password=', 'put', 'k', 'v'],
    ['--user=:secret', 'put', 'k', 'v'],
    ['--user=', '--cert=root.crt', 'put', 'k', 'v'],
    ['--auth-jwt-token=', '--cert=root.crt', 'put', 'k', 'v'],
    ['make-mirror', '--dest-user=shop:', member.clientUrl],
    ['make-mirror', '--dest-user=', '--dest-cert=root.crt', member.clientUrl],
  ];
  for (const line of lines) {
    const { code, err } = await ctl(...line);
    ok(code === 128 && /is empty/.test(err), `${line}: ${err}`);
  }
  equal((await ctl('--user=', 'put', 'k', 'v')).code, 0);
});

test('a duration stands for a time that long ago', async () => {
  await etcd.put('recent', '1');
  match((await ctl('history', 'recent', '--since', '10m')).out, /^revision \d+/);
});
