// Proves: /members/hashkv responds to other members exactly like etcd's hashKVHandler, and never throws.
import { deepEqual, equal } from 'node:assert/strict';
import { test } from 'node:test';
import { noBytes, text, utf8 } from '../base/bytes.js';
import type { ClusterId } from '../base/ids.js';
import { silentLogger } from '../base/logger.js';
import type { HashKvResult } from '../repair/hashes/kv-hasher.js';
import { decodeHashKvResponse, encodeHashKvRequest } from '../wire/messages/hash-kv-json.js';
import { hashKvHandler } from './hash-kv-peers.js';
import type { HttpResponse } from './message.js';

function ask(body: string, result: HashKvResult, cluster = '', method = 'GET') {
  let response: HttpResponse | undefined;
  let requested: number | undefined;
  const hashing = {
    hashKv(revision: number, done: (result: HashKvResult) => void) {
      requested = revision;
      done(result);
    },
  };
  const headers = { 'x-etcd-cluster-id': cluster };
  const request = { method, path: '/members/hashkv', query: '', host: '', headers, body: utf8(body), secure: false };
  hashKvHandler({ clusterId: 0xc1n as ClusterId, hashing, log: silentLogger })(request, (each) => {
    response = each;
  });
  const shown = response?.body;
  return {
    requested,
    headers: response?.headers,
    said: `${response?.status} ${typeof shown === 'string' ? shown : text(shown ?? noBytes)}`,
  };
}

const found: HashKvResult = { ok: true, hash: 1111663510, compactRevision: 23, revision: 35, current: 36 };

test('a hash', () => {
  const { requested, headers, said } = ask('{"revision":35}', found, 'c1');
  equal(requested, 35);
  equal(said, '200 {"header":{"revision":36},"hash":1111663510,"compact_revision":23,"hash_revision":35}');
  deepEqual(headers, { 'X-Etcd-Cluster-ID': 'c1', 'Content-Type': 'application/json' });
  deepEqual(decodeHashKvResponse(utf8(said.slice(4))), {
    hash: 1111663510,
    compactRevision: 23,
    revision: 35,
    current: 36,
  });
  equal(text(encodeHashKvRequest(0)), '{}');
  const { said: bare } = ask('{}', { ok: true, hash: 0, compactRevision: 0, revision: 0, current: 0 });
  equal(bare, '200 {"header":{}}');
});

test('bodies that Go accepts, and those that it refuses', () => {
  equal(ask('{}', found).requested, 0);
  equal(ask('null', found).requested, 0);
  equal(ask('{"Revision":7,"other":[1]}', found).requested, 7);
  equal(ask('{"revision":9223372036854775807}', found).requested, Number.MAX_SAFE_INTEGER);
  const negative = ask('{"revision":-3}', found);
  equal(negative.requested, -3);
  equal(negative.said.endsWith('"hash_revision":-3}'), true);
  for (const body of ['', '{', '[]', '7', '{"revision":"7"}', '{"revision":1.5}', '{"revision":[1]}', '\0']) {
    equal(ask(body, found).said, '400 error unmarshalling request\n', body);
  }
});

test('refusals', () => {
  equal(ask('{}', found, 'c2').said, '412 cluster ID mismatch\n');
  equal(ask('{}', { ok: false, error: 'compacted' }).said, '400 mvcc: required revision has been compacted\n');
  equal(ask('{}', { ok: false, error: 'futureRevision' }).said, '400 mvcc: required revision is a future revision\n');
  equal(ask('{}', found, '', 'POST').said, '405 Method Not Allowed\n');
});
