// Proves: a record that a program cannot index is never overlooked, and does not affect its other indexes.
import { deepEqual, equal, ok, rejects, throws } from 'node:assert/strict';
import { test } from 'node:test';
import { startTestedClient } from '../../host/fixtures/member.js';
import { countingClient } from '../fixtures/counting-client.js';
import { connect, EtcdError, type Interceptor, type Pair, type StandardSchema, UniqueIndexError } from '../index.js';

const { etcd, member, access } = await startTestedClient();

interface User {
  email?: string;
  readonly role?: string;
  readonly address?: { readonly city: string };
  readonly tags?: readonly number[];
}

const email = { by: (user: User) => user.email, unique: true };
const tags = { by: (user: User) => user.tags };
const city = { by: (user: User) => (user as Required<User>).address.city };
const withoutRoles: StandardSchema<User> = {
  '~standard': {
    version: 1,
    vendor: 'test',
    validate: (value) => ((value as User).role ? { issues: [{ message: 'unknown role' }] } : { value: value as User }),
  },
};
const keysOf = async (pairs: Promise<readonly Pair<unknown>[]>) => (await pairs).map(({ key }) => key);
const entriesIn = async (name: string) =>
  (await etcd.namespace(`${name}#index/`).list()).pairs.map(({ key }) => key).filter((key) => key.includes('/'));

test('a record that fails the schema is found, and keeps its unique value', async () => {
  const older = etcd.collection('schema/', withoutRoles, { indexes: { email } });
  await etcd.collection('schema/', undefined, { indexes: { email } }).put('ada', { email: 'a', role: 'admin' });
  await rejects(older.buildIndexes(), /the record 'ada' cannot be indexed/);
  deepEqual(await keysOf(older.find('email', 'a')), ['ada']);
  await rejects(older.put('eve', { email: 'a' }), UniqueIndexError);
  await etcd.delete('schema#index/email');
  deepEqual(await keysOf(older.find('email', 'a')), ['ada']);
  await etcd.put('schema#index/email', '');
  // Its entries would keep the old lease.
  await rejects(older.attach('ada', undefined), /unknown role/);
  await etcd.collection<User>('schema/').put('ada', { email: 'a', role: 'guest' });
  await rejects(older.put('eve', { email: 'a' }), UniqueIndexError);
  await older.delete('ada');
  await older.put('eve', { email: 'a' });
});

test('an index that throws for a record fails alone', async () => {
  await etcd.collection('second/', undefined, { indexes: { email } }).put('ada', { email: 'a' });
  const users = etcd.collection('second/', undefined, { indexes: { email, city } });
  await rejects(users.buildIndexes(), /the record 'ada' cannot be indexed/);
  await rejects(users.find('city', 'c'), /the record 'ada' cannot be indexed/);
  await rejects(users.countBy('city', 'c'), /the record 'ada' cannot be indexed/);
  deepEqual(await keysOf(users.find('email', 'a')), ['ada']);
  await rejects(users.put('eve', { email: 'a', address: { city: 'c' } }), UniqueIndexError);
  await users.put('ada', { email: 'b', address: { city: 'c' } });
  deepEqual(await keysOf(users.find('city', 'c')), ['ada']);
  deepEqual(await entriesIn('second'), ['city/"c"/ada', 'email/"b"/ada']);
});

test('a build marks only the indexes that are complete, and is not repeated in vain', async () => {
  const { client, sent } = countingClient(member.clientUrl, access);
  await using _ = client;
  const plain = etcd.collection<User>('lazy/');
  const numbers = (length: number) => Array.from({ length }, (_, at) => at);
  await plain.put('ada', { email: 'a', tags: numbers(60) });
  await plain.put('bob', { email: 'b', tags: numbers(61) });
  const users = client.collection('lazy/', undefined, { indexes: { email, tags } });
  for (const value of ['a', 'b']) await rejects(users.put('eve', { email: value }), UniqueIndexError);
  const before = sent.requests;
  deepEqual(await keysOf(users.find('tags', 0)), ['ada', 'bob']);
  // It reads the mark, the record that stopped the build, and one page.
  ok(sent.requests - before <= 3);
  await users.delete('bob');
  deepEqual(await keysOf(users.find('tags', 0)), ['ada']);
});

test('a record with more entries than a transaction can delete can still be written', async () => {
  const many = { tags: Array.from({ length: 60 }, (_, at) => at) };
  const users = etcd.collection('many/', undefined, { indexes: { a: tags, b: tags, c: tags } });
  for (const key of ['put', 'delete']) await etcd.collection<User>('many/').put(key, many);
  deepEqual(await keysOf(users.find('c', 59)), ['delete', 'put']);
  await users.put('put', {});
  await users.delete('delete');
  deepEqual(await users.find('c', 59), []);
});

test('an update may modify the old value in place', async () => {
  const users = etcd.collection('mutated/', undefined, { indexes: { email } });
  await users.put('ada', { email: 'a' });
  await users.update('ada', (old) => old && Object.assign(old.value, { email: 'b' }));
  deepEqual(await entriesIn('mutated'), ['email/"b"/ada']);
});

test('a user who may only read finds records while the index is not built', async () => {
  const denyPuts: Interceptor = (next) => async (call) => {
    if (
      JSON.stringify(call.message ?? {}, (_, value) => (typeof value === 'bigint' ? 0 : value)).includes('requestPut')
    )
      throw EtcdError.of('permissionDenied');
    return next(call);
  };
  await using reader = connect(member.clientUrl, { ...access, interceptors: [denyPuts] });
  const users = reader.collection('reader/', undefined, { indexes: { email } });
  await etcd.collection<User>('reader/').put('ada', { email: 'a' });
  const keys = Array.from({ length: 150 }, (_, at) => `${100 + at}`);
  await Promise.all(keys.map((key, at) => etcd.collection<User>('reader/').put(key, { email: `${at % 2}` })));
  deepEqual([await keysOf(users.find('email', 'a')), await users.countBy('email', '1')], [['ada'], 75]);
  deepEqual(await keysOf(users.find('email', '1', { after: '101', limit: 2 })), ['103', '105']);
  await etcd.collection('reader/').delete({ from: '1', to: '3' });
  await etcd.collection('reader/', undefined, { indexes: { email } }).buildIndexes();
  equal((await users.find('email', 'a')).length, 1);
});

test('a unique index that lacks a record accepts only the write that completes it', async () => {
  const plain = etcd.collection<User>('repair/');
  for (const key of ['ada', 'bob']) await plain.put(key, { email: key, role: 'admin' });
  const users = etcd.collection('repair/', withoutRoles, { indexes: { email } });
  await rejects(users.put('eve', { email: 'ada' }), /the record 'ada' cannot be indexed/);
  await rejects(users.put('ada', { email: 'bob' }), /the record 'bob' cannot be indexed/);
  await users.delete('bob');
  await users.put('ada', { email: 'ada' });
  await rejects(users.put('eve', { email: 'ada' }), UniqueIndexError);
});

test('the error for several unindexable records names a way to fix them', async () => {
  const plain = etcd.collection<User>('migrate/');
  for (const key of ['ada', 'bob']) await plain.put(key, { role: 'admin' });
  const users = etcd.collection('migrate/', withoutRoles, { indexes: { email } });
  await rejects(users.put('ada', { email: 'ada' }), /fix it through a collection without indexes/);
  for (const key of ['ada', 'bob']) await plain.put(key, { email: key });
  await users.buildIndexes();
  await rejects(users.put('eve', { email: 'bob' }), UniqueIndexError);
});

test('an option of an index is rejected beside the indexes', () => {
  const options = { indexes: { email }, unique: ['email'] };
  throws(() => etcd.collection('beside/', undefined, options), /no option 'unique'/);
});
