// Proves: indexed records, jobs and counters share one transaction, in which only the caller's conditions decide.
import { deepEqual, equal, ok, rejects } from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { test } from 'node:test';
import { startTestedClient } from '../../host/fixtures/member.js';
import { counter, queue } from '../../recipes/index.js';
import { schemaOf } from '../fixtures/schema.js';
import { connect, type Etcd, EtcdError, type Interceptor, type Operation, UniqueIndexError } from '../index.js';

const { etcd: root, member, access } = await startTestedClient();

function setUp(name: string, client: Etcd = root) {
  const etcd = client.namespace(`${name}/`);
  const indexes = { email: { by: (email: string) => email, unique: true } };
  const open = () => etcd.collection<string, 'email'>('accounts/', undefined, { indexes });
  const [accounts, mails, signups] = [open(), queue(etcd, 'mails'), counter(etcd, 'signups')];
  const signUp = (id: string, email: string) =>
    etcd
      .txn()
      .if(accounts.at(id).version.equals(0))
      .then(accounts.at(id).put(email), mails.adding(email), signups.adding(1));
  const commit = (...operations: Operation<unknown>[]) =>
    etcd
      .txn()
      .then(...operations)
      .commit();
  const entries = async () => (await etcd.namespace('accounts#index/email/').list()).pairs.map(({ key }) => key);
  const totals = () => Promise.all([accounts.count(), mails.size(), signups.get()]);
  return { etcd, open, accounts, mails, signups, signUp, commit, entries, totals };
}

const isWrite = ({ message }: { readonly message?: unknown }) =>
  JSON.stringify(message ?? {}, (_, value) => (typeof value === 'bigint' ? 0 : value)).includes('requestPut');

test('concurrent signups all count once, and a repeated one fails only by its condition', async () => {
  const { signUp, totals } = setUp('signups');
  await using other = connect(member.clientUrl, access);
  const both = [signUp, setUp('signups', other).signUp];
  const done = await Promise.all(
    Array.from({ length: 20 }, (_, at) => both.map((it) => it(`${at}`, `e${at}`).commit())).flat(),
  );
  const counts = done.flatMap(({ succeeded, results }) => (succeeded ? results[2] : []));
  deepEqual([new Set(counts).size, counts.length, await totals()], [20, 20, [20, 20, 20]]);
});

test('a repeated unique value throws only if its branch would run, and writes nothing', async () => {
  const { etcd, accounts, signups, signUp, totals } = setUp('unique');
  await signUp('ada', 'a').commit();
  await signUp('bob', 'b').commit();
  await rejects(signUp('eve', 'a').commit(), UniqueIndexError);
  const repeated = await signUp('bob', 'a').else(accounts.at('bob').get()).commit();
  equal(!repeated.succeeded && repeated.results[0]?.value, 'b');
  const never = etcd.txn().if(etcd.at('absent').version.equals(1));
  await rejects(never.else(signups.adding(), accounts.at('eve').put('a')).commit(), UniqueIndexError);
  deepEqual(await totals(), [2, 2, 2]);
  const { results } = await etcd
    .txn()
    .then(signUp('bob', 'a').else(signups.adding(10)), signUp('eve', 'e'))
    .commit();
  deepEqual(
    results.map((it) => [it.succeeded, it.results.at(-1)]),
    [
      [false, 12],
      [true, 13],
    ],
  );
});

test('a condition that changes before the write chooses the other branch', async () => {
  let interfere: (() => Promise<unknown>) | undefined;
  const beforeWrite: Interceptor = (next) => async (call) => {
    if (isWrite(call)) await interfere?.().then(() => (interfere = undefined));
    return next(call);
  };
  await using client = connect(member.clientUrl, { ...access, interceptors: [beforeWrite] });
  const { etcd, signups } = setUp('flips', client);
  const txn = etcd.txn().if(etcd.at('flag').version.equals(0)).then(signups.adding(1)).else(signups.adding(10));
  interfere = () => root.put('flips/flag', '');
  deepEqual((await txn.commit()).results, [10]);
  interfere = () => root.delete('flips/flag');
  deepEqual((await txn.commit()).results, [11]);
});

test('writes to one collection are checked against each other, and additions merge', async () => {
  const { etcd, open, accounts, signups, commit, entries } = setUp('together');
  const put = (id: string, email: string) => open().at(id).put(email);
  await rejects(commit(put('ada', 'a'), put('bob', 'a')), UniqueIndexError);
  await commit(put('ada', 'a'), put('bob', 'b'));
  await commit(put('ada', 'b'), put('bob', 'a'));
  deepEqual(await entries(), ['"a"/bob', '"b"/ada']);
  await rejects(commit(accounts.at('bob').attach(undefined), put('eve', 'a')), UniqueIndexError);
  await commit(put('eve', 'a'), accounts.at('bob').delete(), put('zoe', 'b'), accounts.at({ prefix: 'ad' }).delete());
  deepEqual(await entries(), ['"a"/eve', '"b"/zoe']);
  await rejects(commit(put('eve', 'c'), put('eve', 'd')), /duplicate key/);
  const one = signups.adding();
  deepEqual((await commit(one, counter(etcd, 'signups').adding(5, { ttlSeconds: 60 }), one)).results, [1, 6, 7]);
  const pair = await etcd.get('signups');
  deepEqual([pair?.text(), pair?.version, pair?.lease !== 0n], ['7', 1, true]);
  await rejects(commit(put('max', 'm'), signups.adding(Number.MAX_SAFE_INTEGER)), RangeError);
  await rejects(
    etcd
      .txn()
      .then(one)
      .commit({ ttlSeconds: 5 } as object),
    /no option 'ttlSeconds'/,
  );
});

test('128 operations fit, and more throw', async () => {
  const { etcd, accounts, commit } = setUp('limit');
  const puts = (length: number) => Array.from({ length }, (_, at) => accounts.at(`${at}`).put(`e${at}`));
  await rejects(commit(...puts(65)), /too many operations/);
  equal(await accounts.count(), 0);
  await commit(...puts(64));
  await using lock = await etcd.lock('lock');
  ok(
    (
      await etcd
        .txn()
        .if(lock.held)
        .then(...puts(63))
        .commit()
    ).succeeded,
  );
});

test('indexed writes work in an stm, under a lock and in done', async () => {
  const { etcd, accounts, mails, signups, entries } = setUp('everywhere');
  await accounts.put('ada', 'a', { ttlSeconds: 60 });
  await etcd.stm(async (stm) => {
    stm.put(accounts.at('bob'), (await stm.get(accounts.at('ada'))) ?? '');
    stm.put(accounts.at('ada'), 'b');
  });
  equal((await etcd.get('accounts#index/email/"b"/ada'))?.lease, (await accounts.get('ada'))?.lease);
  await rejects(
    etcd.stm((stm) => stm.put(accounts.at('eve'), 'a')),
    UniqueIndexError,
  );
  await etcd.stm((stm) => stm.delete(accounts.at('ada')));
  const lock = await etcd.lock('lock');
  await lock.release();
  equal((await etcd.txn().if(lock.held).then(accounts.at('eve').put('a')).commit()).succeeded, false);
  await mails.add('', { id: 'one' });
  await (await mails.take()).done(accounts.at('eve').put('e'), signups.adding(), mails.adding('', { id: 'one' }));
  await rejects((await mails.take()).done(accounts.at('zoe').put('e'), signups.adding()), UniqueIndexError);
  deepEqual([await entries(), await signups.get()], [['"a"/bob', '"e"/eve'], 1]);
});

test('a write whose response is lost is not repeated', async () => {
  const loseResponse: Interceptor = (next) => async (call) => {
    const response = await next(call);
    if (isWrite(call)) throw EtcdError.of('contextDeadlineExceeded', { isOutcomeUnknown: true });
    return response;
  };
  await using client = connect(member.clientUrl, { ...access, interceptors: [loseResponse] });
  const { commit, signups } = setUp('lost', client);
  await rejects(commit(signups.adding()), (cause: EtcdError) => cause.is('outcomeUnknown'));
  equal(await signups.get(), 1);
});

test('every rewrite keeps unknown fields, and stores the default that it has shown', async () => {
  const schema = schemaOf(({ n, id = randomUUID() }: { n: number; id?: string }) => ({ n, id }));
  const older = root.collection('fields/', schema, { indexes: { id: { by: ({ id }) => id } } });
  await root.put('fields/a', '{"n":0,"role":"admin"}');
  await older.update('a', () => ({ n: 1 }));
  await older.replace((await older.get('a')) ?? { key: 'a', modRevision: 0 }, { n: 2 });
  const shown = await root.stm(async (stm) => {
    await stm.get(older.at('a'));
    stm.put(older.at('a'), { n: 3 });
    return stm.get(older.at('a'));
  });
  deepEqual((await older.find('id', shown?.id ?? ''))[0]?.json(), { ...shown, role: 'admin' });
});
