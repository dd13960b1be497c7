// Proves: tokens cannot be forged, and end with the password, the user and, if they are random, the process. A TLS
// client is the user that its certificate names.
import { deepEqual, equal, rejects } from 'node:assert/strict';
import { createHmac, generateKeyPairSync } from 'node:crypto';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, type TestContext, test } from 'node:test';
import { AuthStore, rootName } from '../../auth/store.js';
import { noTokens } from '../../auth/tokens.js';
import { UserGuard } from '../../auth/user-guard.js';
import { type Bytes, noBytes, text, utf8 } from '../../base/bytes.js';
import { Dialer } from '../../client/connection.js';
import { UnaryClient } from '../../client/unary.js';
import { Auth, Cluster, KV } from '../../gen/etcdserverpb/rpc_pb.js';
import { checkRootAccess } from '../../http/root-access.js';
import { MemoryValues } from '../../mvcc/memory-values.js';
import { Listener } from '../../net/listener.js';
import { selfSigned } from '../../net/tls/certificate.js';
import { CallHead, type ClientCall } from '../../wire/grpc/client.js';
import { createGrpcServer } from '../../wire/grpc/server.js';
import type { Method } from '../../wire/grpc/service.js';
import { startMember } from '../embed.js';
import { UserClient } from '../fixtures/user-client.js';

const folder = mkdtempSync(join(tmpdir(), 'quorate-tokens-'));
after(() => rmSync(folder, { recursive: true }));

const { privateKey, publicKey } = generateKeyPairSync('rsa', { modulusLength: 2048 });
const publicPem = String(publicKey.export({ type: 'spki', format: 'pem' }));
writeFileSync(join(folder, 'private.pem'), privateKey.export({ type: 'pkcs8', format: 'pem' }));
writeFileSync(join(folder, 'public.pem'), publicPem);
const jwt = `jwt,sign-method=RS256,priv-key=${folder}/private.pem,pub-key=${folder}/public.pem,ttl=1h`;

const { userAdd, userChangePassword, userDelete, userGrantRole, userList, authEnable } = Auth.method;
const invalidToken = 'etcdserver: invalid auth token';

/** Adds users with the root role, whose passwords are their names. */
async function enableAuth(url: string, ...names: readonly string[]): Promise<void> {
  using setup = await UserClient.dial(url);
  for (const name of names) {
    equal(await setup.call(userAdd, { name, password: name }).rejection, '');
    equal(await setup.call(userGrantRole, { user: name, role: rootName }).rejection, '');
  }
  equal(await setup.call(authEnable, {}).rejection, '');
}

/** What the owner of a token is told when it manages users, lists members and reads a key. */
async function errors(url: string, token: string | undefined): Promise<string[]> {
  using client = await UserClient.dial(url, token);
  // The client is closed when this function returns.
  return await Promise.all([
    client.call(userList, {}).rejection,
    client.call(Cluster.method.memberList, {}).rejection,
    client.call(KV.method.range, { key: utf8('a') }).rejection,
  ]);
}
const none = ['', '', ''];

async function checkReuse(authToken: string, ended: string, afterRestart: readonly string[]): Promise<void> {
  const dir = mkdtempSync(join(folder, 'member-'));
  const all = [ended, ended, ended];
  const tokens: (string | undefined)[] = [];
  {
    await using member = await startMember({ dir, authToken });
    const url = member.clientUrl;
    await enableAuth(url, rootName, 'ada', 'eve');
    using chief = await UserClient.login(url, rootName, rootName);
    using ada = await UserClient.login(url, 'ada', 'ada');
    using eve = await UserClient.login(url, 'eve', 'eve');
    for (const { token } of [chief, ada, eve]) deepEqual(await errors(url, token), none);
    equal(await chief.call(userChangePassword, { name: 'ada', password: 'new' }).rejection, '');
    deepEqual(await errors(url, ada.token), all);
    equal(await chief.call(userDelete, { name: 'eve' }).rejection, '');
    deepEqual(await errors(url, eve.token), all);
    equal(await chief.call(userAdd, { name: 'eve', password: 'eve' }).rejection, '');
    equal(await chief.call(userGrantRole, { user: 'eve', role: rootName }).rejection, '');
    deepEqual(await errors(url, eve.token), all, 'a new user of the same name is somebody else');
    using again = await UserClient.login(url, 'ada', 'new');
    deepEqual(await errors(url, again.token), none);
    tokens.push(ada.token, eve.token, chief.token, again.token);
  }
  await using member = await startMember({ dir, authToken });
  const [ada, eve, chief, again] = tokens;
  for (const token of [ada, eve, chief]) deepEqual(await errors(member.clientUrl, token), all);
  deepEqual(await errors(member.clientUrl, again), afterRestart);
}

test('random tokens used again after a new password, a deletion or a restart', () =>
  checkReuse('simple', invalidToken, [invalidToken, invalidToken, invalidToken]));

// In etcd, a signed token still manages the cluster after that, until it expires.
test('signed tokens used again after a new password, a deletion or a restart', () =>
  checkReuse(jwt, 'etcdserver: revision of auth store is old', none));

// Libraries accepted tokens that chose their own algorithm: none at all, or one that takes the public key for a secret.
test('signed tokens without a signature, or signed with the public key', async () => {
  await using member = await startMember({ authToken: jwt });
  const url = member.clientUrl;
  await enableAuth(url, rootName);
  using chief = await UserClient.login(url, rootName, rootName);
  const [header = '', claims = '', signature = ''] = (chief.token ?? '').split('.');
  const headerOf = (alg: string) => Buffer.from(JSON.stringify({ alg, typ: 'JWT' })).toString('base64url');
  const confused = `${headerOf('HS256')}.${claims}`;
  for (const forged of [
    `${headerOf('none')}.${claims}.`,
    `${headerOf('none')}.${claims}.${signature}`,
    `${header}.${claims}.`,
    `${header}.${claims}`,
    `${confused}.${createHmac('sha256', publicPem).update(confused).digest('base64url')}`,
  ])
    deepEqual(await errors(url, forged), [invalidToken, invalidToken, invalidToken]);
  deepEqual(await errors(url, chief.token), none);
});

const validity = { notBefore: new Date('2020-01-01'), notAfter: new Date('2120-01-01') };
const testCa = selfSigned({ commonName: 'authority', isCa: true, ...validity });
const ofServer = testCa.issue({ commonName: 'server', hosts: ['127.0.0.1'], ...validity });

/** The guard of a member with `--client-cert-auth`. */
function certificateGuard(): UserGuard {
  const store = new AuthStore(new MemoryValues(), noTokens);
  store.addUser(rootName, utf8('hash'));
  store.grantRole(rootName, rootName);
  store.enable();
  return new UserGuard({ store, tokens: noTokens, usersByCertificate: true });
}

/** A secure port that tells callers who they are. */
async function securePort(t: TestContext): Promise<string> {
  const guard = certificateGuard();
  const whoAmI: Method = {
    kind: 'unary',
    message(call) {
      const caller = guard.identify(call);
      call.reply(utf8(typeof caller === 'string' ? caller : caller.username || 'nobody'));
    },
  };
  const listener = new Listener();
  t.after(() => listener.close(0));
  const { key, cert } = ofServer;
  const tls = { key, cert, ca: testCa.cert, requestCert: true };
  const { port } = await listener.listen({ url: 'https://127.0.0.1:0', tls });
  listener.serve({ grpc: createGrpcServer(new Map([['/test/WhoAmI', whoAmI]])) });
  return `https://127.0.0.1:${port}`;
}

// The JSON gateway calls the server with the server's own certificate. If that named a user, everybody who used the
// gateway had the permissions of this user.
test('CVE-2018-16886', async (t) => {
  const url = await securePort(t);
  const { key, cert } = testCa.issue({ commonName: rootName, ...validity });
  const dialer = new Dialer();
  t.after(() => dialer.close());
  const connection = await dialer.dial({ port: Number(new URL(url).port), tls: { ca: testCa.cert, key, cert } });
  const responseTo = (metadata: readonly { name: string; value: string }[]) =>
    new Promise<string>((resolve) => {
      const head = new CallHead('/test/WhoAmI', 'localhost', { scheme: 'https', metadata });
      const message = (_: ClientCall, bytes: Bytes, start: number, end: number) =>
        resolve(text(bytes.slice(start, end)));
      connection.call(head, noBytes, { message, ended: (_call, _code, error) => resolve(error) });
    });
  equal(await responseTo([]), rootName);
  equal(await responseTo([{ name: 'grpcgateway-accept', value: '*/*' }]), 'nobody');
  equal(await responseTo([{ name: 'sec-fetch-site', value: 'cross-site' }]), 'nobody');
});

test("root's certificate opens no HTTP route to the clients of a proxy", () => {
  const isRoot = (headers: Record<string, string>) =>
    checkRootAccess(certificateGuard(), { headers, commonName: rootName }) === undefined;
  equal(isRoot({}), true);
  equal(isRoot({ via: '1.1 proxy' }), false);
});

// The gateway checked the certificates of servers only if their addresses came from DNS. There is no gateway here yet,
// but its connections will be made by this client.
test('CVE-2020-15136', async (t) => {
  const url = await securePort(t);
  const stranger = selfSigned({ commonName: 'authority', isCa: true, ...validity });
  const { key, cert } = testCa.issue({ commonName: 'ada', ...validity });
  await rejects(UnaryClient.dial(url, { key, cert }), /certificate/);
  await rejects(UnaryClient.dial(url, { key, cert, ca: stranger.cert }), /certificate/);
  using client = await UnaryClient.dial(url, { key, cert, ca: testCa.cert });
  equal(text(await client.call('/test/WhoAmI', noBytes)), 'ada');
});
