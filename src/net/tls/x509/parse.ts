/** Reads an X.509 certificate, and rejects those that Go cannot read. Source: RFC 5280, section 4.1. */
import { constructedTag, contextTag, DerReader, tag } from './der.js';
import { type Extensions, readExtensions } from './extensions.js';
import { type Name, readName } from './names.js';
import { PublicKey, readSignatureAlgorithm, type Signature } from './public-key.js';

export interface Certificate extends Extensions {
  readonly raw: Buffer;
  /** 1, 2 or 3. Only version 3 has extensions. */
  readonly version: number;
  readonly serial: bigint;
  readonly issuer: Name;
  readonly subject: Name;
  readonly notBeforeMs: number;
  readonly notAfterMs: number;
  readonly key: PublicKey;
  readonly signature: Signature;
}

/** Parses a DER certificate. Error messages begin with `x509:`. */
export function parseCertificate(raw: Buffer): Certificate {
  const input = new DerReader(raw, 'certificate');
  const outer = input.enter();
  if (!input.isEmpty) throw new Error('x509: trailing data');
  const signed = outer.peekEncoded();
  const fields = outer.enter();
  const version = 1 + (fields.has(constructedTag(0)) ? readVersion(fields.enter(constructedTag(0), 'version')) : 0);
  const serial = fields.integer();
  if (serial < 0n) throw new Error('x509: negative serial number');
  if (!fields.peekEncoded().equals(outer.nextEncoded()))
    throw new Error("x509: inner and outer signature algorithm identifiers don't match");
  const algorithm = readSignatureAlgorithm(fields.enter());
  const issuer = readName(fields);
  const validity = fields.enter(tag.sequence, 'validity');
  const [notBeforeMs, notAfterMs] = [validity.time(), validity.time()];
  const subject = readName(fields);
  const key = new PublicKey(fields);
  for (const uniqueId of [contextTag(1), contextTag(2)]) if (fields.has(uniqueId)) fields.next();
  const hasExtensions = version === 3 && fields.has(constructedTag(3));
  const extensions = hasExtensions ? readExtensions(fields.enter(constructedTag(3), 'extensions').enter()) : {};
  const { bytes, unusedBits } = outer.bitString();
  const signature = { algorithm: unusedBits === 0 ? algorithm : undefined, signed, value: bytes };
  return { raw, version, serial, issuer, subject, notBeforeMs, notAfterMs, key, signature, ...extensions };
}

function readVersion(reader: DerReader): number {
  const number = reader.int64();
  if (number < 0 || number > 2 || !reader.isEmpty) throw reader.malformed();
  return number;
}
