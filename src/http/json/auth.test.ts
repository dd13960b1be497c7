// Proves: every path refuses exactly the callers that the same method refuses over gRPC. Tokens come from headers, and
// a certificate makes nobody a user here.
import { deepEqual, equal, match, notEqual } from 'node:assert/strict';
import { test } from 'node:test';
import { fromJson, type JsonValue } from '@bufbuild/protobuf';
import { methodDemands } from '../../auth/demands.js';
import { type JsonCall, JsonClient } from '../../server/fixtures/json-client.js';
import { MemoryServers } from '../../server/fixtures/memory-servers.js';
import { gatewayPaths, methodPathOf } from './paths.js';

const key = 'YQ==';
const leader = { name: key, key, rev: '1', lease: '1' };

/** Requests that are valid, so that only the caller decides. For all others, an empty one will do. */
const requests: Readonly<Record<string, JsonValue>> = {
  '/v3/kv/range': { key },
  '/v3/kv/put': { key },
  '/v3/kv/deleterange': { key },
  '/v3/kv/txn': { success: [{ request_put: { key } }] },
  '/v3/watch': { create_request: { key } },
  '/v3/lease/grant': { TTL: '60' },
  '/v3/lease/revoke': { ID: '1' },
  '/v3/kv/lease/revoke': { ID: '1' },
  '/v3/lease/keepalive': { ID: '1' },
  '/v3/lease/timetolive': { ID: '1', keys: true },
  '/v3/kv/lease/timetolive': { ID: '1', keys: true },
  '/v3/cluster/member/add': { peerURLs: ['http://a:1'] },
  '/v3/maintenance/alarm': { action: 'ACTIVATE', alarm: 'NOSPACE' },
  '/v3/auth/user/add': { name: 'eve', password: 'eve' },
  '/v3/auth/role/add': { name: 'eve' },
  '/v3/auth/role/grant': { name: 'eve', perm: { key } },
  '/v3/lock/lock': { name: key, lease: '1' },
  '/v3/lock/unlock': { key },
  '/v3/election/campaign': { name: key, lease: '1' },
  '/v3/election/proclaim': { leader },
  '/v3/election/leader': { name: key },
  '/v3/election/observe': { name: key },
  '/v3/election/resign': { leader },
};

/** A server with a key that is attached to lease 1, and with the user bob, who has no permissions. */
function secured() {
  const servers = new MemoryServers(1, { usersByCertificate: true });
  const client = new JsonClient(servers);
  client.post('/v3/lease/grant', { ID: '1', TTL: '600' });
  client.post('/v3/kv/put', { key, lease: '1' });
  servers.enableAuth('bob');
  return { servers, client };
}

/** The code and text of an error. Watches report theirs in a message. */
function errorOf(call: JsonCall): unknown {
  const [first] = call.body === '' ? [] : call.lines;
  return first?.error ?? first?.result?.cancel_reason ?? (first?.code === undefined ? undefined : first);
}

for (const [path, method] of Object.entries(gatewayPaths)) {
  const demand = methodDemands[methodPathOf(method)];
  if (demand === 'nothing') continue;
  test(`${path} demands ${demand}`, () => {
    const { servers, client } = secured();
    const { store } = servers.member(1).assembled;
    const before = store.revision;
    const json = requests[path] ?? {};
    for (const token of [undefined, 'invalid.1', servers.login(1, 'bob')]) {
      const headers = token === undefined ? {} : { authorization: token };
      const call = client.open(path, headers).say(json).finish();
      const same = servers.call(1, method, { ...fromJson(method.input, json) }, token);
      servers.pass(500);
      const { error } = same;
      const [response] = same.responses as { cancelReason?: string }[];
      if (error === undefined || error === '') deepEqual(errorOf(call), response?.cancelReason || undefined);
      else deepEqual(errorOf(call), { code: same.status?.code, message: error });
      if (token === 'invalid.1' && !path.endsWith('observe')) notEqual(errorOf(call), undefined);
    }
    equal(store.revision, before);
  });
}

test('a token is accepted with and without its scheme, and as metadata', () => {
  const { client } = secured();
  const { token } = client.post('/v3/auth/authenticate', { name: 'root', password: 'root' }).json;
  const places = [{ authorization: token }, { authorization: `Bearer ${token}` }, { 'grpc-metadata-token': token }];
  for (const headers of places) equal(client.post('/v3/kv/range', { key }, headers).json.count, '1');
  const rejected = client.post('/v3/kv/range', { key }, { authorization: 'Bearer nobody.1' });
  deepEqual([rejected.status, rejected.headers['WWW-Authenticate']], [401, 'etcdserver: invalid auth token']);
});

test('a certificate makes nobody a user', () => {
  const { servers, client } = secured();
  const root = { commonName: 'root', secure: true };
  const errorText = 'CommonName of client sending a request against gateway will be ignored and not used as expected\n';
  for (const headers of [
    {},
    { authorization: servers.login(1, 'root') },
    { connection: 'upgrade', upgrade: 'websocket' },
  ]) {
    for (const path of ['/v3/kv/range', '/v3/watch', '/v3/nothing']) {
      const call = client.open(path, headers, root).say({ key }).finish();
      deepEqual([call.status, call.body], [400, errorText]);
    }
  }
  const nameless = client.open('/v3/kv/range', {}, { commonName: '', secure: true }).say({ key }).finish();
  servers.pass(100);
  equal(nameless.json.message, 'etcdserver: user name is empty');
});

test('a certificate names the user of the dashboard, unless another page or a proxy asks', () => {
  const { servers, client } = secured();
  const page = { 'quorate-dashboard': '1', accept: '*/*', 'sec-fetch-site': 'same-origin' };
  const response = (commonName: string, headers: Record<string, string>) => {
    const call = client.open('/v3/kv/range', headers, { commonName, secure: true }).say({ key }).finish();
    servers.until(() => call.ended, 'the answer');
    return call.status === 200 ? call.json.count : call.body;
  };
  equal(response('root', page), '1');
  match(response('bob', page), /permission denied/);
  match(response('root', { ...page, authorization: servers.login(1, 'bob') }), /permission denied/);
  for (const site of ['same-site', 'cross-site'])
    match(response('root', { ...page, 'sec-fetch-site': site }), /ignored/);
  match(response('root', { ...page, 'x-forwarded-for': '10.0.0.1' }), /user name is empty/);
});

test('a login that one member has checked tells its status, and no keys', () => {
  const { client } = secured();
  const logIn = (password: string) => client.post('/v3/auth/authenticate-locally', { name: 'root', password });
  match(logIn('wrong').body, /authentication failed/);
  const headers = { 'grpc-metadata-token': logIn('root').json.token };
  equal(client.post('/v3/maintenance/status', {}, headers).status, 200);
  equal(client.post('/v3/kv/range', { key, serializable: true }, headers).status, 401);
});

test('without users, certificates do not matter', () => {
  const servers = new MemoryServers(1, { usersByCertificate: true });
  const client = new JsonClient(servers);
  const call = client.open('/v3/kv/put', {}, { commonName: 'root', secure: true }).say({ key }).finish();
  servers.until(() => call.ended, 'a put');
  equal(call.status, 200);
});
