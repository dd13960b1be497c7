// Proves: whatever encoding a client chooses, the filter passes on the request that a decoder would encode again. It
// rejects what is malformed, and what has too many operations.
import { deepEqual, equal, ok } from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { test } from 'node:test';
import { type DescMethod, toBinary } from '@bufbuild/protobuf';
import { methodDemands } from '../../auth/demands.js';
import { type Bytes, concatBytes, noBytes, utf8 } from '../../base/bytes.js';
import { forSeeds } from '../../base/fixtures/seeds.js';
import { Auth, Cluster, KV, Maintenance } from '../../gen/etcdserverpb/rpc_pb.js';
import { randomMessage } from '../../server/fixtures/random-message.js';
import { unusualEncoding } from '../../server/fixtures/unusual-encoding.js';
import { errors } from '../errors.js';
import { Writer } from '../proto/writer.js';
import { decodeGenerated } from './generated.js';
import { RequestFilter, singleRequestMethods } from './request-filter.js';

const filter = (method: DescMethod, bytes: Bytes, elementsMax = 1000) =>
  new RequestFilter(method, { elementsMax }).apply(concatBytes([utf8('ab'), bytes, utf8('c')]), 2, 2 + bytes.length);

function field(tag: number, ...parts: Bytes[]): Bytes {
  const [writer, content] = [new Writer(), concatBytes(parts)];
  writer.bytesField(tag, content, 0, content.length);
  return writer.copy();
}

const times = (count: number, bytes: Bytes) => concatBytes(Array.from({ length: count }, () => bytes));
const hex = (bytes: Bytes) => Buffer.from(bytes).toString('hex');

test('every request keeps its meaning, and loses everything unusual', () => {
  let changed = 0;
  forSeeds(60, (random) => {
    for (const method of singleRequestMethods.values()) {
      const canonical = toBinary(method.input, randomMessage(random, method.input));
      equal(filter(method, canonical), undefined, `${method.name} ${hex(canonical)}`);
      const unusual = unusualEncoding(random, method.input, canonical);
      const result = filter(method, unusual);
      if (result === undefined) {
        // Only order and padding differ, so nothing may be lost in a round trip.
        const decoded = decodeGenerated(method.input, unusual, 0, unusual.length);
        ok(decoded.ok);
        equal(hex(toBinary(method.input, decoded.message)), hex(canonical), `${method.name} ${hex(unusual)}`);
      } else {
        ok(result instanceof Uint8Array);
        equal(hex(result), hex(canonical), `${method.name} ${hex(unusual)}`);
        changed++;
      }
    }
  });
  ok(changed > 0);
});

test('every method of a member has a filter, except the two that take a stream', () => {
  deepEqual(
    Object.keys(methodDemands)
      .filter((path) => !singleRequestMethods.has(path))
      .sort(),
    ['/etcdserverpb.Lease/LeaseKeepAlive', '/etcdserverpb.Watch/Watch'],
  );
});

test('each kind of unusual field is enough for a request to be encoded again', () => {
  const key = field(0x0a, utf8('k'));
  const extras = {
    'an empty range_end': field(0x12),
    'an empty range_end with a padded length': Uint8Array.of(0x12, 0x80, 0),
    'a false prev_kv': Uint8Array.of(0x18, 0),
    'a second key': key,
    'a prev_kv that is a string': field(0x1a, utf8('1')),
    'an unknown field': Uint8Array.of(0x78, 1),
  };
  const inTxn = (deletion: Bytes) => field(0x12, field(0x22, field(0x1a, field(0x1a, deletion))));
  for (const [name, extra] of Object.entries(extras)) {
    deepEqual(filter(KV.method.deleteRange, concatBytes([key, extra])), key, name);
    deepEqual(filter(KV.method.txn, inTxn(concatBytes([key, extra]))), inTxn(key), name);
  }
  deepEqual(filter(KV.method.txn, field(0x12, field(0x0a, key), field(0x12, key))), field(0x12, field(0x12, key)));
});

test('the deepest transaction that is permitted is encoded again, and a deeper one is rejected', () => {
  const nest = (depth: number, deletion: Bytes) => {
    let txn = field(0x12, field(0x1a, deletion));
    for (let level = 1; level < depth; level++) txn = field(0x12, field(0x22, txn));
    return txn;
  };
  const key = field(0x0a, utf8('k'));
  const unusual = concatBytes([key, field(0x12), field(0x7a, new Uint8Array(20_000))]);
  deepEqual(filter(KV.method.txn, nest(1000, unusual), 10_000), nest(1000, key));
  equal(filter(KV.method.txn, nest(1001, unusual), 10_000), errors.tooManyOps);
  deepEqual(filter(KV.method.txn, nest(5000, key), 10_000), {
    code: 13,
    text: 'grpc: error unmarshalling request: proto: exceeded maximum recursion depth',
  });
});

test('that fits on the stack of a new process too, whose frames are larger', () => {
  const flags = ['--no-opt', '--no-maglev', '--no-sparkplug', '--test-name-pattern=^the deepest'];
  const output = execFileSync(process.execPath, [...flags, import.meta.filename], { env: {}, encoding: 'utf8' });
  ok(output.includes('pass 1'), output);
});

test('the elements of all lists count together', () => {
  const txn = (compares: number) =>
    concatBytes([times(compares, field(0x0a)), field(0x1a, field(0x22, times(499, field(0x12))))]);
  equal(filter(KV.method.txn, txn(500)), undefined);
  equal(filter(KV.method.txn, txn(501)), errors.tooManyOps);
  equal(filter(Cluster.method.memberAdd, times(1001, field(0x0a))), errors.requestTooLarge);
});

test('a malformed request is rejected, also where a later field would replace the bad one', () => {
  const textOf = (method: DescMethod, bytes: Bytes) => (filter(method, bytes) as { text: string }).text;
  const overwrittenName = concatBytes([field(0x0a, Uint8Array.of(0xff)), field(0x0a, utf8('ada'))]);
  ok(textOf(Auth.method.userGet, overwrittenName).endsWith('invalid UTF-8'));
  const overwrittenPut = field(0x12, field(0x12, Uint8Array.of(0x0a, 5)), field(0x0a));
  ok(textOf(KV.method.txn, overwrittenPut).endsWith('invalid wire-format data'));
});

test('a status request keeps the field that asks for the exact quota', () => {
  const exact = Uint8Array.of(0xc0, 0x3e, 1);
  equal(filter(Maintenance.method.status, exact), undefined);
  deepEqual(filter(Maintenance.method.status, concatBytes([Uint8Array.of(8, 1), exact])), exact);
  deepEqual(filter(Maintenance.method.alarm, exact), noBytes);
});
