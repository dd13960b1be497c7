// Proves: requests in JSON get the responses of gRPC, and errors their HTTP status. Requests may be cut anywhere, and
// what is broken, endless or too large does no damage.
import { deepEqual, equal, match } from 'node:assert/strict';
import { test } from 'node:test';
import { methodDemands } from '../../auth/demands.js';
import { utf8 } from '../../base/bytes.js';
import { forSeeds } from '../../base/fixtures/seeds.js';
import { JsonClient, messageBytesMax } from '../../server/fixtures/json-client.js';
import { MemoryServers } from '../../server/fixtures/memory-servers.js';
import { gatewayPaths, methodPathOf } from './paths.js';

const base64 = (plain: string) => Buffer.from(plain).toString('base64');
const key = base64('a');

test('every method of etcd has a path, except two that its gateway lacks', () => {
  const reached = new Set(Object.values(gatewayPaths).map(methodPathOf));
  const missing = Object.keys(methodDemands).filter((path) => !reached.has(path) && !/^\/(grpc|quorate)\./.test(path));
  deepEqual(missing, ['/etcdserverpb.KV/RangeStream']);
});

test('puts and gets', () => {
  const client = new JsonClient(new MemoryServers(1));
  const put = client.post('/v3/kv/put', { key, value: base64('1') });
  deepEqual([put.status, put.headers['Content-Type']], [200, 'application/json']);
  equal(put.headers['Content-Length'], String(put.body.length));
  const { kvs, count } = client.post('/v3/kv/range', { key }).json;
  deepEqual([kvs[0].value, kvs[0].mod_revision, count], [base64('1'), '2', '1']);
});

test('errors', () => {
  const client = new JsonClient(new MemoryServers(1));
  const errorOf = (path: string, json: unknown) => {
    const { status, body } = client.post(path, json);
    return `${status} ${body}`;
  };
  equal(errorOf('/v3/nothing', {}), '404 {"code":5,"message":"Not Found"}');
  equal(errorOf('/v3/kv/put', {}), '400 {"code":3,"message":"etcdserver: key is not provided"}');
  equal(errorOf('/v3/lease/revoke', { ID: 9 }), '404 {"code":5,"message":"etcdserver: requested lease not found"}');
  equal(errorOf('/v3/kv/put', '{"key":'), '400 {"code":3,"message":"unexpected EOF"}');
  match(errorOf('/v3/kv/put', '{b'), /looking for beginning of object key string/);
  const got = client.open('/v3/kv/put', {}, { method: 'GET' }).finish();
  deepEqual([got.status, got.json], [501, { code: 12, message: 'Method Not Allowed' }]);
});

test('a request may be cut anywhere', () => {
  const servers = new MemoryServers(1);
  const client = new JsonClient(servers);
  forSeeds(50, (random) => {
    const value = base64(`Grüße ${random.uint32()}`);
    const bytes = utf8(JSON.stringify({ unknown: 'ü', key, value }));
    const call = client.open('/v3/kv/put');
    for (let at = 0, end = 0; at < bytes.length; at = end) {
      end = at + 1 + random.below(bytes.length - at);
      call.send(bytes.slice(at, end));
    }
    call.finish();
    servers.until(() => call.ended, 'a put');
    equal(client.post('/v3/kv/range', { key }).json.kvs[0].value, value);
  });
});

test('what exceeds the limit is not kept', () => {
  const client = new JsonClient(new MemoryServers(1));
  const call = client.open('/v3/kv/put').say('{"value":"');
  for (let i = 0; i < 100; i++) call.say('A'.repeat(messageBytesMax / 10));
  call.say('"}').finish();
  equal(call.status, 429);
  match(call.json.message, /^grpc: received message larger than max \(\d+ vs\. 1048576\)$/);
});

test('a client that leaves before its request is complete changes nothing', () => {
  const servers = new MemoryServers(1);
  const client = new JsonClient(servers);
  client.open('/v3/kv/put').say({ key }).leave();
  servers.pass(1000);
  equal(client.post('/v3/kv/range', { key }).json.kvs, undefined);
});

test('a deadline ends a request that waits', () => {
  const servers = new MemoryServers(1);
  const client = new JsonClient(servers);
  const name = base64('lock');
  client.post('/v3/lock/lock', { name });
  const second = client.open('/v3/lock/lock', { 'grpc-timeout': '5S' }).say({ name }).finish();
  servers.pass(4000);
  client.gateway.tick(servers.nowMs);
  equal(second.ended, false);
  servers.pass(2000);
  client.gateway.tick(servers.nowMs);
  deepEqual([second.status, second.json.message], [504, 'context deadline exceeded']);
});

test('a lock that was waited for stays held when its connection closes after the response', () => {
  const servers = new MemoryServers(1);
  const client = new JsonClient(servers);
  const name = base64('lock');
  const earlier = client.post('/v3/lock/lock', { name });
  const first = client.open('/v3/lock/lock').say({ name }).finish();
  servers.pass(500);
  client.post('/v3/lock/unlock', { key: earlier.json.key });
  servers.until(() => first.ended, 'the lock');
  first.halfClose();
  first.leave();
  const second = client.open('/v3/lock/lock').say({ name }).finish();
  servers.pass(2000);
  equal(second.ended, false);
  equal(client.post('/v3/kv/range', { key: first.json.key }).json.count, '1');
});
