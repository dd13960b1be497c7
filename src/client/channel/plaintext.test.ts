// Proves: a client with TLS settings never uses an endpoint without TLS, wherever it gets that endpoint from.
import { deepEqual, doesNotThrow, rejects, throws } from 'node:assert/strict';
import { test } from 'node:test';
import { kvService } from '../../gen/api.js';
import { ScriptedServer } from '../fixtures/scripted-server.js';
import { connect } from '../index.js';
import { Channel } from './channel.js';
import type { ChannelOptions } from './options.js';

const auth = { user: 'ada', password: 'secret' };
const tls = { isSelfSigned: true };
const rejection = /http:\/\/127\.0\.0\.1:\d+ would ignore the TLS settings/;
const paths = ['/etcdserverpb.Auth/Authenticate', kvService.range.path];

test('an endpoint that the program names is rejected', async () => {
  await using plain = await ScriptedServer.start(paths, () => undefined);
  const secure = plain.url.replace('http', 'https');
  for (const settings of [{ tls }, { tls: () => tls }, { serverName: 'etcd.test' }]) {
    for (const endpoints of [plain.url, plain.url.toUpperCase(), [secure, plain.url]])
      throws(() => connect(endpoints, settings), rejection);
    throws(() => connect(secure, { ...settings, prefer: plain.url }), rejection);
    await using etcd = connect(secure, { ...settings, auth });
    await rejects(etcd.get('a', { endpoint: plain.url }), rejection);
  }
  deepEqual(plain.calls, []);
});

test("a command's channel rejects it only if it has credentials, because etcdctl accepts it", () => {
  const endpoints = 'http://127.0.0.1:1';
  for (const login of [auth, { authToken: 't' }]) throws(() => new Channel({ endpoints, tls, ...login }), rejection);
  doesNotThrow(() => new Channel({ endpoints, tls }).close());
});

test('an endpoint from DNS is not used', async () => {
  await using plain = await ScriptedServer.start(paths, () => undefined);
  const record = { name: '127.0.0.1', port: Number(new URL(plain.url).port), priority: 0, weight: 0 };
  const dns = { getServers: () => [], resolveSrv: async (name: string) => (name.includes('-ssl') ? [] : [record]) };
  await using etcd = connect({ srv: 'cluster.test' }, { auth, tls, dns, dialTimeoutMs: 500 });
  await rejects(etcd.get('a'), rejection);
  deepEqual(plain.calls, []);
});

test('an endpoint that a member advertises is skipped', async () => {
  const [configured, secure, plain] = ['https://127.0.0.1:1', 'https://127.0.0.1:2', 'http://127.0.0.1:3'];
  const synced = async (options: ChannelOptions) => {
    using channel = new Channel({ endpoints: configured, ...options });
    channel.call = async () => ({ members: [{ name: 'a', clientURLs: [plain, secure] }] }) as never;
    await channel.sync();
    return channel.endpoints;
  };
  for (const options of [{ tls, requiresTls: true }, auth]) deepEqual(await synced(options), [secure, configured]);
  deepEqual(await synced({}), [plain, secure, configured]);
});
