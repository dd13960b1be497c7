// Proves: the options of `connect` apply to everything that a client does, and mistakes in them are told at once.
import { deepEqual, equal, match, rejects, throws } from 'node:assert/strict';
import { test } from 'node:test';
import { startTestedClient } from '../host/fixtures/member.js';
import { connect } from './index.js';

const { member, etcd } = await startTestedClient();

test('a client with a namespace sees nothing else, and nobody else must know of it', async () => {
  await etcd.put('apple', 'outside');
  await using app = connect(member.clientUrl, { namespace: 'app/' });
  using watch = app.watch({ prefix: '' });
  await watch.ready;
  const lease = await app.lease(60);
  await app.put('apple', 'inside', { lease });
  await etcd.put('apple', 'outside', { lease });
  equal((await watch.next()).value?.key, 'apple');
  deepEqual((await app.leases.status(lease.id, { keys: true })).keys, ['apple']);
  const apple = app.at('apple');
  const { results } = await app.txn().if(apple.value.equals('inside')).then(apple.get()).commit();
  equal(results[0]?.key, 'apple');
  const lock = await app.lock('job');
  const { pairs } = await etcd.list({ prefix: 'app/' }, { keysOnly: true });
  deepEqual(
    pairs.map(({ key }) => key),
    ['app/apple', `app/${lock.key}`],
  );
  await app.delete({ prefix: '' });
  equal((await etcd.get('apple'))?.text(), 'outside');
});

test('a password that is missing is no login without one', () => {
  const auth = (auth: unknown) => () => connect(member.clientUrl, { auth: auth as { token: string } });
  throws(auth({ user: 'ada', password: undefined }), /^TypeError: auth\.password is missing or empty for user 'ada'$/);
  throws(auth({ user: 'ada', password: '' }), /auth\.password is missing or empty/);
  throws(auth({ user: '', password: 'secret' }), /auth\.user is missing or empty/);
  throws(auth({ token: '' }), /auth\.token is empty/);
});

test('http and https that are mixed up are guessed', async () => {
  await using wrong = connect(member.clientUrl.replace('http:', 'https:'), { dialTimeoutMs: 200 });
  await rejects(wrong.get('a'), /the server may not speak TLS: try http:\/\//);
});

test('what the client returns can be written as JSON, with its ids in hex', async () => {
  const lease = await etcd.lease(60);
  await etcd.put('json', 'text', { lease });
  const { text, lease: id } = JSON.parse(JSON.stringify(await etcd.get('json'))) as Record<string, unknown>;
  deepEqual([text, id], ['text', lease.id.toString(16)]);
  equal(JSON.parse(JSON.stringify(lease)).id, id);
  match(JSON.stringify([await etcd.maintenance.status(), await etcd.cluster.members()]), /"memberId":"[0-9a-f]+"/);
});

test('a key can get another lease and keep its value', async () => {
  await etcd.put('kept', 'value');
  const lease = await etcd.lease(60);
  await etcd.attach('kept', lease);
  deepEqual([(await etcd.get('kept'))?.text(), (await etcd.get('kept'))?.lease], ['value', lease.id]);
  await etcd.txn().then(etcd.at('kept').attach(undefined)).commit();
  equal((await etcd.get('kept'))?.lease, 0n);
  await rejects(etcd.attach('missing', lease), /key not found/);
});

test('revisions that etcd would take for others are refused', async () => {
  for (const revision of [1.5, -1, Number.NaN, Number.POSITIVE_INFINITY]) {
    await rejects(etcd.get('a', { revision }), /^TypeError: a revision must be a whole number, not/);
    await rejects(etcd.compact(revision), /a revision must be/);
    await rejects(etcd.maintenance.hash({ revision }), /a revision must be/);
    throws(() => etcd.watch('a', { revision }), /a revision must be/);
  }
});

test('a client may wait without a limit, but not for a time that is no number', async () => {
  const forever = Number.POSITIVE_INFINITY;
  const longTimeouts = { dialTimeoutMs: forever, requestTimeoutMs: forever, syncIntervalMs: forever };
  await using client = connect(member.clientUrl, longTimeouts);
  await client.put('long-wait', '', { timeoutMs: 60_000 });
  throws(() => connect(member.clientUrl, { dialTimeoutMs: Number.NaN }), /^TypeError: dialTimeoutMs must be a number/);
});

test('infinity means no limit, and is refused where there must be a number', async () => {
  const limit = Number.POSITIVE_INFINITY;
  await etcd.put('infinite/a', '');
  await etcd.put('infinite/b', '');
  const all = { limit, maxModRevision: limit, maxCreateRevision: limit };
  equal((await etcd.list({ prefix: 'infinite/' }, all)).pairs.length, 2);
  for (const value of [limit, Number.NaN]) {
    await rejects(etcd.lease(value), /^TypeError: ttlSeconds must be a number of seconds, not/);
    await rejects(etcd.lock('infinite', { ttlSeconds: value }), /ttlSeconds must be/);
    const never = etcd.txn().if(etcd.at('infinite/a').version.equals(value));
    await rejects(async () => never.commit(), /^TypeError: version must be a whole number, not/);
  }
  await rejects(etcd.list({ prefix: '' }, { limit: Number.NaN }), /^TypeError: limit must be a whole number, not NaN/);
});
