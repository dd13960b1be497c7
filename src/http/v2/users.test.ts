// Proves: users and roles of the v2 API are there on all members, decide about keys, and cannot be read as keys.
// `tests/differential/v2` compares all of their endpoints with etcd.
import { deepEqual, equal, match } from 'node:assert/strict';
import { test } from 'node:test';
import { Auth } from '../../gen/etcdserverpb/rpc_pb.js';
import { MemoryCluster } from '../../server/fixtures/memory-cluster.js';
import { MemoryServers } from '../../server/fixtures/memory-servers.js';
import { requestV2, serveV2 } from '../../server/fixtures/v2-member.js';
import { privateRoot } from '../../v2/node.js';

const few = new MemoryCluster(3, { servesV2: true });
few.untilLeader();
let turn = 0;

/** Sends a request to one member after the other. The password of each user is its name. */
function send(method: string, target: string, { as = '', body = '', authorization = '' } = {}): string {
  few.settle();
  const headers = {
    ...(authorization !== '' && { authorization }),
    ...(as !== '' && { authorization: `Basic ${btoa(as.includes(':') ? as : `${as}:${as}`)}` }),
    ...(body !== '' && { 'content-type': 'application/json' }),
  };
  const response = requestV2(serveV2(few.member(1 + (turn++ % 3))), method, target, { headers, body });
  few.until(() => response.status > 0, `${method} ${target}`);
  return `${response.status} ${response.body}`;
}

const status = (response: string) => response.slice(0, 3);

test('users and roles decide once they are enabled', () => {
  equal(status(send('PUT', '/keys/app/a?value=1')), '201');
  equal(status(send('PUT', '/auth/users/root', { body: '{"user":"root","password":"root"}' })), '201');
  const ada = '{"user":"ada","password":"ada","roles":["app"]}';
  equal(status(send('PUT', '/auth/users/ada', { body: ada })), '200');
  const app = '{"role":"app","permissions":{"kv":{"read":["/app/*"],"write":["/app/a"]}}}';
  equal(status(send('PUT', '/auth/roles/app', { body: app })), '201');
  equal(status(send('PUT', '/auth/enable')), '200');
  const revoke = '{"role":"guest","revoke":{"kv":{"read":["/*"],"write":["/*"]}}}';
  equal(status(send('PUT', '/auth/roles/guest', { as: 'root', body: revoke })), '200');

  const as = (who: string) => ({ as: who });
  const tried = ['', 'ada', 'ada:wrong', 'none', 'root'].map((who) => [
    status(send('GET', '/keys/app/a', as(who))),
    status(send('PUT', '/keys/app/a?value=2', as(who))),
    status(send('PUT', '/keys/app/b?value=2', as(who))),
    status(send('GET', '/auth/users', as(who))),
  ]);
  const rejected = ['401', '401', '401', '401'];
  deepEqual(tried, [rejected, ['200', '200', '401', '401'], rejected, rejected, ['200', '200', '201', '200']]);
  for (const authorization of ['Basic a', 'Basic', 'Basic YQ==', 'Bearer x'])
    equal(status(send('GET', '/keys/app/a', { authorization })), '401', authorization);
  match(send('GET', '/keys/app/a?wait=true&waitIndex=4'), /^401 .*"errorCode":110/);
  match(send('GET', '/keys/app/a?wait=true&waitIndex=4', as('ada')), /^200 /);
});

test('their files are no keys', () => {
  const root = { as: 'root' };
  equal(status(send('GET', `/keys${privateRoot}/users/ada`, root)), '404');
  equal(status(send('PUT', `/keys${privateRoot}/enabled?value=false`, root)), '404');
  equal(status(send('DELETE', `/keys${privateRoot}?recursive=true`, root)), '404');
  equal(send('GET', '/keys?recursive=true', root).includes('users'), false);
  match(send('GET', '/keys?recursive=true&wait=true&waitIndex=5', root), /"key":"\/app\/a"/);
  equal(status(send('DELETE', '/auth/enable', root)), '200');
  equal(status(send('GET', `/keys${privateRoot}`)), '404');
});

test('users of the v3 API alone leave v2 to root', () => {
  const secured = new MemoryServers(1, { servesV2: true });
  secured.enableAuth('ada');
  const responses = ['', secured.login(1, 'ada'), secured.login(1, 'root')].map((authorization) =>
    ['/keys', '/members', '/machines', '/auth/enable', '/stats/store'].map((path) => {
      const headers = authorization === '' ? {} : { authorization };
      return requestV2(serveV2(secured.member(1)), 'GET', path, { headers }).status;
    }),
  );
  deepEqual(responses, [
    [401, 401, 401, 401, 200],
    [401, 401, 401, 401, 200],
    [200, 200, 200, 200, 200],
  ]);
});

test('changes of one user or role at the same time all take effect', () => {
  const atOnce = (target: string, changes: readonly object[]) => {
    few.settle();
    const responses = changes.map((change, i) =>
      requestV2(serveV2(few.member(1 + (i % 2))), 'PUT', target, { body: JSON.stringify(change) }),
    );
    few.until(() => responses.every(({ status }) => status > 0), target);
    for (const response of responses) equal(response.status, 200);
    return send('GET', target);
  };
  const names = ['a', 'b', 'c'];
  send('PUT', '/auth/roles/r', { body: JSON.stringify({ role: 'r', permissions: { kv: { read: names } } }) });
  const ofRole = names.map((name) => ({ role: 'r', revoke: { kv: { read: [name] } } }));
  match(atOnce('/auth/roles/r', ofRole), /"read":\[\]/);
  send('PUT', '/auth/users/u', { body: JSON.stringify({ user: 'u', password: 'u', roles: names }) });
  const ofUser = names.map((name) => ({ user: 'u', revoke: [name] }));
  equal(atOnce('/auth/users/u', ofUser), '200 {"user":"u"}\n');
});

test('the root of v2 changes members only while v3 has no users', () => {
  const servers = new MemoryServers(1, { servesV2: true });
  const asRoot = (method: string, target: string, body = '') => {
    const headers = { authorization: `Basic ${btoa('root:v2')}` };
    const response = requestV2(serveV2(servers.member(1)), method, target, { headers, body });
    servers.until(() => response.status > 0, target);
    return response.status;
  };
  asRoot('PUT', '/auth/users/root', '{"user":"root","password":"v2"}');
  equal(asRoot('PUT', '/auth/enable'), 200);
  equal(asRoot('DELETE', '/members/99'), 404);
  const token = servers.login(1, 'root', 'v2');
  servers.request(1, Auth.method.userAdd, { name: 'root', password: 'v3' }, token);
  servers.request(1, Auth.method.userGrantRole, { user: 'root', role: 'root' }, token);
  servers.request(1, Auth.method.authEnable, {}, token);
  for (const method of ['POST', 'PUT', 'DELETE']) equal(asRoot(method, '/members/99'), 401);
  equal(asRoot('GET', '/members'), 200);
});
