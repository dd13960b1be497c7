// Proves: a listener refuses expired, revoked, foreign and not allowed certificates and says whom and why, takes
// replaced files up at once, and resumes no session.
import { deepEqual, equal, match, ok, rejects, throws } from 'node:assert/strict';
import { once } from 'node:events';
import { mkdtempSync, rmSync, unlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { type ConnectionOptions, connect, type TLSSocket } from 'node:tls';
import { silentLogger } from '../../base/logger.js';
import {
  certified,
  get,
  issued,
  logged,
  rejected,
  rejection,
  served,
  server,
  stranger,
  testCa,
  trusting,
  validity,
} from '../fixtures/tls-files.js';
import { hostsOf } from './certificate-hosts.js';
import { checkHttp2Ciphers } from './cipher-suites.js';
import { SecureDialing } from './secure-dialing.js';
import type { TlsSettings } from './tls-settings.js';

const dir = mkdtempSync(join(tmpdir(), 'quorate-certificates-'));
after(() => rmSync(dir, { recursive: true }));

const [alice, bob] = [issued('alice'), issued('bob', { hosts: ['bob.example.com', '10.0.0.1'] })];
const asAlice = certified(alice);
const asBob = certified(bob);
const verifying = { ca: testCa.cert, requestCert: true };

function file(name: string, content: string | Uint8Array): string {
  const path = join(dir, name);
  writeFileSync(path, content);
  return path;
}

/** Connects and waits until the server has spoken, so that the session is complete. */
async function dial(url: string, options: ConnectionOptions): Promise<TLSSocket> {
  const socket = connect({ ...options, host: '127.0.0.1', port: Number(new URL(url).port) });
  socket.once('end', () => socket.destroy(new Error('the server has disconnected')));
  socket.on('error', () => socket.destroy());
  socket.write('GET / HTTP/1.1\r\nHost: h\r\n\r\n');
  await once(socket, 'data');
  return socket;
}

test('a certificate names a user only if certificates are requested for that', async () => {
  equal(await get(await served(verifying), asAlice), '1.1 true 127.0.0.1:port alice');
  equal(await get(await served({ ca: testCa.cert }), asAlice), '1.1 true 127.0.0.1:port nobody');
  equal(await get(await served({}), asAlice), '1.1 true 127.0.0.1:port nobody');
});

test('an expired certificate and one that is not valid yet are refused', async () => {
  const url = await served(verifying);
  const [past, future] = [new Date('2021-01-01'), new Date('2110-01-01')];
  for (const dates of [{ notAfter: past }, { notBefore: future }]) {
    await rejects(get(url, certified(issued('late', dates))));
    match(await rejection(), /^tls: failed to verify certificate: x509: certificate has expired or is not yet valid: /);
  }
});

test('a certificate without a common name names a user who does not exist, not nobody', async () => {
  const nameless = certified(testCa.issue({ organization: 'Example', ...validity }));
  match(await get(await served(verifying), nameless), /port $/);
});

test('only allowed names and hosts are accepted', async () => {
  for (const rule of [{ allowedCommonNames: ['carol', 'bob'] }, { allowedHosts: ['x', 'bob.example.com'] }]) {
    const url = await served({ ...verifying, ...rule });
    match(await get(url, asBob), /bob$/);
    await rejects(get(url, asAlice));
    equal(await rejection(), 'client certificate authentication failed');
  }
  const both = served({ allowedCommonNames: ['a', 'b'], allowedHosts: ['c'] });
  await rejects(both, {
    message: 'AllowedCNs and AllowedHostnames are mutually exclusive (cns=["a" "b"], hostnames=["c"])',
  });
});

test('revoked certificates are refused as soon as the list names them', async () => {
  const since = new Date('2024-01-01');
  const crl = file('crl', testCa.revoke([alice], since));
  const url = await served({ ...verifying, crl });
  match(await get(url, asBob), /bob$/);
  await rejects(get(url, asAlice));
  match(await rejection(), /^transport: certificate serial [0-9a-f]+ revoked$/);

  const pem = Buffer.from(testCa.revoke([alice, bob], since)).toString('base64');
  writeFileSync(crl, `-----BEGIN X509 CRL-----\n${pem}\n-----END X509 CRL-----\n`);
  await rejects(get(url, asBob));
  const { error, ...whom } = await rejected();
  match(String(error), /revoked$/);
  deepEqual([whom['dns-names'], whom['ip-addresses']], [['bob.example.com'], ['10.0.0.1']]);

  // The last good list stays in use.
  writeFileSync(crl, testCa.revoke([], since).subarray(0, 50));
  await rejects(get(url, asBob));
  equal(logged.shift()?.[0], 'failed to read revoked certificates');
  match(await rejection(), /revoked$/);
  writeFileSync(crl, testCa.revoke([], since));
  match(await get(url, asBob), /bob$/);
});

test('a revoked intermediate CA revokes its certificates', async () => {
  const between = testCa.issue({ commonName: 'between', isCa: true, ...validity });
  const { key, cert } = between.issue({ commonName: 'carol', ...validity });
  const asCarol = certified({ key, cert: cert + between.cert });
  match(await get(await served(verifying), asCarol), /carol$/);
  const url = await served({ ...verifying, crl: testCa.revoke([between], new Date('2024-01-01')) });
  await rejects(get(url, asCarol));
  match(await rejection(), /revoked$/);
  const trustsBetween = await served({ ca: between.cert, requestCert: true });
  match(await get(trustsBetween, certified({ key, cert })), /carol$/);
});

test('a trusted CA that a client sends along is revoked only by the CA above it', async () => {
  const between = testCa.issue({ commonName: 'between', isCa: true, ...validity });
  const { key, cert } = between.issue({ commonName: 'carol', ...validity });
  const [ca, since] = [between.cert + testCa.cert, new Date('2024-01-01')];
  const connectWith = async (crl: Uint8Array) =>
    get(await served({ ca, requestCert: true, crl }), certified({ key, cert: cert + ca }));
  // These stand for leaves whose serial numbers equal those of the CAs.
  match(await connectWith(between.revoke([between, testCa], since)), /carol$/);
  match(await connectWith(testCa.revoke([testCa], since)), /carol$/);
  await rejects(connectWith(testCa.revoke([between], since)));
  match(await rejection(), /revoked$/);
});

test('no alternative name of a certificate passes for two', () => {
  const hosts = (subjectAltName: string) => Object.values(hostsOf({ subjectAltName })).flat();
  deepEqual(hosts('DNS:a.example.com, IP Address:0:0:0:0:0:0:0:1, email:x@y, DNS:b'), ['::1', 'a.example.com', 'b']);
  deepEqual(hosts('URI:"http://x/, DNS:evil", URI:http://x/DNS:evil, DNS:"a, DNS:b"'), ['a, DNS:b']);
});

test('a certificate must fit the address of its owner where that is checked', async () => {
  const checking = { checksAddresses: true };
  const url = await served(verifying, checking);
  for (const hosts of [[], ['127.0.0.1'], ['elsewhere.invalid', '127.0.0.1'], ['localhost']])
    match(await get(url, certified(issued('peer', { hosts }))), /peer$/);
  await rejects(get(url, certified(issued('peer', { hosts: ['10.0.0.1', '::1'] }))));
  equal(await rejection(), 'x509: certificate is valid for 10.0.0.1, ::1, not 127.0.0.1');
  await rejects(get(url, asBob));
  match(await rejection(), /^tls: "127.0.0.1" does not match any of DNSNames \["bob.example.com"\]/);
  match(await get(await served({ ...verifying, skipAddressCheck: true }, checking), asBob), /bob$/);
});

test('replaced files apply to the next connection, and a pair that does not fit changes nothing', async () => {
  const [cert, key, ca] = [file('crt', server.cert), file('key', server.key), file('ca', testCa.cert)];
  const url = await served({ cert, key, ca });
  const subject = async () => {
    const socket = await dial(url, asAlice);
    const { subject } = socket.getPeerCertificate();
    socket.destroy();
    return subject.CN;
  };
  equal(await subject(), 'server');
  const next = issued('next', { hosts: ['127.0.0.1'] });
  for (const [half, reason] of [
    [next.cert, 'tls: private key does not match public key'],
    [next.cert.slice(0, 100), 'tls: failed to find any PEM data in certificate input'],
    ['', 'tls: failed to find any PEM data in certificate input'],
  ] as const) {
    writeFileSync(cert, half);
    for (const _ of [1, 2]) equal(await subject(), 'server');
    const [line, fields] = logged.shift() ?? [];
    deepEqual([line, fields?.error], ['failed to create peer certificate', reason]);
  }
  unlinkSync(cert);
  equal(await subject(), 'server');
  equal(logged.shift()?.[0], 'failed to find peer cert files');
  writeFileSync(cert, next.cert);
  writeFileSync(key, next.key);
  equal(await subject(), 'next');
  writeFileSync(ca, stranger.cert);
  await rejects(subject());
  match(await rejection(), /unknown authority$/);
  deepEqual(logged, []);
});

test('no request is lost while certificates are replaced', async () => {
  const [cert, key] = [file('busy.crt', server.cert), file('busy.key', server.key)];
  const url = await served({ cert, key, ca: testCa.cert });
  let responded = 0;
  const clients = Array.from({ length: 4 }, async () => {
    for (let i = 0; i < 40; i++) {
      await get(url, asAlice);
      responded++;
    }
  });
  const allResponded = Promise.all(clients);
  for (let pair = 0; responded < 160; pair++) {
    const next = issued(`pair ${pair}`, { hosts: ['127.0.0.1'] });
    // Connections begin between these writes, and see halves and pairs that do not fit.
    for (const [path, text] of [
      [cert, next.cert.slice(0, 200)],
      [cert, next.cert],
      [key, ''],
      [key, next.key],
    ] as const) {
      writeFileSync(path, text);
      await Promise.race([allResponded, new Promise(setImmediate)]);
    }
  }
  await allResponded;
  ok(logged.length > 0, 'some of the halves were seen');
  for (const [line] of logged.splice(0)) equal(line, 'failed to create peer certificate');
});

test('sessions are not resumed', async () => {
  for (const maxVersion of ['TLSv1.2', 'TLSv1.3'] as const) {
    const url = await served(verifying);
    const options = { ...asAlice, maxVersion };
    let session: Buffer | undefined;
    const first = connect({ ...options, host: '127.0.0.1', port: Number(new URL(url).port) });
    first.on('session', (given) => {
      session = given;
    });
    first.write('GET / HTTP/1.1\r\nHost: h\r\n\r\n');
    await once(first, 'data');
    session ??= first.getSession();
    const second = await dial(url, { ...options, session });
    ok(!second.isSessionReused(), maxVersion);
    for (const socket of [first, second]) socket.destroy();
  }
});

test('versions and cipher suites are limited by their names in Go', async () => {
  const suite = 'TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384';
  const url = await served({ cipherSuites: [suite], maxVersion: 'TLSv1.2' });
  const socket = await dial(url, trusting);
  deepEqual([socket.getProtocol(), socket.getCipher().standardName], ['TLSv1.2', suite]);
  socket.destroy();
  const modern = await served({ minVersion: 'TLSv1.3' });
  await rejects(dial(modern, { ...trusting, maxVersion: 'TLSv1.2' }));
  equal(await rejection(), 'tls: client offered only unsupported versions');
  await rejects(served({ cipherSuites: [suite, 'TLS_WHAT'] }), { message: 'unexpected TLS cipher suite "TLS_WHAT"' });
  await rejects(served({ cipherSuites: ['constructor'] }), { message: 'unexpected TLS cipher suite "constructor"' });
});

test('HTTP/2 needs one of two cipher suites, unless TLS 1.2 is off', () => {
  const some = ['TLS_RSA_WITH_AES_128_CBC_SHA'];
  throws(() => checkHttp2Ciphers({ cipherSuites: some }), /CipherSuites is missing an HTTP\/2-required AES_128_GCM/);
  checkHttp2Ciphers({ cipherSuites: some, minVersion: 'TLSv1.3' });
  checkHttp2Ciphers({ cipherSuites: [...some, 'TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256'] });
  checkHttp2Ciphers({});
});

test('a member does not start with files that it could not present to others', async () => {
  await rejects(served({ clientCert: join(dir, 'none'), clientKey: alice.key }), { message: /no such file/ });
  await rejects(served({ clientCert: alice.cert, clientKey: bob.key }), { message: /does not match public key$/ });
  match(await get(await served({ clientCert: alice.cert, clientKey: alice.key }), trusting), /nobody$/);
});

test('a member that dials presents its certificate and verifies the other', async () => {
  const url = await served(verifying);
  const dialing = (tls: object) =>
    new SecureDialing({ cert: alice.cert, key: alice.key, ca: testCa.cert, ...tls }, silentLogger);
  const to = async (host: string, tls = {}) => {
    const socket = await dial(url, dialing(tls).to(host));
    socket.destroy();
    return socket.authorized;
  };
  equal(await to('127.0.0.1'), true);
  equal(await to('localhost'), true);
  await rejects(to('elsewhere'), /certificate is valid for localhost, not elsewhere$/);
  await rejects(to('127.0.0.1', { allowedCommonNames: ['x'] }), /client certificate authentication failed$/);
  await rejects(to('127.0.0.1', { ca: stranger.cert }), /certificate/);
  equal(await to('elsewhere', { ca: undefined, isSelfSigned: true }), false);
  throws(() => dialing({ key: undefined }), /^Error: KeyFile and CertFile must both be present/);
  throws(() => dialing({ clientCert: 'a' }), /^Error: ClientKeyFile and ClientCertFile must both be present or/);
});

test('members found in DNS must have a certificate for the domain, unless the cluster has its own CAs', async (t) => {
  const file = join(dir, 'system.crt');
  writeFileSync(file, testCa.cert);
  const before = process.env.SSL_CERT_FILE;
  process.env.SSL_CERT_FILE = file;
  t.after(() => {
    if (before === undefined) delete process.env.SSL_CERT_FILE;
    else process.env.SSL_CERT_FILE = before;
  });
  const url = await served({});
  const dialDomain = (domain: string, tls: TlsSettings) => {
    const dialing = new SecureDialing(tls, silentLogger);
    dialing.requireDomain(domain);
    return get(url, dialing.to('127.0.0.1'));
  };
  match(await dialDomain('localhost', {}), /^1\.1 /);
  await rejects(dialDomain('example.test', {}), /certificate is valid for .*, not example\.test$/);
  match(await dialDomain('example.test', { ca: testCa.cert }), /^1\.1 /);
});
