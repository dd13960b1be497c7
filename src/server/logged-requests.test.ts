// Proves: a member logs every request in canonical form, and logs no transaction that has too many operations. An entry
// that is in the log already is applied as it is.
import { deepEqual, equal, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { create, type DescMethod, type MessageInitShape, toBinary } from '@bufbuild/protobuf';
import { requestField } from '../apply/request-field.js';
import { type Bytes, concatBytes, utf8 } from '../base/bytes.js';
import { forSeeds } from '../base/fixtures/seeds.js';
import { Auth, Cluster, KV, Lease, Maintenance } from '../gen/etcdserverpb/rpc_pb.js';
import { Writer } from '../wire/proto/writer.js';
import { MemoryServers, TypedCall } from './fixtures/memory-servers.js';
import { unusualEncoding } from './fixtures/unusual-encoding.js';

function send(servers: MemoryServers, method: DescMethod, bytes: Bytes) {
  const call = new TypedCall(servers.methods(1), method, undefined);
  call.write(bytes);
  servers.until(() => call.ended, method.name);
  return call;
}

const request = <Method extends DescMethod>(method: Method, fields: MessageInitShape<Method['input']>) =>
  [method, toBinary(method.input, create(method.input, fields))] as const;

function field(tag: number, ...parts: Bytes[]): Bytes {
  const [writer, content] = [new Writer(), concatBytes(parts)];
  writer.bytesField(tag, content, 0, content.length);
  return writer.copy();
}

const key = utf8('k');
const deletion = { request: { case: 'requestDeleteRange', value: { key } } } as const;

test('the log holds the same request, however the client has encoded it', () => {
  const requests = [
    request(KV.method.put, { key, value: key }),
    request(KV.method.deleteRange, { key }),
    request(KV.method.txn, {
      compare: [{ key }],
      failure: [{ request: { case: 'requestTxn', value: { success: [deletion] } } }],
    }),
    request(KV.method.compact, { revision: 2n }),
    request(Lease.method.leaseGrant, { ID: 7n, TTL: 60n }),
    request(Lease.method.leaseRevoke, { ID: 7n }),
    request(Maintenance.method.alarm, { action: 2, memberID: 5n, alarm: 1 }),
    request(Auth.method.userAdd, { name: 'ada', options: { noPassword: true } }),
    request(Auth.method.roleAdd, { name: 'r' }),
    request(Auth.method.roleGrantPermission, { name: 'r', perm: { key } }),
  ];
  forSeeds(20, (random) => {
    const servers = new MemoryServers(1);
    for (const [method, canonical] of requests) {
      // The unknown field makes sure that the request does not pass as it is, with its fields in another order.
      const unusual = concatBytes([unusualEncoding(random, method.input, canonical), Uint8Array.of(0x78, 1)]);
      equal(send(servers, method, unusual).error, '', method.name);
      const entry = servers
        .member(1)
        .batches.flatMap(({ entries }) => entries)
        .at(-1);
      const withLength = Buffer.from([canonical.length, ...canonical]);
      ok(Buffer.from(entry?.data ?? []).includes(withLength), method.name);
    }
  });
});

test('a wide transaction is rejected before it is logged, and applied if it is in the log', () => {
  const nested = (width: number, inner: Bytes) => concatBytes(new Array(width).fill(field(0x12, field(0x22, inner))));
  const put = field(0x12, field(0x12, field(0x0a, key), field(0x12, utf8('v'))));
  const txn = concatBytes([put, nested(4, nested(30, nested(30, nested(30, new Uint8Array()))))]);
  const servers = new MemoryServers(1);
  const logged = servers.member(1).batches.length;
  equal(send(servers, KV.method.txn, txn).error, 'etcdserver: too many operations in txn request');
  equal(servers.member(1).batches.length, logged);
  const outcomes = servers.member(1).propose(requestField.txn, txn);
  servers.until(() => outcomes.length > 0, 'the entry');
  deepEqual(servers.request(1, KV.method.range, { key }).responses[0]?.kvs[0]?.value, utf8('v'));
});

test('a large transaction is not checked for a caller without a login', () => {
  const servers = new MemoryServers(1);
  servers.enableAuth();
  const errorOf = (bytes: number) => {
    const put = field(0x12, field(0x12, field(0x0a, key), field(0x12, new Uint8Array(bytes))));
    return send(servers, KV.method.txn, concatBytes([put, put])).error;
  };
  equal(errorOf(10), 'etcdserver: duplicate key given in txn request');
  equal(errorOf(10_000), 'etcdserver: user name is empty');
});

test('no peer URL is logged that etcd cannot parse', () => {
  const servers = new MemoryServers(1);
  const ID = servers.member(1).id;
  const invalid = [
    '127.0.0.1:2380',
    'http://a b@host:2380',
    'http://a%zz@host:2380',
    'http://host:2380#%',
    'unix:///%g',
    'http://[fe80::1%25e|th0]:2380',
  ];
  for (const peerURLs of [[], ...invalid.map((url) => [url])]) {
    const error = 'etcdserver: given member URLs are invalid';
    equal(servers.request(1, Cluster.method.memberUpdate, { ID, peerURLs }).error, error, `${peerURLs}`);
    equal(servers.request(1, Cluster.method.memberAdd, { peerURLs, isLearner: true }).error, error, `${peerURLs}`);
  }
  equal(
    servers.request(1, Cluster.method.memberUpdate, { ID, peerURLs: ['http://a:b@[fe80::1%25eth0]:2380'] }).error,
    '',
  );
});
