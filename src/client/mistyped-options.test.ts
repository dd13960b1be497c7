// Proves: a mistyped range or option that would do harm is refused before anything is sent, and others are accepted.
import { doesNotThrow, rejects, throws } from 'node:assert/strict';
import { test } from 'node:test';
import { connect, Etcd } from './index.js';
import { checkConnectOptions, checkDeleteOptions, checkLockOptions, checkPutOptions } from './mistyped-options.js';

const unexpected = (): never => {
  throw new Error('a request was sent');
};
const etcd = new Etcd({ call: unexpected, open: unexpected, close() {} });
/** As in JavaScript, where no compiler objects. */
const untyped = (value: unknown) => value as never;

test('a range has only prefix, from and to', async () => {
  const range = untyped({ from: 'a', end: 'c' });
  const refusal = /^TypeError: a range has no property 'end'/;
  await rejects(etcd.delete(range), refusal);
  await rejects(etcd.list(range), refusal);
  await rejects(etcd.auth.grantPermission('role', 'readwrite', range), refusal);
  await rejects(etcd.mirror(range).ready, refusal);
  throws(() => etcd.watch(range), refusal);
  throws(() => etcd.at(range), refusal);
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
  throws(() => etcd.at('a').put('', untyped({ ttlSeconds: 5 })), /in a transaction/);
});

test('ttlSeconds must be positive, and excludes another lease', async () => {
  for (const ttlSeconds of [0, -1, Number.NaN, '5', null])
    await rejects(etcd.put('a', '', untyped({ ttlSeconds })), /must be a positive number/);
  await rejects(etcd.put('a', '', { ttlSeconds: 5, lease: 1n }), /cannot be combined/);
});

test('one object of options can serve several calls', () => {
  const shared = { timeoutMs: 1, signal: undefined, lease: 1n, previous: true, ttlSeconds: 1, label: 'x', user: 'ada' };
  for (const check of [checkPutOptions, checkDeleteOptions, checkLockOptions, checkConnectOptions])
    doesNotThrow(() => check(shared));
});
