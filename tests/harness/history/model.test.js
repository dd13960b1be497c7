// Proves: the model answers like etcd where the rules are not obvious. The suite `mixed` compares it with Go etcd.
import { deepEqual, equal } from 'node:assert/strict';
import { test } from 'node:test';
import { Model } from './model.js';

const a = { key: 'a', value: 'x', lease: '9007199254740993', createRevision: 2, modRevision: 2, version: 1 };
const b = { key: 'b', value: 'y', createRevision: 2, modRevision: 2, version: 1 };
const all = { key: '\0', rangeEnd: '\0' };
const model = new Model();
model.advance([{ kv: b }, { kv: a }]);
const responseTo = (request) => model.predict(request).response;

test('a range counts all keys, whatever it leaves out', () => {
  const header = { revision: 2 };
  const kvs = [{ key: 'a', createRevision: 2, modRevision: 2, version: 1 }];
  deepEqual(responseTo({ requestRange: { ...all, limit: 1, keysOnly: true } }), { header, count: 2, more: true, kvs });
  deepEqual(responseTo({ requestRange: { ...all, countOnly: true } }), { header, count: 2 });
});

test('a put can keep the lease, and returns the previous value', () => {
  const { response, events } = model.predict({ requestPut: { key: 'a', value: 'z', ignoreLease: true, prevKv: true } });
  deepEqual(response, { header: { revision: 3 }, prevKv: a });
  deepEqual(events, [{ kv: { ...a, value: 'z', modRevision: 3, version: 2 }, prevKv: a }]);
});

test('a comparison holds for every key of its range, and no value of a missing key compares', () => {
  const holds = (compare) => responseTo({ requestTxn: { compare: [compare] } }).succeeded === true;
  equal(holds({ ...all, target: 3, result: 1, value: 'w' }), true);
  equal(holds({ ...all, target: 3, result: 1, value: 'x' }), false);
  equal(holds({ key: 'a', target: 4, result: 1, lease: '9007199254740992' }), true);
  equal(holds({ key: 'c', version: 0 }), true);
  equal(holds({ key: 'c', target: 3, result: 3, value: 'x' }), false);
});

test('a transaction reads its own writes, but compares the state before them, and a prediction changes nothing', () => {
  const nested = { compare: [{ key: 'a', version: 1 }], success: [{ requestRange: all }] };
  const header = { revision: 3 };
  deepEqual(responseTo({ requestTxn: { success: [{ requestDeleteRange: all }, { requestTxn: nested }] } }).responses, [
    { responseDeleteRange: { header, deleted: 2 } },
    { responseTxn: { header: {}, succeeded: true, responses: [{ responseRange: { header } }] } },
  ]);
  deepEqual(model.scan(), [a, b]);
});
