// Proves: an embedded member serves, stops cleanly even if its last commit index is not written yet, and restarts on
// its data. It refuses invalid options, and warns of those that it ignores.
import { deepEqual, equal, match, rejects } from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { type Logger, silentLogger } from '../base/logger.js';
import { certified, get, issued, server, testCa, trusting } from '../net/fixtures/tls-files.js';
import { startMember } from './embed.js';

const health = async (clientUrl: string) => (await fetch(`${clientUrl}/health`)).text();

test('a member on disk stops and restarts', async (t) => {
  const dir = mkdtempSync(join(tmpdir(), 'quorate-embed-'));
  t.after(() => rmSync(dir, { recursive: true }));
  for (let start = 0; start < 2; start++) {
    const member = await startMember({ dir });
    equal(await health(member.clientUrl), '{"health":"true","reason":""}');
    await member.close();
  }
});

test('a start that fails unlocks its directory', async (t) => {
  const dir = mkdtempSync(join(tmpdir(), 'quorate-embed-'));
  t.after(() => rmSync(dir, { recursive: true }));
  const options = { dir, name: 'a', initialCluster: 'b=http://127.0.0.1:1' };
  for (let start = 0; start < 2; start++) await rejects(startMember(options), /couldn't find local name "a"/);
  await (await startMember({ dir })).close();
});

/** Starts and closes a member, and returns what it has logged and what the process was warned of. */
async function warningsOf(t: TestContext, options: object) {
  const emitted = t.mock.method(process, 'emitWarning', () => {});
  const logged: unknown[] = [];
  const log: Logger = Object.create(silentLogger);
  log.warn = (message, fields) => message === 'ignored unknown option' && logged.push(fields?.option);
  await (await startMember({ ...options, log })).close();
  emitted.mock.restore();
  return { logged, emitted: emitted.mock.calls.map((call) => call.arguments[0]) };
}

test('properties of the program are only logged', async (t) => {
  const member = { name: 'b', memberId: 5n, clientUrls: [], colour: 'red' };
  deepEqual(await warningsOf(t, { port: 8080, member }), { logged: ['port', 'member.colour'], emitted: [] });
});

test('a property that looks like an option causes a warning of the process', async (t) => {
  const options = { listenClientURLs: 'a', dataDir: 'a', certDir: 'a', electionMs: 1, member: { quotaByte: 1 } };
  deepEqual((await warningsOf(t, options)).emitted, [
    'startMember ignores "listenClientURLs". Did you mean "listenClientUrls"?',
    'startMember ignores "dataDir". Did you mean "dir"?',
    'startMember ignores "certDir". Did you mean "tls"?',
    'startMember ignores "electionMs". Did you mean "member.electionMs"?',
    'startMember ignores "member.quotaByte". Did you mean "member.quotaBytes"?',
  ]);
  deepEqual((await warningsOf(t, { dir: 'memory', dataDir: 'a' })).emitted, []);
});

test('options that earlier releases accepted still start a member', async (t) => {
  const [one, two] = ['http://127.0.0.1:7001', 'http://127.0.0.1:7002'];
  for (const options of [
    { name: 'a', advertisePeerUrls: `${one},${two}`, initialCluster: `a=${one},a=${two}` },
    { name: 'a', advertisePeerUrls: one, initialCluster: `a=${one},` },
    { member: null, initialCluster: null, initialClusterState: null, initialClusterToken: null, tls: null },
    { tls: false, discovery: false, initialClusterToken: 7 },
  ])
    deepEqual(await warningsOf(t, options), { logged: [], emitted: [] });
  await (await startMember({ log: Object.setPrototypeOf(() => {}, silentLogger) })).close();
});

test('a member of a cluster without listenPeerUrls causes a warning', async (t) => {
  const dir = mkdtempSync(join(tmpdir(), 'quorate-embed-'));
  t.after(() => rmSync(dir, { recursive: true }));
  await (await startMember({ dir })).close();
  // The data directory says that it is alone, so it starts without the others.
  const { emitted } = await warningsOf(t, { dir, initialCluster: 'a=http://127.0.0.1:1,b=http://127.0.0.1:2' });
  deepEqual(emitted, [
    'startMember has no listenPeerUrls, so the other members in initialCluster cannot connect to it.',
  ]);
});

test('a member serves over TLS, and only clients with a certificate if it names their CA', async (t) => {
  const dir = mkdtempSync(join(tmpdir(), 'quorate-embed-'));
  t.after(() => rmSync(dir, { recursive: true }));
  const cert = join(dir, 'server.crt');
  writeFileSync(cert, server.cert);
  await using open = await startMember({ tls: { cert, key: server.key } });
  match(open.clientUrl, /^https:/);
  equal(await get(open.clientUrl.concat('/health'), trusting), '1.1 {"health":"true","reason":""}');
  await using closed = await startMember({ tls: { cert, key: Buffer.from(server.key), ca: testCa.cert } });
  const url = `${closed.clientUrl}/health`;
  equal(await get(url, certified(issued('alice'))), '1.1 {"health":"true","reason":""}');
  await rejects(get(url, trusting));
});

test('an invalid option is named in the error', async () => {
  const wrong: [object, string][] = [
    [
      { listenClientUrls: 'nonsense' },
      'cannot use listenClientUrls: it must be a URL such as "http://127.0.0.1:2379", not "nonsense"',
    ],
    [
      { listenPeerUrls: ['http://a'] },
      'cannot use listenPeerUrls: it must be a comma-separated string of URLs, not ["http://a"]',
    ],
    [{ initialClusterState: 'old' }, 'cannot use initialClusterState: it must be "new" or "existing", not "old"'],
    [{ dir: 5 }, 'cannot use dir: it must be a string, not 5'],
    [{ listenClientUrls: 'https://127.0.0.1:0' }, 'needs tls.cert and tls.key for https://127.0.0.1:0'],
    [{ listenPeerUrls: 'unixs://sock', peerTls: { cert: 'a' } }, 'needs peerTls.cert and peerTls.key for unixs://sock'],
    [
      { listenClientUrls: 'http://127.0.0.1:0', tls: { cert: 'a', key: 'b' } },
      'cannot use tls: no URL in listenClientUrls begins with "https:" or "unixs:"',
    ],
    [{ tls: { certFile: 'a' } }, 'cannot use tls: it has no setting "certFile"'],
    [{ tls: { cert: 5 } }, 'cannot use tls: cert: it must be a path or PEM, not 5'],
    [{ tls: { minVersion: 'TLS1.2' } }, 'cannot use tls: minVersion: it must be "TLSv1.2" or "TLSv1.3", not "TLS1.2"'],
    [
      { discovery: { srv: 'a' } },
      'needs listenPeerUrls, because discovered members must be able to connect to this one',
    ],
    [
      { discovery: { token: 'a' } },
      'cannot use discovery: it needs either "srv", or "url", or "token" and "endpoints"',
    ],
    [{ discovery: { srv: 'a', tls: { certFile: 'a' } } }, 'cannot use discovery: tls: it has no setting "certFile"'],
    [
      { discovery: { srv: 'a' }, initialCluster: 'a=http://a' },
      'cannot use discovery: initialCluster already names the members',
    ],
  ];
  for (const [options, reason] of wrong) await rejects(startMember(options), { message: `startMember ${reason}` });
});

test('an in-memory member serves until it is disposed', async () => {
  let clientUrl: string;
  {
    await using member = await startMember();
    ({ clientUrl } = member);
    equal(await health(clientUrl), '{"health":"true","reason":""}');
  }
  equal(await health(clientUrl).catch(() => 'gone'), 'gone');
});

const startAndClose = async (options: object) => (await startMember(options)).close();

test('misplaced TLS and authentication options are refused', async () => {
  const tls = { cert: server.cert, key: server.key };
  const misplaced: [options: object, name: string, advice: string][] = [
    [{ certFile: 'a', keyFile: 'b' }, 'certFile', 'use tls.cert'],
    [tls, 'cert', 'use tls.cert'],
    [{ 'peer-cert-file': 'a' }, 'peer-cert-file', 'use peerTls.cert'],
    [{ TLS: tls }, 'TLS', 'use tls'],
    [{ member: { tls } }, 'member.tls', 'use tls'],
    [{ tls, trustedCaFile: 'a' }, 'trustedCaFile', 'use tls.ca'],
    [{ tls, clientCertAuth: true }, 'clientCertAuth', 'use tls.requestCert'],
    [{ member: { authToken: 'jwt' } }, 'member.authToken', 'use authToken'],
    [{ rootPassword: 'a' }, 'rootPassword', 'add users and enable authentication through a client'],
  ];
  for (const [options, name, advice] of misplaced)
    await rejects(startAndClose(options), { message: `startMember has no option "${name}": ${advice}` });
});

test('a misplaced option only warns if it is off, or is also set in the right place', async (t) => {
  const options = { certFile: 'a', autoTls: false, caFile: '', tls: { cert: server.cert, key: server.key } };
  deepEqual((await warningsOf(t, options)).logged, ['certFile', 'autoTls', 'caFile']);
});

test('console works as a logger, and an object without its methods is refused', async (t) => {
  const [debug, info] = (['debug', 'info', 'warn'] as const).map((level) => t.mock.method(console, level, () => {}));
  await startAndClose({ log: console });
  match(String(info?.mock.calls.map((call) => call.arguments[0])), /ready to serve client requests/);
  equal(debug?.mock.callCount(), 0);
  await rejects(startAndClose({ log: {} }), /startMember cannot use log: it must have debug, info, warn and error/);
});
