// Proves: a token is valid on every member from the moment its client has it, and ends on every member with its
// password, its user, a restart or auth itself, even if a member learns of that only from a snapshot. A login succeeds
// only with the password that is valid when it is applied.
import { deepEqual, equal, match, ok } from 'node:assert/strict';
import { test } from 'node:test';
import type { Passwords } from '../auth/passwords.js';
import { utf8 } from '../base/bytes.js';
import { Auth, KV, Lease, Watch } from '../gen/etcdserverpb/rpc_pb.js';
import { MemoryServers } from '../server/fixtures/memory-servers.js';
import { plainPasswords } from '../server/fixtures/plain-passwords.js';

const { authenticate, authDisable, authEnable, roleAdd, userAdd, userChangePassword, userDelete, userGrantRole } =
  Auth.method;
const { leaseGrant } = Lease.method;
const wrong = 'etcdserver: authentication failed, invalid user ID or password';
const invalidToken = 'etcdserver: invalid auth token';

/** Which members accept a token. */
function accepting(servers: MemoryServers, token: string): number[] {
  return servers.members
    .filter(({ isUp }) => isUp)
    .map(({ id }) => Number(id))
    .filter((number) => {
      const { error } = servers.request(number, leaseGrant, { TTL: 60n }, token);
      ok(error === '' || error === invalidToken, error);
      return error === '';
    });
}

test('a token is accepted by members that have not applied its login yet', () => {
  const servers = new MemoryServers(3);
  servers.enableAuth('ada');
  const leader = servers.untilLeader();
  const followers = servers.members.filter((member) => member !== leader);
  const token = servers.login(Number(leader.id), 'ada');
  match(token, /^[a-zA-Z]{16}\.\d+$/);
  // The token names the entry before its login.
  for (const { localMember } of followers) ok(localMember.applied <= Number(token.split('.')[1]));
  const calls = followers.map(({ id }) => servers.call(Number(id), leaseGrant, { TTL: 60n }, token));
  servers.until(() => calls.every(({ ended }) => ended), 'answers');
  for (const { error } of calls) equal(error, '');
  deepEqual(accepting(servers, token), [1, 2, 3]);
});

test("a write that waits in vain for its login or its role gets the error that Go's client retries", () => {
  const servers = new MemoryServers(3);
  servers.enableAuth();
  const leader = Number(servers.untilLeader().id);
  const other = (leader % 3) + 1;
  const known = servers.login(leader, 'root');
  servers.pass(500);
  servers.isolate(other);
  servers.pass(3000);
  equal(servers.request(other, roleAdd, { name: 'r' }, known).error, 'context deadline exceeded');
  const token = servers.login(leader, 'root');
  equal(servers.request(other, Auth.method.authStatus, {}, known).error, 'context deadline exceeded');
  equal(servers.request(other, Auth.method.userList, {}, token).error, 'etcdserver: request timed out');
  equal(servers.request(other, KV.method.compact, {}, token).error, 'context deadline exceeded');
  equal(servers.request(other, KV.method.put, { key: utf8('k') }, token).error, 'context deadline exceeded');
});

test('who cannot log in is told what etcd tells', () => {
  const servers = new MemoryServers(1);
  const failedLogin = (name: string, password: string) => servers.request(1, authenticate, { name, password }).error;
  equal(failedLogin('ada', 'ada'), 'etcdserver: authentication is not enabled');
  servers.request(1, userAdd, { name: 'certified', options: { noPassword: true } });
  servers.enableAuth('ada');
  equal(failedLogin('ada', 'Ada'), wrong);
  equal(failedLogin('ada', ''), wrong);
  equal(failedLogin('eve', 'eve'), wrong);
  equal(failedLogin('', ''), wrong);
  equal(failedLogin('certified', ''), 'auth: authentication failed, password was given for no password user');
  equal(failedLogin('ada', 'ada'), '');
});

test('a new password, a deletion and the end of auth end tokens everywhere', () => {
  const servers = new MemoryServers(3);
  servers.enableAuth('ada', 'bob', 'eve');
  const root = servers.login(1, 'root');
  const [ada, second, bob, eve] = ['ada', 'ada', 'bob', 'eve'].map((name) => servers.login(2, name)) as [
    string,
    string,
    string,
    string,
  ];
  servers.settle();
  servers.request(3, userChangePassword, { name: 'ada', password: 'new' }, root);
  servers.request(3, userDelete, { name: 'eve' }, root);
  servers.settle();
  for (const token of [ada, second, eve]) deepEqual(accepting(servers, token), []);
  deepEqual(accepting(servers, bob), [1, 2, 3]);
  equal(servers.login(1, 'ada'), '');
  deepEqual(accepting(servers, servers.login(1, 'ada', 'new')), [1, 2, 3]);

  servers.request(1, authDisable, {}, root);
  servers.settle();
  deepEqual(accepting(servers, 'anything'), [1, 2, 3]);
  servers.request(1, authEnable, {});
  servers.settle();
  for (const token of [root, bob]) deepEqual(accepting(servers, token), []);
  deepEqual(accepting(servers, servers.login(1, 'bob')), [1, 2, 3]);
});

test('a restarted member has forgotten all tokens', () => {
  const servers = new MemoryServers(3);
  servers.enableAuth('ada');
  const token = servers.login(1, 'ada');
  servers.settle();
  servers.member(2).crash();
  servers.member(2).restart();
  servers.untilLeader();
  servers.settle();
  deepEqual(accepting(servers, token), [1, 3]);
  deepEqual(accepting(servers, servers.login(2, 'ada')), [1, 2, 3]);
});

test('a snapshot ends the logins of those whose password it changes, and no others', () => {
  const servers = new MemoryServers(3, { snapshotCount: 20, catchUpEntries: 5 });
  servers.enableAuth('ada', 'bob');
  const tokens = ['root', 'ada', 'bob'].map((name) => servers.login(1, name));
  const [root = '', ada = '', bob = ''] = tokens;
  for (const user of ['ada', 'bob']) servers.request(1, userGrantRole, { user, role: 'root' }, root);
  servers.settle();
  const away = servers.leader === servers.member(3) ? 2 : 3;
  const watched = { requestUnion: { case: 'createRequest' as const, value: { key: utf8('k') } } };
  const watches = [ada, bob].map((token) => servers.call(away, Watch.method.watch, watched, token));
  servers.isolate(away);
  servers.untilLeader();
  servers.request(1, userChangePassword, { name: 'ada', password: 'new' }, root);
  for (let i = 0; i < 60; i++) servers.request(1, KV.method.put, { key: utf8('other') }, root);
  const { applied } = servers.member(away).localMember;
  servers.heal();
  servers.settle();
  ok(servers.member(away).localMember.applied - applied > 60);
  ok(servers.member(away).received.size > 0, 'it caught up by a snapshot');
  deepEqual(accepting(servers, ada), []);
  deepEqual(accepting(servers, bob), [1, 2, 3]);
  servers.request(1, KV.method.put, { key: utf8('k') }, root);
  servers.settle();
  const ends = watches.map(({ status }) => status?.text);
  deepEqual(ends, ['authentication has changed; open the watch again', undefined]);
  equal(watches[0]?.responses.flatMap(({ events }) => events).length, 0);
  equal(watches[1]?.responses.at(-1)?.events.length, 1);
});

test('setting the same password again revokes the tokens, and leaves running watches alone', () => {
  const servers = new MemoryServers(1);
  servers.enableAuth('ada');
  const [root = '', ada = ''] = ['root', 'ada'].map((name) => servers.login(1, name));
  servers.request(1, userGrantRole, { user: 'ada', role: 'root' }, root);
  const key = utf8('k');
  const watch = servers.call(1, Watch.method.watch, { requestUnion: { case: 'createRequest', value: { key } } }, ada);
  servers.request(1, userChangePassword, { name: 'ada', password: 'ada' }, root);
  servers.request(1, KV.method.put, { key }, root);
  servers.settle();
  deepEqual([watch.status, watch.responses.at(-1)?.events.length], [undefined, 1]);
  equal(servers.request(1, KV.method.put, { key }, ada).error, 'etcdserver: invalid auth token');
});

/** Checks passwords when the test says so. */
class SlowPasswords implements Passwords {
  readonly hash = plainPasswords.hash;
  readonly waiting: (() => void)[] = [];

  check(...check: Parameters<Passwords['check']>): void {
    this.waiting.push(() => plainPasswords.check(...check));
  }
}

test('a login with a password that changes in the meantime fails, and other changes do not delay it', () => {
  const passwords = new SlowPasswords();
  const servers = new MemoryServers(3, {}, passwords);
  servers.enableAuth('ada', 'bob');
  const checkNext = () => {
    servers.until(() => passwords.waiting.length > 0, 'a check');
    passwords.waiting.shift()?.();
  };
  const chief = servers.call(1, authenticate, { name: 'root', password: 'root' });
  checkNext();
  servers.until(() => chief.ended, 'a login');
  const root = chief.responses[0]?.token;

  const ada = servers.call(2, authenticate, { name: 'ada', password: 'ada' });
  servers.until(() => passwords.waiting.length > 0, 'a check');
  servers.request(3, userChangePassword, { name: 'ada', password: 'new' }, root);
  servers.settle();
  checkNext();
  checkNext();
  servers.until(() => ada.ended, 'a refusal');
  deepEqual([ada.error, ada.responses.length], [wrong, 0]);

  const bob = servers.call(2, authenticate, { name: 'bob', password: 'bob' });
  servers.until(() => passwords.waiting.length > 0, 'a check');
  servers.request(3, roleAdd, { name: 'new' }, root);
  servers.settle();
  checkNext();
  servers.until(() => bob.ended, 'a login');
  deepEqual(accepting(servers, bob.responses[0]?.token ?? ''), [1, 2, 3]);

  const canceled = servers.call(2, authenticate, { name: 'bob', password: 'bob' });
  servers.until(() => passwords.waiting.length > 0, 'a check');
  servers.request(3, userDelete, { name: 'bob' }, root);
  servers.settle();
  checkNext();
  servers.until(() => canceled.ended, 'a refusal');
  equal(canceled.error, wrong);
});
