// Proves: names that are not UTF-8, which etcd 3.5 and 3.6 log and store, have the effect here that they have there.
import { deepEqual, equal, match } from 'node:assert/strict';
import { test } from 'node:test';
import { type Bytes, concatBytes, noBytes, utf8 } from '../base/bytes.js';
import { Auth } from '../gen/etcdserverpb/rpc_pb.js';
import { buckets } from '../mvcc/buckets.js';
import { MemoryServers } from '../server/fixtures/memory-servers.js';
import { InternalRaftRequest, RequestHeader, writeRaftRequest } from '../wire/messages/raft-request.js';
import { decodeRawText } from '../wire/proto/raw-text.js';
import { Writer } from '../wire/proto/writer.js';
import { type RequestField, requestField } from './request-field.js';

const latin1 = (name: string): Bytes => Uint8Array.from(name, (letter) => letter.charCodeAt(0));
const message = (...fields: Bytes[]) =>
  concatBytes(fields.flatMap((bytes, i) => [Uint8Array.of(8 * (i + 1) + 2, bytes.length), bytes]));
const [office, other, user] = [latin1('büro'), latin1('bäro'), latin1('jörg')];

function withRawNames() {
  const servers = new MemoryServers(1);
  servers.untilLeader();
  const member = servers.member(1);
  const apply = (field: RequestField, ...fields: Bytes[]) => {
    member.propose(field, message(...fields));
    servers.settle();
  };
  apply(requestField.roleAdd, office);
  apply(requestField.roleAdd, other);
  apply(requestField.userAdd, user);
  apply(requestField.userGrantRole, user, office);
  apply(requestField.roleGrantPermission, office, Uint8Array.of(0x12, 1, 0x6b));
  const stored = (bucket: string, name: Bytes) => member.values.getRecord(bucket, name);
  return { servers, member, apply, stored };
}

test('they stay apart, are stored unchanged, and grant access after a restart', () => {
  const { servers, member, apply, stored } = withRawNames();
  apply(requestField.roleAdd, office);
  equal(member.assembled.auth.revision, 6);
  deepEqual(stored(buckets.authUsers, user)?.slice(), Uint8Array.of(0x0a, 4, ...user, 0x1a, 4, ...office, 0x22, 0));
  servers.enableAuth();
  member.assembled.auth.restore();
  const { auth } = member.assembled;
  const reads = (key: string) => auth.checkAccess(decodeRawText(user), auth.revision, 'read', utf8(key), noBytes);
  deepEqual([reads('k'), reads('l')], [undefined, 'permissionDenied']);
  apply(requestField.roleDelete, office);
  deepEqual([member.isUp, auth.roles.length], [true, 2], 'without a user, the request is refused');
});

test('clients cannot send them, but manage them by the names that they are shown', () => {
  const { servers, member, apply, stored } = withRawNames();
  apply(requestField.roleDelete, other);
  deepEqual(servers.request(1, Auth.method.roleList, {}).responses[0]?.roles, ['b\ufffdro']);
  match(servers.request(1, Auth.method.roleAdd, { name: 'b\ufffdro' }).error ?? '', /already exists/);
  equal(servers.request(1, Auth.method.roleDelete, { role: 'b\ufffdro' }).error, '');
  deepEqual(
    [stored(buckets.authRoles, office), member.assembled.auth.user(decodeRawText(user))?.roles],
    [undefined, []],
  );
  equal(servers.request(1, Auth.method.userDelete, { name: 'j\ufffdrg' }).error, '');
  equal(stored(buckets.authUsers, user), undefined);
});

test('beside etcd, which would not find them by those names, such requests are not proposed', () => {
  const servers = new MemoryServers(3);
  servers.untilLeader().propose(requestField.roleAdd, message(office));
  servers.settle();
  const remove = () => servers.request(1, Auth.method.roleDelete, { role: 'b\ufffdro' }).error ?? '';
  servers.hasFeatures = false;
  match(remove(), /role name not found/);
  servers.hasFeatures = true;
  equal(remove(), '');
});

test('beside etcd, such a user cannot log in', () => {
  const servers = new MemoryServers(3);
  servers.untilLeader().propose(requestField.userAdd, message(user));
  servers.settle();
  const login = { name: 'j\ufffdrg', password: 'secret' };
  equal(servers.request(1, Auth.method.userChangePassword, login).error, '');
  servers.enableAuth();
  equal(servers.request(1, Auth.method.authenticate, login).error, '');
  servers.hasFeatures = false;
  match(servers.request(1, Auth.method.authenticate, login).error ?? '', /authentication failed/);
});

test('the user of an entry keeps its bytes', () => {
  const [header, writer, request] = [new RequestHeader(), new Writer(), new InternalRaftRequest()];
  header.setUser(decodeRawText(user), 1);
  deepEqual(header.username, user);
  writeRaftRequest(writer, requestField.put, { bytes: noBytes, start: 0, end: 0 }, header);
  deepEqual([request.decode(writer.bytes, 0, writer.at), request.username], [0, decodeRawText(user)]);
});

test('a member can publish such a name', () => {
  const { servers, member } = withRawNames();
  member.propose(requestField.clusterMemberAttrSet, Uint8Array.of(0x08, 1, 0x12, 6, ...message(office)));
  servers.settle();
  equal(member.assembled.members.member(member.id)?.name, 'b\ufffdro');
});
