// Proves: members, backups, alarms, users and roles can be managed.
import { deepEqual, equal, ok, rejects } from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { test } from 'node:test';
import { startTestedClient } from '../../host/fixtures/member.js';
import { connect, EtcdError } from '../index.js';

const { member, etcd } = await startTestedClient();

test('the members and their state are known', async () => {
  const [only, ...others] = await etcd.cluster.members();
  ok(only);
  deepEqual([only.name, only.isLearner, others], ['default', false, []]);
  deepEqual(await etcd.cluster.members({ serializable: true }), [only]);
  const { revision } = await etcd.put('x', '1');
  const status = await etcd.maintenance.status();
  deepEqual([status.memberId, status.leaderId, status.revision], [only.id, only.id, revision]);
  equal((await etcd.maintenance.hash()).revision, revision);
  deepEqual(await etcd.maintenance.alarms(), []);
  await rejects(etcd.cluster.remove(7n), (cause) => cause instanceof EtcdError && cause.is('memberNotFound'));
});

test('a snapshot is a stream of parts, which ends with its hash', async () => {
  await etcd.put('large', 'x'.repeat(1_000_000));
  const parts: Uint8Array[] = [];
  for await (const part of etcd.maintenance.snapshot()) {
    parts.push(part);
    await new Promise(setImmediate);
  }
  const file = Buffer.concat(parts);
  ok(file.length > 1_000_000);
  deepEqual(file.subarray(-32), createHash('sha256').update(file.subarray(0, -32)).digest());
});

test('users have roles, and roles have permissions for keys as they were named', async () => {
  const { auth } = etcd;
  equal(await auth.isEnabled(), false);
  await rejects(auth.enable(), (cause) => cause instanceof EtcdError && cause.is('rootUserMissing'));
  await auth.addUser('ada', 'secret');
  await auth.addUser('robot');
  await auth.addRole('deployer');
  await auth.grantRole('ada', 'deployer');
  deepEqual(
    [await auth.users(), await auth.roles(), await auth.rolesOf('ada')],
    [['ada', 'robot'], ['deployer'], ['deployer']],
  );
  const permissions = [
    { access: 'readwrite', keys: { prefix: '' } },
    { access: 'read', keys: 'a' },
    { access: 'write', keys: { from: 'b', to: 'd' } },
    { access: 'read', keys: { prefix: 'deploy/' } },
    { access: 'read', keys: { from: 'x' } },
  ] as const;
  for (const { access, keys } of permissions) await auth.grantPermission('deployer', access, keys);
  deepEqual(await auth.permissionsOf('deployer'), permissions);
  await auth.revokePermission('deployer', { prefix: 'deploy/' });
  equal((await auth.permissionsOf('deployer')).length, 4);
  await auth.revokeRole('ada', 'deployer');
  await auth.deleteRole('deployer');
  await auth.deleteUser('robot');
  deepEqual([await auth.users(), await auth.roles()], [['ada'], []]);
});

test('a watch ends, too, if its user has no password to log in with', async () => {
  const { auth } = etcd;
  await auth.addUser('root');
  await auth.addRole('root');
  await auth.grantRole('root', 'root');
  await auth.enable();
  await using mistaken = connect(member.clientUrl, { auth: { user: 'root', password: 'secret' } });
  const noPassword = (cause: unknown) => cause instanceof EtcdError && cause.is('noPasswordUser');
  await rejects(mistaken.get('a'), noPassword);
  await rejects(mistaken.watch('a').ready, noPassword);
});
