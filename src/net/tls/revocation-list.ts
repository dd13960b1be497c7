/**
 * Reads the serial numbers of revoked certificates from a certificate revocation list (CRL).
 *
 * Like etcd, it does not check who signed the list, or whether the list is up to date: the operator is trusted to
 * provide a valid file. Source: RFC 5280, section 5.1.
 */
import { type Bytes, plainBytes } from '../../base/bytes.js';
import { readPem } from './x509/pem.js';

const malformed = 'x509: malformed crl';
const tag = { integer: 0x02, sequence: 0x30, utcTime: 0x17, generalizedTime: 0x18 } as const;

interface Element {
  readonly tag: number;
  readonly content: Bytes;
}

/** Maps each revoked serial, in upper-case hex, to its CRL issuers. An issuer is a `Name.id` without the DER header. */
export type RevokedSerials = ReadonlyMap<string, readonly string[]>;

/** Parses a file of one or more CRLs in DER or, unlike etcd, in PEM. */
export function revokedSerials(file: Bytes): RevokedSerials {
  const serials = new Map<string, string[]>();
  for (const { issuer, entries } of crlsIn(file).flatMap(elementsOf).map(parseCrl)) {
    for (const { content } of entries) {
      const [serial] = elementsOf(content);
      if (serial?.tag !== tag.integer) throw new Error(malformed);
      const hex = serialText(Buffer.from(serial.content).toString('hex'));
      serials.set(hex, [...new Set(serials.get(hex)).add(issuer)]);
    }
  }
  return serials;
}

/** Normalizes a serial number by removing leading zeros. */
export const serialText = (hex: string): string => hex.replace(/^0+/, '').toUpperCase();

function crlsIn(file: Bytes): readonly Bytes[] {
  if (file[0] === tag.sequence) return [file];
  const { blocks: all, isComplete } = readPem(file);
  const blocks = all.filter(({ label }) => label === 'X509 CRL');
  if (blocks.length === 0 || !isComplete) throw new Error(malformed);
  return blocks.map(({ bytes }) => plainBytes(bytes));
}

/** Extracts the issuer, which follows the algorithm, and the optional entry list, which follows the dates. */
function parseCrl({ content }: Element): { issuer: string; entries: readonly Element[] } {
  const [toBeSigned] = elementsOf(content);
  const parts = elementsOf(toBeSigned?.content ?? content);
  const lastDate = parts.findLastIndex((part) => part.tag === tag.utcTime || part.tag === tag.generalizedTime);
  if (lastDate < 0) throw new Error(malformed);
  const revoked = parts[lastDate + 1];
  const [, name] = parts.filter((part) => part.tag === tag.sequence);
  const issuer = Buffer.from(name?.content ?? []).toString('latin1');
  return { issuer, entries: revoked?.tag === tag.sequence ? elementsOf(revoked.content) : [] };
}

/** Splits DER into its elements. Throws if the last one is incomplete, for example because the file is being written. */
function elementsOf(bytes: Bytes): readonly Element[] {
  const elements: Element[] = [];
  for (let at = 0; at < bytes.length;) {
    const [type = 0, firstLengthByte = 0] = bytes.subarray(at, at + 2);
    const lengthBytes = firstLengthByte < 0x80 ? 0 : firstLengthByte & 0x7f;
    const start = at + 2 + lengthBytes;
    const length = bytes.subarray(at + 2, start).reduce((sum, byte) => sum * 256 + byte, 0);
    const end = start + (lengthBytes === 0 ? firstLengthByte : length);
    if (end > bytes.length) throw new Error(malformed);
    elements.push({ tag: type, content: bytes.subarray(start, end) });
    at = end;
  }
  return elements;
}
