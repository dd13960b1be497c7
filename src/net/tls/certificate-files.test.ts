// Proves: PEM files read the same however they were saved, and files that cannot be used get a message with the cause.
import { deepEqual, equal, throws } from 'node:assert/strict';
import { createPrivateKey, generateKeyPairSync } from 'node:crypto';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { selfSigned } from './certificate.js';
import { commonNameIn, readCas, readKeyPair } from './certificate-files.js';
import { systemCas } from './system-cas.js';
import { parseCertificate } from './x509/parse.js';
import { readPem, writePem } from './x509/pem.js';

const validity = { notBefore: new Date('2020-01-01'), notAfter: new Date('2120-01-01') };
const testCa = selfSigned({ commonName: 'authority', isCa: true, ...validity });
const leaf = testCa.issue({ commonName: 'leaf', ...validity });
const chain = leaf.cert + testCa.cert;
const file = (content: string | Uint8Array) => ({ name: 'my.pem', content: Buffer.from(content) });
const pair = (cert: string | Uint8Array, key: string | Uint8Array) => readKeyPair(file(cert), file(key));
const namesIn = (content: string | Uint8Array) => readCas(file(content)).map(({ subject }) => subject.commonName);
const derOf = (pem: string) => readPem(Buffer.from(pem)).blocks[0]?.bytes ?? Buffer.of();

const savedAs: Readonly<Record<string, (pem: string) => string | Uint8Array>> = {
  'Windows line ends': (pem) => pem.replaceAll('\n', '\r\n'),
  'carriage returns': (pem) => pem.replaceAll('\n', '\r'),
  'a byte order mark before each block': (pem) => pem.replaceAll('-----BEGIN', '\ufeff$&'),
  'UTF-16': (pem) => Buffer.from(`\ufeff${pem}`, 'utf16le'),
  'big-endian UTF-16': (pem) => Buffer.from(`\ufeff${pem}`, 'utf16le').swap16(),
  'a UTF-16 file joined with a UTF-8 one': (pem) => {
    const [first = '', ...others] = pem.split(/(?=-----BEGIN)/);
    return Buffer.concat([Buffer.from(`\ufeff${first}`, 'utf16le'), Buffer.from(others.join(''))]);
  },
  'indented, with blanks at the ends': (pem) => pem.replace(/^.+$/gm, '  $& \t'),
  'empty lines': (pem) => pem.replaceAll('\n', '\n\n'),
  'no line break after a block': (pem) => pem.replace(/(END .*)\n/g, '$1'),
  'on one line': (pem) => pem.replaceAll('\n', ' '),
  'a JSON string': (pem) => JSON.stringify(pem),
  'text around the blocks': (pem) => `${pem.replaceAll('-----BEGIN', 'Bag Attributes\n  name: Zoë\n$&')}# end`,
};

for (const [how, save] of Object.entries(savedAs)) {
  test(`files read like clean ones: ${how}`, () => {
    deepEqual(pair(save(chain), save(leaf.key)), pair(chain, leaf.key));
    deepEqual(namesIn(save(chain)), ['leaf', 'authority']);
    equal(commonNameIn(file(save(chain))), 'leaf');
  });
}

test('one file may hold parameters, the key in any format, and the chain', () => {
  const key = createPrivateKey(leaf.key).export({ type: 'sec1', format: 'pem' });
  const all = `-----BEGIN EC PARAMETERS-----\nBggqhkjOPQMBBw==\n-----END EC PARAMETERS-----\n${key}${chain}`;
  deepEqual(pair(all, all), pair(chain, leaf.key));
});

test('a CA that is commented out is not trusted', () => {
  for (const old of [`#${leaf.cert}`, leaf.cert.replace(/^(?=.)/gm, '# ')])
    deepEqual(namesIn(old + testCa.cert), ['authority']);
});

test('half of a file does not count as all of it', () => {
  throws(() => namesIn(chain.slice(0, -40)), /^Error: my.pem contains no certificate, or something other/);
  throws(() => pair(chain.slice(0, -40), leaf.key), /a PEM block in my.pem is incomplete or damaged/);
});

test('a file with the wrong kind of block is named, with what it holds', () => {
  const labelled = (label: string) => leaf.cert.replaceAll('CERTIFICATE', label);
  for (const label of ['CERTIFICATE REQUEST', 'TRUSTED CERTIFICATE'])
    throws(() => pair(labelled(label), leaf.key), {
      message: `tls: failed to find "CERTIFICATE" PEM block in certificate input after skipping PEM blocks of the following types: [${label}] (in my.pem)`,
    });
  throws(() => pair(chain, labelled('PUBLIC KEY')), /in key input after .* types: \[PUBLIC KEY\] \(in my.pem\)$/);
  throws(() => pair(leaf.key, chain), /PEM inputs may have been switched$/);
});

test('encrypted keys, binary files and keys of another type are named', () => {
  const key = createPrivateKey(leaf.key);
  for (const type of ['pkcs8', 'sec1'] as const) {
    const encrypted = key.export({ type, format: 'pem', cipher: 'aes-128-cbc', passphrase: 'secret' });
    throws(() => pair(chain, encrypted), /my.pem is encrypted with a passphrase; decrypt it with/);
  }
  throws(() => pair(derOf(chain), leaf.key), /certificate input: the file seems to be in DER/);
  throws(() => pair(chain, derOf(leaf.key)), /key input: the file seems to be in DER/);
  throws(() => namesIn(derOf(chain)), /seems to be in DER/);
  const other = generateKeyPairSync('ed25519').privateKey.export({ type: 'pkcs8', format: 'pem' });
  throws(() => pair(chain, other), /private key type does not match public key type/);
  throws(() => pair(chain, testCa.key), /private key does not match public key/);
});

test('a weak key is named', () => {
  const { publicKey, privateKey } = generateKeyPairSync('rsa', { modulusLength: 512 });
  // Nothing verifies our own certificate, so its key can be exchanged. Both lengths before it have two bytes.
  const { raw, key } = parseCertificate(derOf(leaf.cert));
  const [at, weak] = [raw.indexOf(key.encoded), publicKey.export({ type: 'spki', format: 'der' })];
  const bytes = Buffer.concat([raw.subarray(0, at), weak, raw.subarray(at + key.encoded.length)]);
  for (const place of [2, 6]) bytes.writeUInt16BE(raw.readUInt16BE(place) + bytes.length - raw.length, place);
  throws(() => pair(writePem({ label: 'CERTIFICATE', bytes }), privateKey.export({ type: 'pkcs1', format: 'pem' })), {
    message: 'tls: the key of my.pem cannot be used: 512-bit RSA keys are insecure: at least 1024 bits are required',
  });
});

test("the system's CAs come from its file and from SSL_CERT_DIR, and damaged ones are skipped", (t) => {
  const dir = mkdtempSync(join(tmpdir(), 'quorate-authorities-'));
  t.after(() => rmSync(dir, { recursive: true }));
  process.env.SSL_CERT_DIR = dir;
  writeFileSync(join(dir, 'both.pem'), chain);
  const damaged = writePem({ label: 'CERTIFICATE', bytes: Buffer.of(1) });
  const found = systemCas(Buffer.from(damaged + testCa.cert));
  deepEqual(
    found.map(({ subject }) => subject.commonName),
    ['authority', 'leaf'],
  );
});
