// Proves: a follower that installs a snapshot forwards renewals to the leader, and skips no permission check for that.
import { deepEqual, equal } from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { noBytes, utf8 } from '../base/bytes.js';
import { workSizes } from '../base/tasks/work-sizes.js';
import { Permission_Type } from '../gen/authpb/auth_pb.js';
import { Auth, KV, Lease } from '../gen/etcdserverpb/rpc_pb.js';
import { ask } from '../http/fixtures/value-exchange.js';
import { errors } from '../wire/errors.js';
import { MemoryServers } from './fixtures/memory-servers.js';

const ID = 7n;
const users = ['root', 'writer', 'stranger'];

/** Returns a follower whose installation has begun and waits for its disk. Only `writer` may write the lease's key. */
function installing(t: TestContext, hasUsers: boolean) {
  const usual = { ...workSizes };
  t.after(() => Object.assign(workSizes, usual));
  workSizes.loadedRevisions = 1;
  const servers = new MemoryServers(3, { snapshotCount: 20, catchUpEntries: 1 });
  const leader = Number(servers.leader?.id);
  const number = leader === 1 ? 2 : 1;
  const member = servers.member(number);
  servers.handlePeer = ({ server }, { method, path, headers, body }, respond) =>
    ask(server.http.peer, { method, path, query: '', host: '', headers, body, secure: false }, (response) =>
      respond({
        ...response,
        body: typeof response.body === 'string' ? utf8(response.body) : (response.body ?? noBytes),
      }),
    );
  servers.request(leader, Lease.method.leaseGrant, { ID, TTL: 900n });
  servers.request(leader, KV.method.put, { key: utf8('held'), lease: ID });
  const rootToken = hasUsers ? enableAuth(servers) : undefined;
  const tokens = hasUsers ? users.map((name) => servers.login(number, name)) : [undefined];
  servers.isolate(number);
  servers.pass(2500);
  for (let i = 0; i < 200; i++) servers.request(leader, KV.method.put, { key: utf8(`k${i}`) }, rootToken);
  servers.pass(500);
  servers.heal();
  servers.until(() => member.assembled.restorer.phase === 'importing', 'an installation');
  member.isStalled = true;

  /** Each caller renews once, as through the JSON gateway. Returns the times to live, or the errors. */
  const renew = (meanwhile = () => {}) => {
    const calls = tokens.map((token) => servers.call(number, Lease.method.leaseKeepAlive, { ID }, token));
    for (const call of calls) call.method.halfClosed?.(call);
    meanwhile();
    servers.until(() => calls.every(({ ended }) => ended), 'the renewals', 1000);
    equal(member.assembled.mode.current, 'restoring');
    return calls.map(({ responses, error }) => responses[0]?.TTL ?? error);
  };
  const untilLoading = () => {
    member.isStalled = false;
    servers.until(() => member.assembled.restorer.phase === 'loading', 'the end of the import');
  };
  return { servers, leader, number, renew, untilLoading };
}

/** Returns root's token. */
function enableAuth(servers: MemoryServers): string {
  servers.enableAuth(...users.slice(1));
  const token = servers.login(1, 'root');
  const perm = { key: utf8('held'), permType: Permission_Type.WRITE };
  servers.request(1, Auth.method.roleAdd, { name: 'writers' }, token);
  servers.request(1, Auth.method.roleGrantPermission, { name: 'writers', perm }, token);
  servers.request(1, Auth.method.userGrantRole, { user: 'writer', role: 'writers' }, token);
  servers.settle();
  return token;
}

test('without users, renewals go on throughout the installation', (t) => {
  const { renew, untilLoading } = installing(t, false);
  deepEqual(renew(), [900n]);
  untilLoading();
  deepEqual(renew(), [900n]);
});

test('a renewal that did not reach the leader is sent again', (t) => {
  const { servers, renew } = installing(t, false);
  const { handlePeer } = servers;
  servers.handlePeer = (_member, _request, respond) => respond(undefined);
  deepEqual(
    renew(() => Object.assign(servers, { handlePeer })),
    [900n],
  );
});

test('permissions are checked while the old keys are there, and then only root stays at this member', (t) => {
  const { renew, untilLoading } = installing(t, true);
  deepEqual(renew(), [900n, 900n, errors.permissionDenied.text]);
  untilLoading();
  deepEqual(renew(), [900n, errors.readInterrupted.text, errors.readInterrupted.text]);
});

test('a login, and a renewal with a token that the member does not know, are sent to another member at once', (t) => {
  const { servers, leader, number } = installing(t, true);
  const renewal = servers.call(number, Lease.method.leaseKeepAlive, { ID }, servers.login(leader, 'root'));
  const login = servers.call(number, Auth.method.authenticate, { name: 'root', password: 'root' });
  deepEqual([renewal.status, login.status], [errors.readInterrupted, errors.contextDeadlineExceeded]);
});
