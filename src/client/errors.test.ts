// Proves: an error says where in the program it happened, for which key, and whether the call may have been applied.
import { deepEqual, equal, match, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { startTestedClient } from '../host/fixtures/member.js';
import { Relay } from '../testing/relay.js';
import { failure } from './fixtures/failure.js';
import { connect } from './index.js';

const { member, etcd } = await startTestedClient();

test('the stack leads to the caller, and the message names the key', async () => {
  async function saveInvoice() {
    await etcd.put('invoices/17', 'x'.repeat(1_600_000));
  }
  async function saveBoth() {
    const put = etcd.at('invoices/18').put('x'.repeat(1_600_000));
    await etcd.txn().then(put).commit();
  }
  const one = await failure(saveInvoice());
  match(one.stack ?? '', /at async saveInvoice/);
  equal(one.message, `etcdserver: request is too large (Put "invoices/17" at ${member.clientUrl})`);
  const other = await failure(saveBoth());
  match(other.stack ?? '', /at async saveBoth/);
  match(other.message, /\(Txn "invoices\/18" at /);
  deepEqual([one.is('requestTooLarge'), one.is('outcomeUnknown')], [true, false]);
});

test('a write whose answer does not come has an unknown outcome, and all else has not', async () => {
  using relay = await Relay.to(member.clientUrl);
  const client = connect(relay.url);
  await client.put('a', '1');
  relay.mute();
  const timeout = { timeoutMs: 50 };
  const put = await failure(client.put('a', '2', timeout));
  const read = await failure(client.get('a', timeout));
  const readInTxn = await failure(client.txn().then(client.at('a').get()).commit(timeout));
  const closed = failure(client.put('a', '3'));
  await new Promise(setImmediate);
  await client.close();
  const after = await failure(client.put('a', '4'));
  deepEqual(
    [put, read, readInTxn, await closed, after].map((error) => error.is('outcomeUnknown')),
    [true, false, false, true, false],
  );
  ok((await closed).is('clientClosed') && after.is('clientClosed'));

  await using nobody = connect('http://127.0.0.1:1', { dialTimeoutMs: 50 });
  const unsent = await failure(nobody.put('a', '5'));
  deepEqual([unsent.is('unreachable'), unsent.is('outcomeUnknown')], [true, false]);
});
