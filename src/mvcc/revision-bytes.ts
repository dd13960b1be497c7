/**
 * Revisions as keys of etcd's `key` bucket: main in 8 bytes, `_`, sub in 8 bytes, all big-endian. A tombstone ends with
 * `t`.
 */

import type { Bytes } from '../base/bytes.js';
import { readUint32, writeUint64 } from '../base/bytes.js';
import { check } from '../base/check.js';

export const revisionBytes = 17;
const separator = 0x5f;
const tombstoneSuffix = 0x74;
/** The largest sub revision, which the value store keeps in 32 bits. No transaction has that many changes. */
const subMax = 0xffff_ffff;

/** Writes a key of the `key` bucket at `at`. Returns the position after it. */
export function writeRevision(into: Bytes, at: number, main: number, sub: number, tombstone: boolean): number {
  writeUint64(into, at, main);
  into[at + 8] = separator;
  writeUint64(into, at + 9, sub);
  if (tombstone) into[at + revisionBytes] = tombstoneSuffix;
  return at + (tombstone ? revisionBytes + 1 : revisionBytes);
}

/** A revision as the `meta` bucket stores it for compactions, with sub 0. */
export function encodeRevision(main: number): Bytes {
  const bytes = new Uint8Array(revisionBytes);
  writeRevision(bytes, 0, main, 0, false);
  return bytes;
}

export function decodeRevision(bytes: Bytes): number {
  check(
    bytes.length === revisionBytes && bytes[8] === separator,
    'a stored revision is 17 bytes with `_` in the middle',
  );
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  const main = view.getInt32(0) * 0x1_0000_0000 + view.getUint32(4);
  check(Number.isSafeInteger(main), 'a revision is a safe integer');
  return main;
}

/** Parses the keys of a `key` bucket in order. The input is untrusted, so errors are returned and not thrown. */
export class RevisionKeyParser {
  main = 0;
  sub = -1;
  tombstone = false;

  /**
   * Reads `bytes[start, end)`. Returns a description of the error, if there is one. Also detects a duplicate revision,
   * which is possible in sorted keys because a tombstone's key has an extra `t`.
   */
  read(bytes: Bytes, start: number, end: number): string | undefined {
    const length = end - start;
    const tombstone = length === revisionBytes + 1 && bytes[end - 1] === tombstoneSuffix;
    if ((!tombstone && length !== revisionBytes) || bytes[start + 8] !== separator) return 'a key that is no revision';
    const main = readUint64(bytes, start);
    const sub = readUint64(bytes, start + 9);
    if (main > Number.MAX_SAFE_INTEGER || sub > subMax) return 'a revision out of range';
    if (main === this.main && sub === this.sub) return `revision ${main} twice`;
    this.main = main;
    this.sub = sub;
    this.tombstone = tombstone;
    return undefined;
  }
}

function readUint64(bytes: Bytes, at: number): number {
  return readUint32(bytes, at) * 0x1_0000_0000 + readUint32(bytes, at + 4);
}
