// Proves: a v2 watch gets no event that its user may no longer read, whichever kind of users has changed. A request
// that has waited is checked again.
import { deepEqual, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { Auth } from '../../gen/etcdserverpb/rpc_pb.js';
import { MemoryServers } from '../../server/fixtures/memory-servers.js';
import { plainPasswords } from '../../server/fixtures/plain-passwords.js';
import { requestV2 } from '../../server/fixtures/v2-member.js';

const basic = (name: string) => `Basic ${btoa(`${name}:${name}`)}`;

class Stage {
  /** The header `Authorization` of root. */
  root = '';

  constructor(readonly servers = new MemoryServers(1, { servesV2: true })) {}

  ask(method: string, target: string, authorization: string, json?: object) {
    const headers = { ...(authorization !== '' && { authorization }), 'content-type': 'application/json' };
    const body = json === undefined ? '' : JSON.stringify(json);
    return requestV2(this.servers.member(1).server.http.client, method, target, { headers, body });
  }

  change(method: string, target: string, json?: object): void {
    const response = this.ask(method, target, this.root, json);
    this.servers.until(() => response.status > 0, target);
    ok(response.status < 300, response.body);
  }

  /** Opens a watch for each `Authorization`, makes a change, and tells which of the watches get the next event. */
  survivors(watching: readonly string[], change: () => void): boolean[] {
    this.change('PUT', '/keys/app/a?value=old');
    const watches = watching.map((who) => this.ask('GET', '/keys/app/a?wait=true', who));
    this.servers.settle();
    deepEqual(this.servers.member(1).assembled.v2.watchers.size, watching.length);
    change();
    this.change('PUT', '/keys/app/a?value=secret');
    ok(watches.every(({ status }) => status === 200));
    return watches.map(({ body }) => body.includes('secret'));
  }
}

test('users of the v3 API', () => {
  const stage = new Stage();
  const { servers } = stage;
  const enable = () => {
    servers.enableAuth('ada');
    stage.root = servers.login(1, 'root');
  };
  deepEqual(stage.survivors([''], enable), [false]);
  servers.request(1, Auth.method.userGrantRole, { user: 'ada', role: 'root' }, stage.root);
  const demote = () => servers.request(1, Auth.method.userRevokeRole, { name: 'ada', role: 'root' }, stage.root);
  deepEqual(stage.survivors([stage.root, servers.login(1, 'ada')], demote), [true, false]);
});

const app = { kv: { read: ['/app/*'] } };
const losses: Readonly<Record<string, (stage: Stage) => void>> = {
  'a new password': (stage) => stage.change('PUT', '/auth/users/ada', { user: 'ada', password: 'other' }),
  'a revoked role': (stage) => stage.change('PUT', '/auth/users/ada', { user: 'ada', revoke: ['app'] }),
  'a revoked permission': (stage) => stage.change('PUT', '/auth/roles/app', { role: 'app', revoke: app }),
  'a deleted role': (stage) => stage.change('DELETE', '/auth/roles/app'),
  'a deleted user': (stage) => stage.change('DELETE', '/auth/users/ada'),
};

for (const [name, lose] of Object.entries(losses)) {
  test(`users of the v2 API: ${name}`, () => {
    const stage = new Stage();
    stage.change('PUT', '/auth/users/root', { user: 'root', password: 'root' });
    stage.change('PUT', '/auth/roles/app', { role: 'app', permissions: app });
    stage.change('PUT', '/auth/users/ada', { user: 'ada', password: 'ada', roles: ['app'] });
    const enable = () => {
      stage.change('PUT', '/auth/enable');
      stage.root = basic('root');
      stage.change('PUT', '/auth/roles/guest', { role: 'guest', revoke: { kv: { read: ['/*'] } } });
    };
    deepEqual(stage.survivors([''], enable), [false]);
    deepEqual(
      stage.survivors([basic('root'), basic('ada')], () => lose(stage)),
      [true, false],
    );
  });
}

test('a v2 password that has waited for its hash restores no role, and needs a caller who is still root', () => {
  const hashing: (() => void)[] = [];
  const hash: typeof plainPasswords.hash = (...args) =>
    args[1] === 'slow' ? hashing.push(() => plainPasswords.hash(...args)) : plainPasswords.hash(...args);
  const stage = new Stage(new MemoryServers(1, { servesV2: true }, { ...plainPasswords, hash }));
  const { servers } = stage;
  for (const user of ['root', 'ada'])
    stage.change('PUT', `/auth/users/${user}`, { user, password: user, roles: ['root'] });
  stage.change('PUT', '/auth/enable');
  stage.root = basic('root');
  const responses = ['ada', 'root'].map((by) =>
    stage.ask('PUT', '/auth/users/ada', basic(by), { user: 'ada', password: 'slow' }),
  );
  servers.until(() => hashing.length === 2, 'passwords to hash');
  stage.change('PUT', '/auth/users/ada', { user: 'ada', revoke: ['root'] });
  for (const finish of hashing) finish();
  servers.settle();
  deepEqual(
    responses.map(({ status }) => status),
    [401, 200],
  );
  deepEqual(JSON.parse(stage.ask('GET', '/auth/users/ada', stage.root).body), { user: 'ada' });
});
