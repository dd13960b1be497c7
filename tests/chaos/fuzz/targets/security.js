// @ts-check
/** Certificates, revocation lists, PEM files and signed tokens. */
import { equal, ok } from 'node:assert/strict';
import { createHmac } from 'node:crypto';
import { plainBytes, text } from '../../../../dist/base/bytes.js';
import { silentLogger } from '../../../../dist/base/logger.js';
import { JsonWebTokens } from '../../../../dist/host/credentials/json-web-tokens.js';
import { revokedSerials } from '../../../../dist/net/tls/revocation-list.js';
import { checkNameConstraints } from '../../../../dist/net/tls/x509/name-constraints.js';
import { parseCertificate } from '../../../../dist/net/tls/x509/parse.js';
import { readPem, writePem } from '../../../../dist/net/tls/x509/pem.js';
import { jsonTokens } from '../mutate.js';
import { latin1, plainJson, same, some } from '../oracles.js';

/** @import { Random } from '../../../../dist/base/random.js' */
/** @import { Target } from '../engine.js' */

// Our own writer of certificates draws random keys and knows few extensions, so these are put together here.

/** @type {(tag: number, ...parts: (Uint8Array | string)[]) => Buffer} */
function der(tag, ...parts) {
  const content = Buffer.concat(parts.map((part) => Buffer.from(part)));
  const { length } = content;
  const lengthBytes = length < 0x80 ? [length] : length < 0x100 ? [0x81, length] : [0x82, length >> 8, length & 0xff];
  return Buffer.concat([Buffer.of(tag, ...lengthBytes), content]);
}

const hex = (/** @type {string} */ digits) => Buffer.from(digits, 'hex');
const sequence = (/** @type {Uint8Array[]} */ ...parts) => der(0x30, ...parts);
const oid = (/** @type {string} */ digits) => der(6, hex(digits));
const bits = (/** @type {Uint8Array} */ bytes) => der(3, hex('00'), bytes);
const [one, yes, none] = [hex('020101'), hex('0101ff'), hex('0500')];
const time = der(0x17, '260101000000Z');
const ed25519 = sequence(oid('2b6570'));
const sha256 = sequence(oid('608648016503040201'), none);
const mask = sequence(oid('2a864886f70d010108'), sha256);
const rsaPss = sequence(
  oid('2a864886f70d01010a'),
  sequence(der(0xa0, sha256), der(0xa1, mask), der(0xa2, hex('020120'))),
);
const rsaKey = sequence(sequence(oid('2a864886f70d010101'), none), bits(sequence(hex('02037fffff'), hex('020103'))));
/** The generator of P-256. */
const point = hex(
  '046b17d1f2e12c4247f8bce6e563a440f277037d812deb33a0f4a13945d898c2964fe342e2fe1a7f9b8ee7eb4a7c0f9e162bce33576b315ececbb6406837bf51f5',
);
const ecKey = sequence(sequence(oid('2a8648ce3d0201'), oid('2a8648ce3d030107')), bits(point));
const subtrees = [der(0x82, '.a'), der(0x81, 'm@a'), der(0x86, 'a'), der(0x87, hex('0a000000ff000000'))].map((name) =>
  sequence(name),
);

/** By the last byte of their ids. */
const extensions = {
  '0e': der(4, 'id'),
  '0f': hex('03020106'),
  11: sequence(der(0x82, '*.a'), der(0x81, '"m"@a'), der(0x86, 's://u@a:1/p'), der(0x87, hex('0a000001'))),
  13: sequence(yes, one),
  '1e': sequence(der(0xa0, ...subtrees), der(0xa1, sequence(der(0x82, 'b.a')))),
  '1f': sequence(sequence(der(0xa0, der(0xa0, der(0x86, 'a'))))),
  20: sequence(sequence(oid('551d2000'))),
  21: sequence(sequence(oid('2a01'), oid('2a02'))),
  23: sequence(der(0x80, 'id')),
  24: sequence(hex('800100'), hex('810101')),
  25: sequence(oid('2b06010505070301')),
  36: one,
};

/** @param {Random} random */
function certificate(random) {
  const name = sequence(
    der(0x31, sequence(oid('550403'), random.pick([der(0x0c, 'é'), der(0x13, 'a'), hex('1e020061')]))),
  );
  const algorithm = random.oneIn(6) ? rsaPss : ed25519;
  // Checking a point of a curve takes ten times as long as the rest.
  const key = random.oneIn(24) ? ecKey : random.pick([rsaKey, sequence(ed25519, bits(new Uint8Array(32)))]);
  const chosen = Object.entries(extensions).filter(([id]) => random.oneIn(['11', '1e'].includes(id) ? 3 : 6));
  const list = sequence(...chosen.map(([id, value]) => sequence(oid(`551d${id}`), der(4, value))));
  const validity = sequence(time, der(0x18, '20560101000000+0100'));
  const signed = sequence(der(0xa0, hex('020102')), one, algorithm, name, validity, name, key, der(0xa3, list));
  return plainBytes(sequence(signed, algorithm, bits(hex('00'))));
}

/** @type {Target} */
const certificates = {
  valid: certificate,
  inPlace: true,
  refusal: ({ message }) => message.startsWith('x509: '),
  parse(input) {
    const { notBeforeMs, notAfterMs, alternativeNames, nameConstraints } = parseCertificate(Buffer.from(input));
    ok(Number.isFinite(notBeforeMs + notAfterMs), 'the dates are numbers');
    if (alternativeNames && nameConstraints) checkNameConstraints(alternativeNames, nameConstraints);
    return true;
  },
};

/** @type {Target} Only serial numbers that are in the file count as revoked. */
const revocationLists = {
  valid(random) {
    const entries = some(random, 3, () => sequence(der(2, random.bytes(3)), time));
    return plainBytes(sequence(sequence(one, ed25519, sequence(), time, time, sequence(...entries)), ed25519));
  },
  refusal: ({ message }) => message === 'x509: malformed crl',
  parse(input) {
    const digits = Buffer.from(input).toString('hex').toUpperCase();
    for (const serial of revokedSerials(input).keys()) ok(digits.includes(serial), 'a serial number is in the file');
    return true;
  },
};

/** @type {Target} */
const pem = {
  words: ['-----', '-----BEGIN A-----', '-----END A-----', 'Proc-Type: 4,ENCRYPTED\n', '\\n'],
  valid: (random) =>
    some(random, 2, () =>
      writePem({ label: random.pick(['A', 'X509 CRL']), bytes: Buffer.from(random.bytes(10)) }),
    ).join(''),
  parse(input) {
    const { blocks, isComplete: isWhole } = readPem(input);
    // A label may have any bytes, but only those in ASCII are ever written again.
    const usable = blocks.filter(({ label, bytes }) => /^[A-Z\d ]+$/.test(label) && bytes.length > 0);
    const contents = (/** @type {typeof blocks} */ all) => all.map(({ label, bytes }) => label + latin1(bytes));
    same(contents(readPem(Buffer.from(usable.map(writePem).join(''))).blocks), contents(usable));
    return isWhole && blocks.length > 0;
  },
};

const secret = Buffer.from('secret');
const tokens = new JsonWebTokens({ algorithm: 'HS256', privateKey: secret, lifetimeMs: 1000, log: silentLogger });

/** @type {Target} An input is a header and claims in two lines, which are signed here. Further lines are the signature. */
const signedTokens = {
  words: [...jsonTokens, '"none"', '"nbf":1e18,', '"exp":1,'],
  valid: () => '{"alg":"HS256"}\n{"username":"a","revision":7,"exp":99999999999}',
  parse(input) {
    const [header = '', claims = '', ...forged] = text(input).split('\n');
    const signed = [header, claims].map((part) => Buffer.from(part).toString('base64url')).join('.');
    const signature =
      forged.length > 0 ? forged.join('.') : createHmac('sha256', secret).update(signed).digest('base64url');
    const identity = tokens.identify(`${signed}.${signature}`);
    if (identity === undefined) return false;
    const { username, revision, exp } = plainJson(claims);
    equal(forged.length, 0, 'a token with another signature is refused');
    equal(plainJson(header).alg, 'HS256');
    ok(!exp || exp * 1000 > Date.now() - 60_000, 'an expired token is refused');
    same(identity, { username, authRevision: Math.floor(revision) });
    return true;
  },
};

/** @type {Record<string, Target>} */
export const targets = { x509: certificates, crl: revocationLists, pem, jwt: signedTokens };
