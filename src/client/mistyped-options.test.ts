// Proves: a mistyped range or option that would do harm is refused before anything is sent, and others are accepted.
import { doesNotThrow, rejects, throws } from 'node:assert/strict';
import { test } from 'node:test';
import { connect, Etcd } from './index.js';
import { checkDeleteOptions, checkLockOptions, checkPutOptions } from './mistyped-options.js';

const unexpected = (): never => {
  throw new Error('a request was sent');
};
const etcd = new Etcd({ call: unexpected, open: unexpected, close() {} });
/** As in JavaScript, where no compiler objects. */
const untyped = (value: unknown) => value as never;

test('a range has only prefix, from and to', async () => {
  const range = untyped({ from: 'a', end: 'c' });
  const rejection = /^TypeError: a range has no property 'end'/;
  await rejects(etcd.delete(range), rejection);
  await rejects(etcd.list(range), rejection);
  await rejects(etcd.auth.grantPermission('role', 'readwrite', range), rejection);
  await rejects(etcd.mirror(range).ready, rejection);
  throws(() => etcd.watch(range), rejection);
  throws(() => etcd.at(range), rejection);
  await rejects(etcd.delete(untyped(['a', 'b'])), /not an array/);
});

test('options that must not be ignored are refused with the right name', async () => {
  for (const name of ['ttl', 'TTL', 'ttl_seconds', 'ttlSecond', 'ttlSecnods'])
    await rejects(etcd.put('a', '', untyped({ [name]: 5 })), /did you mean 'ttlSeconds'/);
  await rejects(etcd.put('a', '', untyped({ leaseID: 5n })), /did you mean 'lease'/);
  await rejects(etcd.delete({ prefix: 'a' }, untyped({ limit: 1 })), /deletes the whole range/);
  await rejects(etcd.lock('a', untyped({ ttl: 1 })), /did you mean 'ttlSeconds'/);
  await rejects(etcd.cluster.add([], untyped({ learner: true })), /did you mean 'isLearner'/);
  await rejects(etcd.auth.grantPermission('role', untyped('readWrite'), 'a'), /access must be/);
  await rejects(etcd.maintenance.downgrade(untyped('enabled')), /action must be/);
  throws(() => etcd.watch('a', untyped({ startRevision: 1 })), /did you mean 'revision'/);
  throws(() => connect('127.0.0.1:1', untyped({ namespce: 'a/' })), /did you mean 'namespace'/);
});

test('a deletion or a write rejects the options that would seem to narrow, guard or delay it', async () => {
  const all = { prefix: 'a' };
  for (const name of ['after', 'except', 'filter', 'limit', 'maxModRevision']) {
    const options = untyped({ [name]: 1 });
    await rejects(etcd.delete(all, options), /deletes the whole range/);
    await rejects(etcd.txn().then(etcd.at(all).delete()).commit(options), /a transaction has no option/);
  }
  for (const name of ['maxModRevision', 'delayMs', 'timeLimitMs']) {
    const [options, rejection] = [untyped({ [name]: 1 }), new RegExp(`has no option '${name}'`)];
    await rejects(etcd.delete('a', options), rejection);
    await rejects(etcd.put('a', '', options), rejection);
    await rejects(etcd.update('a', unexpected, options), rejection);
    await rejects(etcd.stm(unexpected, options), rejection);
  }
});

test('at, close, auth and dns reject unknown names, and the methods still serve as callbacks', async () => {
  const indexed = etcd.collection('a/', undefined, { indexes: { all: { by: String } } });
  for (const keys of [etcd, indexed]) {
    throws(() => Reflect.apply(keys.at, keys, ['a', { ttl: 1 }]), /at has no option 'ttl'/);
    doesNotThrow(() => Reflect.apply(keys.at, keys, ['a', 0, ['a']]));
  }
  const client = connect('127.0.0.1:1');
  await rejects(Reflect.apply(client.close, client, [{ force: true }]), /close has no option 'force'/);
  await Reflect.apply(client.close, client, [new Event('abort')]);
  throws(() => connect('127.0.0.1:1', untyped({ auth: { token: 'a', ttl: 1 } })), /auth has no option 'ttl'/);
  throws(() => connect('127.0.0.1:1', untyped({ dns: { servers: [] } })), /dns must be a Resolver/);
});

test('ttlSeconds must be positive, and excludes another lease', async () => {
  for (const ttlSeconds of [0, -1, Number.NaN, '5', null])
    await rejects(etcd.put('a', '', untyped({ ttlSeconds })), /must be a positive number/);
  await rejects(etcd.put('a', '', { ttlSeconds: 5, lease: 1n }), /cannot be combined/);
});

test('one object of options can serve several calls', () => {
  const shared = { timeoutMs: 1, signal: undefined, lease: 1n, previous: true, ttlSeconds: 1, label: undefined };
  for (const check of [checkPutOptions, checkDeleteOptions, checkLockOptions]) doesNotThrow(() => check(shared));
});

test('connect takes only its own options, and no other call takes them', async () => {
  for (const name of ['prefix', 'timeoutMs', 'ttlSeconds', 'user', 'hosts'])
    throws(() => connect('127.0.0.1:1', untyped({ [name]: 'a' })), new RegExp(`connect has no option '${name}'`));
  throws(() => connect(untyped({ srv: 'example.org', namespace: 'a/' })), /no option 'namespace'/);
  throws(() => connect('127.0.0.1:1', untyped({ tls: { caFile: 'a' } })), /tls has no option 'caFile'/);
  await rejects(etcd.put('a', '', untyped({ namespace: 'a/' })), /put has no option 'namespace': it takes ttlSeconds/);
});

test('an unknown order, sort target or kind of change is refused', async () => {
  const all = { prefix: '' };
  await rejects(
    etcd.list(all, untyped({ order: 'desc' })),
    /order must be one of 'ascending', 'descending', not 'desc'/,
  );
  await rejects(etcd.list(all, untyped({ sortBy: 'version', order: 'asc' })), /order must be one of/);
  await rejects(etcd.list(all, untyped({ sortBy: 'mod' })), /sortBy must be one of/);
  throws(() => etcd.watch('a', untyped({ only: 'PUT' })), /only must be one of 'put', 'delete', not 'PUT'/);
});

test('a prefix is a range, and not an option', async () => {
  const options = untyped({ prefix: true });
  await rejects(etcd.get('a', options), /has no option 'prefix'/);
  await rejects(etcd.list('a', options), /has no option 'prefix'/);
  await rejects(etcd.delete('a', options), /has no option 'prefix'/);
  throws(() => etcd.watch('a', options), /has no option 'prefix'/);
  doesNotThrow(() => etcd.at('a').delete(untyped({ prefix: 'a/' })));
});

test('a number, a callback or a signal does not pass for options', async () => {
  await rejects(etcd.put('a', '', untyped(60)), /options of put must be an object, not a number/);
  await rejects(etcd.lock('a', untyped(unexpected)), /must be an object, not a function/);
  await rejects(etcd.lock('a', untyped(new AbortController().signal)), /pass the signal as \{ signal \}/);
  await rejects(etcd.lock('a', untyped({ timeout: 5 })), /did you mean 'timeoutMs'/);
  throws(() => etcd.watch('a', untyped(unexpected)), /must be an object, not a function/);
});

test('a lock needs a name', async () => {
  await rejects(async () => etcd.lock(untyped(undefined)), /lock or election name must be a string, not undefined/);
  await rejects(async () => etcd.election(untyped({})).campaign('a'), /must be a string, not object/);
});

test('a time limit must be a number', async () => {
  await using real = connect('127.0.0.1:1');
  for (const timeoutMs of [Number.NaN, untyped('5s')]) {
    await rejects(real.get('a', { timeoutMs }), /^TypeError: timeoutMs must be a number of milliseconds/);
    await rejects(real.lock('a', { timeoutMs }), /^TypeError: timeoutMs must be a number of milliseconds/);
  }
  throws(() => connect('127.0.0.1:1', untyped({ requestTimeoutMs: '5s' })), /requestTimeoutMs must be a number/);
});

test('an interceptor of the wrong shape is refused at once', () => {
  throws(() => connect('127.0.0.1:1', untyped({ interceptors: [() => {}] })), /an interceptor must have the form/);
});
