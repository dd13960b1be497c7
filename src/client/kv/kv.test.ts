// Proves: reads, writes and transactions do what they say, on a real member.
import { deepEqual, equal, ok, rejects } from 'node:assert/strict';
import { test } from 'node:test';
import { startTestedClient } from '../../host/fixtures/member.js';
import { type Etcd, EtcdError, InvalidValueError, type Pair, type StandardSchema } from '../index.js';

const { etcd } = await startTestedClient();

async function gathered<Item>(items: AsyncIterable<Item>): Promise<Item[]> {
  const all: Item[] = [];
  for await (const item of items) all.push(item);
  return all;
}

const keysOf = (pairs: readonly Pair<unknown>[]) => pairs.map(({ key }) => key);

test('a value is written, read with its revisions, and deleted', async () => {
  const { revision, previous } = await etcd.put('config/colour', 'blue');
  equal(previous, undefined);
  const pair = await etcd.get('config/colour');
  ok(pair);
  deepEqual([pair.key, pair.text(), pair.version, pair.lease], ['config/colour', 'blue', 1, 0n]);
  deepEqual([pair.createRevision, pair.modRevision], [revision, revision]);

  const second = await etcd.put('config/colour', '{"name":"green"}', { previous: true });
  equal(second.previous?.text(), 'blue');
  deepEqual((await etcd.get('config/colour'))?.json(), { name: 'green' });
  equal((await etcd.get('config/colour', { revision }))?.text(), 'blue');
  equal((await etcd.get('config/colour', { serializable: true }))?.version, 2);

  const { deleted, previous: removed } = await etcd.delete('config/colour', { previous: true });
  deepEqual([deleted, removed[0]?.version], [1, 2]);
  equal(await etcd.get('config/colour'), undefined);
  equal((await etcd.delete('config/colour')).deleted, 0);
});

test('keys and values may be any bytes, also in a buffer', async () => {
  const key = Buffer.from([0x66, 0xff, 0x00]);
  await etcd.put(key, Buffer.from([1, 2, 0xff]));
  const pair = await etcd.get(key);
  deepEqual([...(pair?.keyBytes ?? [])], [0x66, 0xff, 0x00]);
  deepEqual([...(pair?.value ?? [])], [1, 2, 0xff]);
});

test('a range is a prefix, or has a beginning and perhaps an end', async () => {
  for (const key of ['list/a', 'list/b', 'list/c', 'lisu']) await etcd.put(key, key);
  const of = async (range: Parameters<Etcd['list']>[0]) => keysOf((await etcd.list(range)).pairs);
  deepEqual(await of({ prefix: 'list/' }), ['list/a', 'list/b', 'list/c']);
  deepEqual(await of({ from: 'list/b', to: 'lisu' }), ['list/b', 'list/c']);
  deepEqual(await of({ from: 'list/c' }), ['list/c', 'lisu']);
  for (const to of ['', '\0', 'list/a', 'a']) deepEqual(await of({ from: 'list/a', to }), []);
  equal((await of({ prefix: '' })).length, await etcd.count({ prefix: '' }));
});

test('a listing is sorted, limited and filtered', async () => {
  for (const key of ['sort/c', 'sort/a', 'sort/b']) await etcd.put(key, `value of ${key}`);
  const { revision } = await etcd.put('sort/c', 'again');
  const range = { prefix: 'sort/' };
  const newest = await etcd.list(range, { sortBy: 'modRevision', order: 'descending', limit: 2 });
  deepEqual(keysOf(newest.pairs), ['sort/c', 'sort/b']);
  deepEqual([newest.more, newest.count, newest.revision], [true, 3, revision]);
  deepEqual(keysOf((await etcd.list(range, { order: 'descending' })).pairs), ['sort/c', 'sort/b', 'sort/a']);
  deepEqual(keysOf((await etcd.list(range, { minModRevision: revision })).pairs), ['sort/c']);
  deepEqual(keysOf((await etcd.list(range, { maxCreateRevision: revision - 2 })).pairs), ['sort/a', 'sort/c']);
  equal((await etcd.list(range, { keysOnly: true })).pairs[0]?.text(), '');
});

test('a range of any size comes in pages, all at one revision', async () => {
  const names = Array.from({ length: 1000 }, (_, i) => `many/${String(i).padStart(4, '0')}`);
  await Promise.all(names.map((name) => etcd.put(name, name)));
  const seen: string[] = [];
  for await (const { key } of etcd.range({ prefix: 'many/' })) {
    if (seen.length === 0) await etcd.delete({ prefix: 'many/' });
    seen.push(key);
  }
  deepEqual(seen, names);
  equal(await etcd.count({ prefix: 'many/' }), 0);
});

test('pages of large values are short', async () => {
  const large = 'x'.repeat(300_000);
  for (const key of ['a', 'b', 'c', 'd', 'e', 'f']) await etcd.put(`large/${key}`, large);
  equal((await gathered(etcd.range({ prefix: 'large/' }))).length, 6);
});

test('a transaction does one thing or the other, and its results have types', async () => {
  const claim = (owner: string) =>
    etcd
      .txn()
      .if(etcd.at('claim').version.equals(0))
      .then(etcd.at('claim').put(owner), etcd.at({ prefix: 'claim' }).list())
      .else(etcd.at('claim').get())
      .commit();
  const first = await claim('ada');
  ok(first.succeeded);
  equal(first.results[0].revision, first.revision);
  deepEqual(keysOf(first.results[1].pairs), ['claim']);
  const second = await claim('bob');
  ok(!second.succeeded);
  equal(second.results[0]?.text(), 'ada');
});

test('transactions nest, and compare every property', async () => {
  const { revision } = await etcd.put('nest/a', '5');
  const a = etcd.at('nest/a');
  const inner = etcd
    .txn()
    .if(a.value.equals('6'))
    .then(a.delete())
    .else(a.put('6', { previous: true }));
  const outer = await etcd
    .txn()
    .if(a.modRevision.equals(revision), a.createRevision.lessThan(revision + 1), a.version.greaterThan(0))
    .if(a.lease.equals(0n), a.value.notEquals('4'), etcd.at({ prefix: 'nest/' }).version.equals(1))
    .then(inner, etcd.at('nest/b').put(''))
    .commit();
  ok(outer.succeeded);
  const [nested] = outer.results;
  ok(!nested.succeeded);
  equal(nested.results[0].previous?.text(), '5');
  equal((await etcd.get('nest/a'))?.text(), '6');
});

test('a transaction that is awaited without commit says so', async () => {
  const careless = etcd.txn().then(etcd.at('careless').put('')) as unknown as Promise<void>;
  await rejects(async () => await careless, /awaited without commit/);
});

test('updates of many writers are all counted', async () => {
  const add = () => etcd.update('visits', (old) => String(Number(old?.text() ?? 0) + 1));
  await Promise.all(Array.from({ length: 20 }, add));
  equal((await etcd.get('visits'))?.text(), '20');
  equal(await etcd.update('visits', () => undefined), undefined);
});

test('a namespace hides its prefix', async () => {
  const app = etcd.namespace('app/');
  await app.put('x', '1');
  await etcd.put('apq', 'outside');
  equal((await etcd.get('app/x'))?.text(), '1');
  deepEqual(keysOf((await app.list({ prefix: '' })).pairs), ['x']);
  deepEqual(keysOf((await app.list({ from: 'a' })).pairs), ['x']);
  const inner = app.namespace('inner/');
  await inner.put('y', '2');
  deepEqual(keysOf(await gathered(app.range({ prefix: '' }))), ['inner/y', 'x']);
  equal((await app.txn().then(inner.at('y').get()).commit()).results[0]?.key, 'y');
});

interface User {
  readonly name: string;
  readonly age: number;
}

/** A schema as the libraries make them: it refuses what is not a user, and reads ages written as text. */
const UserSchema: StandardSchema<{ name: string; age: number | string }, User> = {
  '~standard': {
    version: 1,
    vendor: 'test',
    validate(value) {
      const { name, age } = value as User;
      if (typeof name !== 'string') return { issues: [{ message: 'expected a text', path: ['name'] }] };
      return { value: { name, age: Number(age) } };
    },
  },
};

test('a collection has values of one type, which its schema checks', async () => {
  const users = etcd.collection('users/', UserSchema);
  await users.put('ada', { name: 'Ada', age: '36' });
  const ada: User | undefined = (await users.get('ada'))?.value;
  deepEqual(ada, { name: 'Ada', age: 36 });
  equal((await etcd.get('users/ada'))?.text(), '{"name":"Ada","age":36}');

  const create = users.at('bob').version.equals(0);
  const made = await etcd
    .txn()
    .if(create)
    .then(users.at('bob').put({ name: 'Bob', age: 7 }))
    .commit();
  ok(made.succeeded);
  deepEqual(keysOf(await gathered(users.range({ prefix: '' }))), ['ada', 'bob']);

  await rejects(users.put('eve', {} as User), (cause) => {
    ok(cause instanceof InvalidValueError);
    equal(cause.message, 'name: expected a text');
    return true;
  });
  // A bad value that somebody else has written is an error only for those who read it.
  await etcd.put('users/eve', '{}');
  const [, , eve] = await gathered(users.range({ prefix: '' }));
  equal(eve?.key, 'eve');
  await rejects(async () => eve?.value, InvalidValueError);
  await rejects(async () => eve?.value, { key: 'eve', message: "the value of 'eve': name: expected a text" });
});

test('without a schema, a collection has JSON', async () => {
  const flags = etcd.collection<boolean>('flags/');
  await flags.put('dark', true);
  equal((await flags.get('dark'))?.value, true);
  await rejects(flags.put('dark', undefined as unknown as boolean), /JSON cannot represent a value of type undefined/);
});

test('an error has its name from the table of errors', async () => {
  await rejects(etcd.get('x', { revision: 1 << 30 }), (cause) => {
    ok(cause instanceof EtcdError);
    return cause.is('futureRevision');
  });
});

test('any number of calls and watches can share a signal', async () => {
  const warnings: Error[] = [];
  const heard = (warning: Error) => warnings.push(warning);
  process.on('warning', heard);
  const { signal } = new AbortController();
  const names = Array.from({ length: 20 }, (_, i) => `shared/${i}`);
  await Promise.all(names.map((name) => etcd.put(name, '', { signal })));
  const watches = names.map((name) => etcd.watch(name, { signal }));
  await Promise.all(watches.map(({ ready }) => ready));
  for (const watch of watches) watch.close();
  process.off('warning', heard);
  deepEqual(warnings, []);
});

test('what is neither text nor bytes is refused, and never taken for an empty key or value', async () => {
  await etcd.put('precious', 'x');
  const order = JSON.parse('{"id": 4711, "limits": {"cpu": 2}, "tags": [1]}');
  const isWrong = (message: RegExp) => (cause: Error) => cause instanceof TypeError && message.test(cause.message);
  await rejects(
    async () => etcd.delete({ prefix: order.id }),
    isWrong(/a key must be a string or bytes, not a number/),
  );
  await rejects(async () => etcd.delete({ from: order.missing }), isWrong(/not undefined/));
  await rejects(
    async () => etcd.delete({ prefix: '', ...{ from: 'a', to: 'b' } } as never),
    isWrong(/either a prefix/),
  );
  await rejects(async () => etcd.delete(order.id), isWrong(/a key must be a string or bytes, not a number/));
  await rejects(async () => etcd.get(order.missing), isWrong(/a key must be a string or bytes, not undefined/));
  await rejects(async () => etcd.put('port', order.id), isWrong(/a value must be a string or bytes, not a number/));
  await rejects(
    async () => etcd.put('limits', order.limits),
    isWrong(/a value must be a string or bytes, not an object/),
  );
  await rejects(async () => etcd.put('tags', order.tags), isWrong(/not an array/));
  await rejects(async () => etcd.update('port', () => order.id), isWrong(/a value must be/));
  await rejects(
    async () => etcd.collection('orders/').put('1', order.missing),
    isWrong(/JSON cannot represent a value of type undefined/),
  );
  equal((await etcd.get('precious'))?.text(), 'x');
  equal(await etcd.get('port'), undefined);
});
