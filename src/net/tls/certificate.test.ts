// Proves: OpenSSL, through Node, reads every field of a certificate correctly and accepts the signatures.
import { deepEqual, equal, ok } from 'node:assert/strict';
import { createPrivateKey, X509Certificate } from 'node:crypto';
import { test } from 'node:test';
import { selfSigned } from './certificate.js';

const validity = { notBefore: new Date('2020-01-01'), notAfter: new Date('2049-12-31T23:59:59Z') };

test('a CA, and a certificate that it signed', () => {
  const testCa = selfSigned({ commonName: 'authority', organization: 'etcd', isCa: true, ...validity });
  const hosts = ['localhost', '*.example.com', '127.0.0.1', '::1', 'fe80::1:2'];
  const issued = testCa.issue({ commonName: 'sërver', hosts, ...validity, notAfter: new Date('2120-06-01') });
  const [signer, signed] = [new X509Certificate(testCa.cert), new X509Certificate(issued.cert)];
  deepEqual([signer.subject, signer.issuer], ['O=etcd\nCN=authority', 'O=etcd\nCN=authority']);
  deepEqual([signer.ca, signed.ca], [true, false]);
  equal(signed.toLegacyObject().subject.CN, 'sërver');
  for (const name of ['localhost', 'a.example.com']) equal(signed.checkHost(name) === undefined, false, name);
  for (const address of ['127.0.0.1', '::1', 'fe80::1:2']) equal(signed.checkIP(address), address);
  equal(signed.checkHost('elsewhere'), undefined);
  deepEqual([signed.validFrom, signer.validTo], ['Jan  1 00:00:00 2020 GMT', 'Dec 31 23:59:59 2049 GMT']);
  equal(signed.validTo, 'Jun  1 00:00:00 2120 GMT', 'dates from 2050 on are encoded differently');
  ok(signed.checkIssued(signer) && signed.verify(signer.publicKey) && signer.verify(signer.publicKey));
  ok(!signed.verify(signed.publicKey) && signed.checkPrivateKey(createPrivateKey(issued.key)));
});
