// Proves: a transaction that is built in steps does what it reads as, or throws before anything is sent.
import { deepEqual, equal, rejects, throws } from 'node:assert/strict';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { startTestedClient } from '../../host/fixtures/member.js';
import type { Operation, Txn } from '../index.js';

const { etcd: root } = await startTestedClient();

function setUp(name: string) {
  const etcd = root.namespace(`${name}/`);
  const keys = async () => (await etcd.list()).pairs.map(({ key }) => key);
  return { etcd, keys, put: (key: string) => etcd.at(key).put(''), never: etcd.at('absent').version.equals(1) };
}

test('a step whose result is discarded makes every commit throw', async () => {
  const { etcd, keys, put, never } = setUp('discarded');
  const steps: ((txn: Txn) => unknown)[] = [
    (txn) => txn.if(never),
    (txn) => txn.then(put('a')),
    (txn) => txn.else(put('a')),
    (txn) => txn.if(never).then(put('a')),
  ];
  for (const step of steps) {
    const txn = etcd.txn();
    step(txn);
    const lost = /^TypeError: the result of (if|then|else)\(\) was not used/;
    await rejects(txn.commit(), lost);
    await rejects(txn.then(put('b')).commit(), lost);
    await rejects(txn.if().then(put('b')).commit(), lost);
    await rejects(etcd.txn().then(txn).commit(), lost);
  }
  deepEqual(await keys(), []);
});

test('steps in a chain or a loop add up', async () => {
  const { etcd, keys, put, never } = setUp('chain');
  let txn: Txn<Operation<unknown>[]> = etcd.txn();
  for (const key of ['a', 'b']) txn = txn.then(put(key));
  equal((await txn.commit()).results.length, 2);
  await etcd.txn().if(never).if().else(put('c')).else(put('d')).commit();
  deepEqual(await keys(), ['a', 'b', 'c', 'd']);
});

test('branches of a shared start stay apart, and can be committed again', async () => {
  const { etcd, keys, put, never } = setUp('shared');
  const start = etcd.txn().if(etcd.at('absent').version.equals(0));
  const [failing, first] = [start.if(never).then(put('never')), start.then(put('a'))];
  await Promise.all([failing.commit(), first.commit()]);
  for (const txn of [failing, first]) equal((await txn.commit()).succeeded, txn === first);
  const [second, third] = [start.then(put('b')), start.then(put('c'))];
  await Promise.all([third.commit(), second.commit()]);
  const [fourth, fifth] = [start.then(put('d')), start.then(put('e'))];
  await etcd.txn().then(fifth, fourth).commit();
  deepEqual((await start.commit()).results, []);
  deepEqual(await keys(), ['a', 'b', 'c', 'd', 'e']);
  deepEqual([(await etcd.get('a'))?.version, (await etcd.get('b'))?.version], [2, 1]);
});

test('a list, a boolean or a promise is no condition or operation', async () => {
  const { etcd, put, never } = setUp('arguments');
  for (const wrong of [[never], false, undefined]) throws(() => etcd.txn().if(wrong as never), /if takes conditions/);
  for (const wrong of [[put('a')], Promise.resolve()]) throws(() => etcd.txn().then(wrong as never), /then takes/);
  await rejects(async () => etcd.txn() as never, /awaited without commit/);
});

test('a chain that fails or waits halfway does not affect the others from its start', async () => {
  const { etcd, keys, put } = setUp('halfway');
  const always = etcd.at('absent').version.equals(0);
  const start = etcd.txn().if(always);
  const invalid = () => etcd.at('never').put(undefined as never);
  throws(() => start.if(always).then(invalid()), /a value/);
  throws(() => start.then(put('never')).else(invalid()), /a value/);
  throws(() => start.else(put('never')).if(etcd.at('never').value.equals(undefined as never)), /a value/);
  const handle = async (key: Promise<string>, options: unknown = {}) =>
    start
      .if(always)
      .then(put(await key))
      .commit((await options) as object);
  const first = handle(Promise.resolve('a'), sleep(20, {}));
  await Promise.all([first, handle(sleep(20, 'b')), handle(sleep(5, 'c'))]);
  deepEqual(await keys(), ['a', 'b', 'c']);
});

test('a step that is added too late makes the commit throw', async () => {
  const { etcd, keys, put, never } = setUp('late');
  for (const late of [
    (txn: Txn) => txn.if(never),
    (txn: Txn) => txn.else(put('b')),
    (txn: Txn) => txn.then(put('b')),
    (txn: Txn) => txn.if().then(put('b')),
  ]) {
    const txn = etcd.txn();
    const write = txn.if().then(put('a'));
    late(txn);
    await rejects(write.commit(), /the result of (if|then|else)\(\) was not used/);
  }
  const start = etcd.txn().then(put('c'));
  for (const conditions of [[never], []]) await start.if(...conditions).commit();
  deepEqual(await keys(), ['c']);
});
