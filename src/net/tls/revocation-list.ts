/**
 * Reads the serial numbers of revoked certificates from a certificate revocation list (CRL).
 *
 * Like etcd, it does not check who signed the list, or whether the list is up to date: the operator vouches for the
 * file. Source: RFC 5280, section 5.1.
 */
import { type Bytes, plainBytes } from '../../base/bytes.js';
import { readPem } from './x509/pem.js';

const malformed = 'x509: malformed crl';
const tag = { integer: 0x02, sequence: 0x30, utcTime: 0x17, generalizedTime: 0x18 } as const;

interface Element {
  readonly tag: number;
  readonly content: Bytes;
}

/** Returns the serial numbers in upper-case hex. Accepts DER, and unlike etcd also PEM. */
export function revokedSerials(file: Bytes): ReadonlySet<string> {
  const serials = new Set<string>();
  for (const list of listsIn(file)) {
    for (const { content } of entriesOf(list)) {
      const [serial] = elementsOf(content);
      if (serial?.tag !== tag.integer) throw new Error(malformed);
      serials.add(serialText(Buffer.from(serial.content).toString('hex')));
    }
  }
  return serials;
}

/** Normalizes a serial number by removing leading zeros. */
export const serialText = (hex: string): string => hex.replace(/^0+/, '').toUpperCase();

function listsIn(file: Bytes): readonly Bytes[] {
  if (file[0] === tag.sequence) return [file];
  const { blocks: all, isWhole } = readPem(file);
  const blocks = all.filter(({ label }) => label === 'X509 CRL');
  if (blocks.length === 0 || !isWhole) throw new Error(malformed);
  return blocks.map(({ bytes }) => plainBytes(bytes));
}

/** Returns the list's revocation entries: the sequence that follows the dates, if there is one. */
function entriesOf(list: Bytes): readonly Element[] {
  const [outer] = elementsOf(list);
  const [toBeSigned] = elementsOf(outer?.content ?? list);
  const parts = elementsOf(toBeSigned?.content ?? list);
  const lastDate = parts.findLastIndex((part) => part.tag === tag.utcTime || part.tag === tag.generalizedTime);
  if (lastDate < 0) throw new Error(malformed);
  const revoked = parts[lastDate + 1];
  return revoked?.tag === tag.sequence ? elementsOf(revoked.content) : [];
}

/** Splits DER into its elements. Throws if the last one is incomplete, for example because the file is being written. */
function elementsOf(bytes: Bytes): readonly Element[] {
  const elements: Element[] = [];
  for (let at = 0; at < bytes.length; ) {
    const [type = 0, short = 0] = bytes.subarray(at, at + 2);
    const lengthBytes = short < 0x80 ? 0 : short & 0x7f;
    const start = at + 2 + lengthBytes;
    const length = bytes.subarray(at + 2, start).reduce((sum, byte) => sum * 256 + byte, 0);
    const end = start + (lengthBytes === 0 ? short : length);
    if (end > bytes.length) throw new Error(malformed);
    elements.push({ tag: type, content: bytes.subarray(start, end) });
    at = end;
  }
  return elements;
}
