// Proves: a local login needs no quorum, and opens nothing but what a member says about itself.
import { deepEqual, equal } from 'node:assert/strict';
import { test } from 'node:test';
import { create, fromBinary, toBinary } from '@bufbuild/protobuf';
import { methodDemands } from '../auth/demands.js';
import { localLoginMethods, localLoginPath } from '../auth/local-logins.js';
import { utf8 } from '../base/bytes.js';
import { Auth, KV, Lease, Maintenance } from '../gen/etcdserverpb/rpc_pb.js';
import { MemoryServers } from '../server/fixtures/memory-servers.js';
import { RecordingCall } from '../server/fixtures/recording-call.js';
import type { Method } from '../wire/grpc/service.js';

const invalid = 'etcdserver: invalid auth token';
const { input, output } = Auth.method.authenticate;

/** Returns the token, or the rejection. */
function logIn(servers: MemoryServers, name: string, password = name): string {
  const call = new RecordingCall(servers.methods(1).get(localLoginPath) as Method, localLoginPath, {});
  call.write(toBinary(input, create(input, { name, password })));
  servers.until(() => call.ended, 'the login');
  const [response] = call.sent;
  return response === undefined ? (call.status?.text ?? '') : fromBinary(output, response).token;
}

const status = (servers: MemoryServers, token: string, at = 1) =>
  servers.request(at, Maintenance.method.status, {}, token).error;

test('it works without a quorum, with the rights of its user', () => {
  const servers = new MemoryServers(2);
  servers.enableAuth('ada');
  servers.member(2).crash();
  servers.pass(3000);
  equal(logIn(servers, 'root', 'wrong'), 'etcdserver: authentication failed, invalid user ID or password');
  const token = logIn(servers, 'ada');
  equal(status(servers, token), '');
  equal(servers.request(1, Maintenance.method.hashKV, {}, token).error, 'etcdserver: permission denied');
});

test('its token is valid for no other method, and at no other member', () => {
  const servers = new MemoryServers(2);
  servers.enableAuth();
  const token = logIn(servers, 'root');
  const key = utf8('a');
  const rejections = [
    status(servers, token, 2),
    servers.request(1, KV.method.range, { key, serializable: true }, token).error,
    servers.request(1, KV.method.put, { key }, token).error,
    servers.request(1, Lease.method.leaseLeases, {}, token).error,
    servers.request(1, Maintenance.method.snapshot, {}, token).error,
    servers.request(1, Auth.method.authDisable, {}, token).error,
  ];
  deepEqual(new Set(rejections), new Set([invalid]));
  for (const path of localLoginMethods) equal(path in methodDemands, true, path);
});

test('it ends with a new password, and when it is not used', () => {
  const servers = new MemoryServers(1, { tokenLifetimeMs: 2000 });
  servers.enableAuth('ada');
  const token = logIn(servers, 'ada');
  servers.request(1, Auth.method.userChangePassword, { name: 'ada', password: 'new' }, servers.login(1, 'root'));
  equal(status(servers, token), invalid);
  const unused = logIn(servers, 'root');
  equal(status(servers, unused), '');
  servers.pass(2100);
  equal(status(servers, unused), invalid);
});
