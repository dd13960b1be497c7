// Proves: each write of an indexed collection maintains its indexes or throws, and a look-up trusts only the records.
import { deepEqual, equal, ok, rejects, throws } from 'node:assert/strict';
import { test } from 'node:test';
import { startTestedClient } from '../../host/fixtures/member.js';
import { Collection, type Pair, UniqueIndexError } from '../index.js';

const { etcd } = await startTestedClient();

interface User {
  readonly email?: string;
  readonly tags?: readonly (string | number)[];
}

const indexes = { email: { by: (user: User) => user.email, unique: true }, tags: { by: (user: User) => user.tags } };
const usersIn = (name: string) => etcd.collection(`${name}/`, undefined, { indexes });
const keysOf = async (pairs: Promise<readonly Pair<unknown>[]>) => (await pairs).map(({ key }) => key);
const entriesIn = async (name: string) =>
  (await etcd.namespace(`${name}#index/`).list()).pairs.filter(({ key }) => key.includes('/'));
const times = <Result>(length: number, call: (at: number) => Promise<Result>) =>
  Promise.all(Array.from({ length }, (_, at) => call(at)));

test('every write changes the entries in the revision of its record, with its lease', async () => {
  const users = usersIn('writes');
  await using lease = await etcd.lease(60);
  const old = async () => (await users.get('ada')) as Pair<User>;
  const writes = [
    () => users.create('ada', { email: 'a', tags: ['x', 'x'] }, { ttlSeconds: 60 }),
    () => users.put('ada', { email: 'b', tags: ['x'] }, { ignoreLease: true }),
    () => users.put('ada', { email: 'c', tags: ['y'] }),
    () => users.attach('ada', lease),
    () => users.update('ada', () => ({ email: 'd', tags: ['y'] })),
    () => users.put('ada', {}, { ignoreValue: true, ttlSeconds: 60 }),
    async () => users.replace(await old(), { email: 'e', tags: ['z'] }, { lease }),
  ];
  for (const write of writes) {
    await write();
    const { value, modRevision, lease } = await old();
    deepEqual(
      (await entriesIn('writes')).map((entry) => [entry.key, entry.modRevision, entry.lease]),
      [`email/"${value.email}"/ada`, `tags/"${value.tags?.[0]}"/ada`].map((key) => [key, modRevision, lease]),
    );
  }
  deepEqual([await keysOf(users.find('email', 'e')), await users.count()], [['ada'], 1]);
  await lease.revoke();
  deepEqual(await entriesIn('writes'), []);
});

test('no method of a collection is left that could bypass the indexes', () => {
  const reads = ['get', 'getMany', 'list', 'range', 'count', 'watch', 'follow', 'mirror'];
  const writes = ['put', 'attach', 'delete', 'at', 'rewrite', 'update', 'create', 'replace', 'putAt'];
  const others = ['constructor', 'clientId', 'planUpdate'];
  deepEqual(Object.getOwnPropertyNames(Collection.prototype).sort(), [...reads, ...writes, ...others].sort());
  const ada = usersIn('refs').at('ada');
  for (const write of [ada.put({}), ada.attach(1n), ada.delete(), usersIn('refs').at({ prefix: '' }).delete()])
    throws(() => write.request, /pass this operation to a transaction/);
});

test('one of many concurrent writers gets a unique value, until it gives it up', async () => {
  const users = usersIn('unique');
  const put = (at: number) =>
    users.put(`${at}`, { email: 'a' }).then(
      () => `${at}`,
      (cause) => cause,
    );
  const results = await times(20, put);
  const [winner, ...others] = results.filter((result) => typeof result === 'string');
  deepEqual([others, await users.count()], [[], 1]);
  ok(results.every((result) => result === winner || (result instanceof UniqueIndexError && result.key === winner)));
  await users.put(`${winner}`, {});
  await users.put('next', { email: 'a' });
  deepEqual(await keysOf(users.find('email', 'a')), ['next']);
});

test('values and keys that resemble each other stay apart', async () => {
  const users = usersIn('similar');
  const values = ['a', 'a/', 'a"/', 'a\\', '', 1, '1', 'é\n', '\ud800', '\ud801', 'x'.repeat(999), 'x'.repeat(1000)];
  await times(values.length, (at) => users.put(`"/${at}`, { tags: values.slice(at, at + 1) }));
  for (const [at, value] of values.entries()) deepEqual(await keysOf(users.find('tags', value)), [`"/${at}`]);
});

test('a write that bypasses the indexes yields no wrong record, and a build catches up', async () => {
  const [users, plain] = [usersIn('bypass'), etcd.collection<User>('bypass/')];
  await times(3, (at) => users.put(`${at}`, { email: `e${at}` }));
  await Promise.all([plain.put('0', { email: 'new' }), plain.delete('1'), etcd.put('bypass/2', 'not JSON')]);
  for (const email of ['e0', 'e1', 'e2']) deepEqual(await users.find('email', email), []);
  await users.put('3', { email: 'e0' });
  await rejects(users.buildIndexes(), /the record '2' cannot be indexed/);
  deepEqual(
    (await entriesIn('bypass')).map(({ key }) => key),
    ['email/"e0"/3', 'email/"e2"/2', 'email/"new"/0'],
  );
  await plain.put('2', { email: 'new' });
  await rejects(users.buildIndexes(), UniqueIndexError);
  await users.put('2', { email: 'other' });
  await users.buildIndexes();
});

test('the first call that needs an index builds it, while records are written', async () => {
  const [users, plain] = [usersIn('older'), etcd.collection<User>('older/')];
  const { revision } = await plain.put('first', { email: 'taken' });
  await times(400, (at) => plain.put(`${at}`, { tags: ['old', at] }));
  await Promise.all([
    rejects(users.put('second', { email: 'taken' }), UniqueIndexError),
    times<unknown>(100, (at) => (at % 2 ? users.put(`${at}`, { tags: ['new'] }) : users.delete(`${at}`))),
  ]);
  deepEqual([(await users.find('tags', 'old')).length, (await users.find('tags', 'new')).length], [300, 50]);
  equal((await entriesIn('older')).length, 1 + 2 * 300 + 50);
  deepEqual(await keysOf(users.find('tags', 'old', { limit: 2 })), ['100', '101']);
  deepEqual(await keysOf(users.find('email', 'taken', { revision })), ['first']);
  const before = (await users.list('100')).revision;
  await users.delete('100');
  deepEqual(await keysOf(users.find('tags', 100, { revision: before })), ['100']);
});

test("writes stay within etcd's 128 operations, or throw", async () => {
  const users = usersIn('limits');
  const tags = (from: number, length: number) => ({ tags: Array.from({ length }, (_, at) => from + at) });
  await times(70, (at) => etcd.collection<User>('limits/').put(`${at}`, tags(0, 60)));
  await users.buildIndexes();
  await users.put('0', tags(100, 60));
  await rejects(users.put('0', tags(0, 61)), RangeError);
  await rejects(users.delete({ prefix: '1' }), RangeError);
  const { deleted, previous } = await users.delete({ from: '0', to: '10' }, { previous: true });
  deepEqual([deleted, previous.length, (await entriesIn('limits')).length], [2, 2, 68 * 60]);
  equal((await users.delete({ prefix: '' })).deleted, 68);
  deepEqual(await entriesIn('limits'), []);
});

test('invalid indexes, values and options are rejected', async () => {
  const untyped = (value: unknown) => value as never;
  const by = () => 1;
  for (const options of [
    { index: {} },
    { indexes: { a: by } },
    { indexes: { 'a/b': { by } } },
    { indexes: { a: { by, uniq: true } } },
  ])
    throws(() => etcd.collection('invalid/', undefined, untyped(options)), TypeError);
  for (const prefix of ['', 'a#'])
    throws(() => etcd.namespace('n/').collection(prefix, undefined, { indexes }), TypeError);
  throws(() => etcd.collection('invalid/', untyped({ indexes })), TypeError);
  const users = usersIn('invalid');
  await rejects(users.put('a', untyped({ email: {} })), TypeError);
  await rejects(users.find('email', untyped(undefined)), TypeError);
  // @ts-expect-error There is no such index.
  await rejects(users.find('name', 'a'), /no index 'name'/);
  await rejects(users.find('email', 'a', untyped({ order: 'descending' })), TypeError);
  equal(await users.count(), 0);
});

test('find pages by key, and countBy agrees with it', async () => {
  const users = usersIn('pages');
  const keys = Array.from({ length: 300 }, (_, at) => `${1000 + at}`);
  await Promise.all([
    ...keys.map((key) => users.put(key, { tags: ['x'] })),
    users.put('other', { tags: ['x/', 'x0'] }),
  ]);
  await etcd.delete('pages/1001');
  const pages: string[][] = [];
  for (let after: string | undefined; pages.at(-1)?.length !== 0; after = pages.at(-1)?.at(-1))
    pages.push(await keysOf(users.find('tags', 'x', { limit: 140, after })));
  deepEqual([pages.map(({ length }) => length), pages.flat()], [[140, 140, 19, 0], keys.toSpliced(1, 1)]);
  const { revision } = await users.delete('1000');
  const counts = [users.countBy('tags', 'x'), users.countBy('tags', 'x', { revision: revision - 1 })];
  deepEqual(await Promise.all([...counts, users.countBy('tags', 'none')]), [298, 299, 0]);
});

test('an index leaves out undefined and null, also in an array', async () => {
  const by = (user: User) => [user.email, null, user.tags?.[0]];
  const users = etcd.collection('sparse/', undefined, { indexes: { any: { by, unique: true } } });
  await times(2, (at) => users.put(`${at}`, { email: `e${at}` }));
  deepEqual(await keysOf(users.find('any', 'e1')), ['1']);
});
