/**
 * Creates X.509 certificates, each with its own key, for tests and for members that sign their own certificates.
 *
 *     const ca = selfSigned({ commonName: 'ca', isCa: true, ...validity });
 *     const server = ca.issue({ hosts: ['localhost', '127.0.0.1'], ...validity });
 *     createServer({ key: server.key, cert: server.cert });
 *
 * Keys are ECDSA on P-256. Source: RFC 5280 for the structure, X.690 for the encoding (DER).
 */

import { createHash, generateKeyPairSync, type KeyObject, randomBytes, sign, X509Certificate } from 'node:crypto';
import { ipBytes, parseIp } from '../../base/addresses/ip.js';
import { type Bytes, concatBytes, plainBytes, utf8 } from '../../base/bytes.js';
import { tag as universalTag } from './x509/der.js';

export interface CertificateOptions {
  readonly commonName?: string;
  readonly organization?: string;
  /** Host names and IP addresses that the certificate is valid for. */
  readonly hosts?: readonly string[];
  readonly notBefore: Date;
  readonly notAfter: Date;
  /** The certificate may sign other certificates. */
  readonly isCa?: boolean;
}

export class KeyedCertificate {
  /** The certificate and its private key, in PEM. */
  readonly cert: string;
  readonly key: string;
  readonly #privateKey: KeyObject;
  readonly #subject: Bytes;
  readonly #keyId: Bytes;

  /** Without an issuer, the certificate is self-signed. */
  constructor(options: CertificateOptions, issuer?: KeyedCertificate) {
    const { privateKey, publicKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
    const publicInfo = plainBytes(publicKey.export({ type: 'spki', format: 'der' }));
    this.#privateKey = privateKey;
    this.#subject = distinguishedName(options);
    this.#keyId = plainBytes(createHash('sha256').update(publicInfo).digest()).subarray(0, 20);
    const signer = issuer ?? this;
    const content = sequence(
      der(tag.version, integer([2])),
      // The serial number must be positive and at most 20 bytes long. Source: RFC 5280, section 4.1.2.2.
      integer([0x40 | (randomBytes(1).readUInt8() & 0x3f), ...randomBytes(15)]),
      ecdsaWithSha256,
      signer.#subject,
      sequence(time(options.notBefore), time(options.notAfter)),
      this.#subject,
      publicInfo,
      der(tag.extensions, sequence(...extensionsOf(options, this.#keyId, signer.#keyId))),
    );
    const signature = plainBytes(sign('sha256', content, signer.#privateKey));
    this.cert = pem('CERTIFICATE', sequence(content, ecdsaWithSha256, bitString(signature)));
    this.key = privateKey.export({ type: 'pkcs8', format: 'pem' }).toString();
  }

  issue(options: CertificateOptions): KeyedCertificate {
    return new KeyedCertificate(options, this);
  }

  /** Returns a list (CRL), in DER, that revokes the given certificates. */
  revoke(certificates: readonly KeyedCertificate[], since: Date): Bytes {
    const entries = certificates.map(({ cert }) => {
      const serial = Buffer.from(new X509Certificate(cert).serialNumber, 'hex');
      return sequence(integer([...serial]), time(since));
    });
    const content = sequence(integer([1]), ecdsaWithSha256, this.#subject, time(since), sequence(...entries));
    return sequence(content, ecdsaWithSha256, bitString(plainBytes(sign('sha256', content, this.#privateKey))));
  }
}

export const selfSigned = (options: CertificateOptions): KeyedCertificate => new KeyedCertificate(options);

const tag = {
  ...universalTag,
  utf8String: 0x0c,
  // Context-specific tags: their meaning depends on the structure around them (certificate, host name or key
  // identifier).
  version: 0xa0,
  extensions: 0xa3,
  dnsName: 0x82,
  address: 0x87,
  keyId: 0x80,
} as const;

function der(type: number, ...contents: readonly Bytes[]): Bytes {
  const content = concatBytes(contents);
  const { length } = content;
  const size = length < 0x80 ? [length] : length < 0x100 ? [0x81, length] : [0x82, length >> 8, length & 0xff];
  return concatBytes([Uint8Array.of(type, ...size), content]);
}

const sequence = (...parts: readonly Bytes[]): Bytes => der(tag.sequence, ...parts);
const integer = (bytes: readonly number[]): Bytes => der(tag.integer, Uint8Array.from(bytes));
const bitString = (bytes: Bytes, unusedBits = 0): Bytes => der(tag.bitString, Uint8Array.of(unusedBits), bytes);

/** Encodes an OID such as `2.5.4.3`. The first two arcs share a byte, and the others are in base 128. */
function objectId(dotted: string): Bytes {
  const [first = 0, second = 0, ...others] = dotted.split('.').map(Number);
  const bytes = [first * 40 + second];
  for (const number of others) {
    const digits = [number & 0x7f];
    for (let rest = number >> 7; rest > 0; rest >>= 7) digits.unshift((rest & 0x7f) | 0x80);
    bytes.push(...digits);
  }
  return der(tag.objectId, Uint8Array.from(bytes));
}

const ecdsaWithSha256 = sequence(objectId('1.2.840.10045.4.3.2'));

/** Encodes a date as UTCTime, or from 2050 on as GeneralizedTime. Source: RFC 5280, section 4.1.2.5. */
function time(date: Date): Bytes {
  const digits = date.toISOString().replace(/\.\d+|[-:T]/g, '');
  return date.getUTCFullYear() < 2050
    ? der(tag.utcTime, utf8(digits.slice(2)))
    : der(tag.generalizedTime, utf8(digits));
}

function distinguishedName({ organization, commonName }: CertificateOptions): Bytes {
  const parts: Bytes[] = [];
  for (const [id, value] of [
    ['2.5.4.10', organization],
    ['2.5.4.3', commonName],
  ] as const)
    if (value !== undefined) parts.push(der(tag.set, sequence(objectId(id), der(tag.utf8String, utf8(value)))));
  return sequence(...parts);
}

const extensionId = {
  subjectKey: '2.5.29.14',
  keyUsage: '2.5.29.15',
  hosts: '2.5.29.17',
  basicConstraints: '2.5.29.19',
  issuerKey: '2.5.29.35',
  purposes: '2.5.29.37',
} as const;
const purposes = { server: '1.3.6.1.5.5.7.3.1', client: '1.3.6.1.5.5.7.3.2' } as const;
const derTrue = der(tag.boolean, Uint8Array.of(0xff));
/** Key usage bit strings. Source: RFC 5280, section 4.2.1.3. */
const usage = { signature: bitString(Uint8Array.of(0x80), 7), signatureAndIssuing: bitString(Uint8Array.of(0x86), 1) };

function extensionsOf(options: CertificateOptions, keyId: Bytes, issuerKeyId: Bytes): readonly Bytes[] {
  const { hosts = [], isCa = false, commonName, organization } = options;
  const extension = (id: string, value: Bytes, isCritical = false) =>
    sequence(objectId(id), ...(isCritical ? [derTrue] : []), der(tag.octetString, value));
  const extensions = [
    extension(extensionId.basicConstraints, isCa ? sequence(derTrue) : sequence(), true),
    extension(extensionId.keyUsage, isCa ? usage.signatureAndIssuing : usage.signature, true),
    extension(extensionId.subjectKey, der(tag.octetString, keyId)),
    extension(extensionId.issuerKey, sequence(der(tag.keyId, issuerKeyId))),
  ];
  if (!isCa) extensions.push(extension(extensionId.purposes, sequence(...Object.values(purposes).map(objectId))));
  const isNameless = commonName === undefined && organization === undefined;
  if (hosts.length > 0) extensions.push(extension(extensionId.hosts, sequence(...hosts.map(hostName)), isNameless));
  return extensions;
}

function hostName(host: string): Bytes {
  const ip = parseIp(host);
  return ip === undefined ? der(tag.dnsName, utf8(host)) : der(tag.address, Uint8Array.from(ipBytes(ip)));
}

function pem(label: string, bytes: Bytes): string {
  const lines =
    Buffer.from(bytes)
      .toString('base64')
      .match(/.{1,64}/g) ?? [];
  return [`-----BEGIN ${label}-----`, ...lines, `-----END ${label}-----`, ''].join('\n');
}
