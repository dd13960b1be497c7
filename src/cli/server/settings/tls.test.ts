// Proves: the security options become the TLS settings of the member, and a generated certificate is kept as long as it
// is valid.
import { deepEqual, equal, notEqual, ok, throws } from 'node:assert/strict';
import { X509Certificate } from 'node:crypto';
import { mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { silentLogger } from '../../../base/logger.js';
import { selfSigned } from '../../../net/tls/certificate.js';
import { type Config, defaultConfig } from '../options.js';
import { tlsOf } from './tls.js';

const settingsOf = (config: Partial<Config>) => tlsOf({ ...defaultConfig(), ...config }, silentLogger);
const shared = { cipherSuites: ['A'], minVersion: 'TLSv1.3', maxVersion: undefined };
const ofShared = { cipherSuites: ['A'], tlsMinVersion: 'TLS1.3' };

test('clients and peers have their own options', () => {
  const { client, peer } = settingsOf({
    ...ofShared,
    certFile: 'c.crt',
    keyFile: 'c.key',
    trustedCaFile: 'c.ca',
    clientCertAuth: true,
    clientCrlFile: 'c.crl',
    clientCertAllowedCn: ['app'],
    peerCertFile: 'p.crt',
    peerKeyFile: 'p.key',
    peerClientCertFile: 'pc.crt',
    peerClientKeyFile: 'pc.key',
    peerCertAllowedCn: ['m1', 'm2'],
    peerSkipClientSanVerification: true,
  });
  const none = { ca: undefined, crl: undefined, requestCert: false, clientCert: undefined, clientKey: undefined };
  const ofClient = { cert: 'c.crt', key: 'c.key', ca: 'c.ca', requestCert: true, crl: 'c.crl', allowedHosts: [] };
  deepEqual(client, { ...shared, ...none, ...ofClient, allowedCommonNames: ['app'] });
  const ofPeer = { cert: 'p.crt', key: 'p.key', clientCert: 'pc.crt', clientKey: 'pc.key', skipAddressCheck: true };
  deepEqual(peer, { ...shared, ...none, ...ofPeer, allowedCommonNames: ['m1', 'm2'], allowedHosts: [] });
});

test('a generated certificate is reused until it expires', (t) => {
  const dataDir = mkdtempSync(join(tmpdir(), 'quorate-tls-'));
  t.after(() => rmSync(dataDir, { recursive: true }));
  const listenClientUrls = ['https://10.0.0.1:2379', 'https://localhost:2379'];
  const config = { dataDir, autoTls: true, peerAutoTls: true, listenClientUrls, selfSignedCertValidity: 2 };
  const { client, peer } = settingsOf({ ...config, clientCertAuth: true, peerClientCertAuth: true });
  const [cert, key] = [join(dataDir, 'fixtures', 'client', 'cert.pem'), join(dataDir, 'fixtures', 'client', 'key.pem')];
  deepEqual([client.cert, client.key, client.requestCert, client.isSelfSigned], [cert, key, true, undefined]);
  deepEqual([peer.requestCert, peer.isSelfSigned], [undefined, true]);
  const made = new X509Certificate(readFileSync(cert));
  equal(made.subjectAltName, 'IP Address:10.0.0.1, DNS:localhost');
  ok(Math.abs(Date.parse(made.validTo) - Date.now() - 2 * 365 * 86_400_000) < 600_000);
  if (process.platform !== 'win32')
    deepEqual([statSync(key).mode & 0o777, statSync(join(cert, '..')).mode & 0o777], [0o600, 0o700]);

  const before = readFileSync(cert, 'utf8');
  settingsOf(config);
  equal(readFileSync(cert, 'utf8'), before);
  const expired = selfSigned({ notBefore: new Date('2020-01-01'), notAfter: new Date('2021-01-01') });
  writeFileSync(cert, expired.cert);
  writeFileSync(key, expired.key);
  throws(() => settingsOf({ ...config, selfSignedCertValidity: 0 }), /^Error: selfSignedCertValidity is invalid/);
  settingsOf(config);
  notEqual(readFileSync(cert, 'utf8'), expired.cert);
});

test('a given certificate has precedence over a generated one', () => {
  equal(settingsOf({ autoTls: true, certFile: 'given.crt', keyFile: 'given.key' }).client.cert, 'given.crt');
});
