/**
 * The catalog of formats 1 to 3, an LMDB database with two trees. It is parsed directly, because the LMDB library does
 * not validate pages.
 *
 *     records    the record's name               -> key length 4 | key | value | checksum 4
 *     segments   the name, minus its leading NUL -> value | checksum 4
 *                "checksums"                     -> empty. Absent in format 1, which has no checksums
 *                "committed"                     -> entries 8 | sum of their checksums 4 | checksum 4. Empty before format 3
 *
 * A checksum is the CRC-32C of the name and the value.
 */
import { createHash } from 'node:crypto';
import { type Bytes, concatBytes, plainBytes } from '../../base/bytes.js';
import type { DatabaseSource } from '../../formats/database-source.js';
import { checksum } from '../checksum.js';
import { DamagedFile } from '../damage.js';
import { bootId } from '../platform.js';
import type { EntryVisitor } from '../values/catalog-entries.js';
import { LmdbFile } from './lmdb/lmdb-file.js';

const checksumBytes = 4;
const checksumsKey = Buffer.from('checksums');
const summaryKey = Buffer.from('committed');
/** LMDB keys are limited to 1978 bytes. A longer key is stored as a prefix plus a hash. */
const unhashedKeyBytesMax = 1024;

const bufferOf = (bytes: Bytes): Buffer => Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
const checksumOf = (name: Uint8Array, value: Uint8Array): number =>
  checksum(value, 0, value.length, checksum(name, 0, name.length, 0));

function uint32Bytes(number: number): Buffer {
  const bytes = Buffer.alloc(4);
  bytes.writeUInt32LE(number);
  return bytes;
}

const withChecksum = (name: Uint8Array, value: Uint8Array): Buffer =>
  Buffer.concat([value, uint32Bytes(checksumOf(name, value))]);

function storedName(name: Bytes): Buffer {
  const keyStart = name.indexOf(0) + 1;
  if (name.length <= keyStart + unhashedKeyBytesMax) return bufferOf(name);
  const hash = createHash('sha256').update(name.subarray(keyStart)).digest();
  return Buffer.concat([name.subarray(0, keyStart + unhashedKeyBytesMax), hash]);
}

class Summary {
  entries = 0;
  #total = 0;

  add(sum: number): void {
    this.entries++;
    this.#total = (this.#total + sum) >>> 0;
  }

  encode(): Buffer {
    const value = Buffer.alloc(12);
    value.writeDoubleLE(this.entries, 0);
    value.writeUInt32LE(this.#total, 8);
    return withChecksum(summaryKey, value);
  }
}

/**
 * Visits all entries, with names in the current format. Throws unless they match the last commit exactly. A salvage
 * checks only individual entries.
 */
export function readLmdbCatalog(path: string, source: DatabaseSource, visit: EntryVisitor, isSalvage = false): void {
  const damaged = (what: string) => new DamagedFile(path, what);
  const damagedEntry = (name: Bytes) =>
    damaged(`the entry ${/^\w*/.exec(bufferOf(name).toString('latin1'))?.[0]} of the catalog is damaged`);
  const file = new LmdbFile(source, currentBoot());
  const found: { hasSums?: true; summary?: Buffer } = {};
  file.scan('segments', (name, stored) => {
    if (checksumsKey.equals(name)) found.hasSums = true;
    if (summaryKey.equals(name)) found.summary = Buffer.from(stored);
  });
  const { hasSums, summary } = found;
  const seen = new Summary();
  const verifyEntry = (name: Bytes, stored: Bytes) => {
    const value = hasSums ? stored.subarray(0, -checksumBytes) : stored;
    const sum = checksumOf(name, value);
    if (hasSums && (stored.length < checksumBytes || bufferOf(stored).readUInt32LE(value.length) !== sum))
      throw damagedEntry(name);
    seen.add(sum);
    return plainBytes(value);
  };
  file.scan('records', (name, stored) => {
    const value = verifyEntry(name, stored);
    const keyEnd = 4 + bufferOf(value).readUInt32LE(0);
    const fullName = concatBytes([name.subarray(0, name.indexOf(0) + 1), value.subarray(4, keyEnd)]);
    // Without checksums, a damaged name can be detected only by comparing it with the key stored in the value.
    if (name.indexOf(0) < 1 || !storedName(fullName).equals(name)) throw damagedEntry(name);
    visit(fullName, value.slice(keyEnd));
  });
  file.scan('segments', (name, stored) => {
    if (!checksumsKey.equals(name) && !summaryKey.equals(name))
      visit(concatBytes([Uint8Array.of(0), name]), verifyEntry(name, stored));
  });
  if (isSalvage) return;
  // A crash during the first start may leave a catalog that lacks a tree.
  const allowed = summary === undefined ? ['', 'records', 'records,segments'] : ['records,segments'];
  if (!allowed.includes(file.treeNames().join())) throw damaged('the catalog has missing or unexpected trees');
  if (summary === undefined && seen.entries > 0)
    throw damaged('the catalog has entries, but its commit record is missing');
  if (summary?.length && !(hasSums && summary.equals(seen.encode())))
    throw damaged(`the ${seen.entries} entries of the catalog do not match its last commit`);
}

/** The boot ID prefix by which LMDB detects a reboot, or 0 if there is none. */
function currentBoot(): bigint {
  const [digits = '0'] = /^[\da-f]+/i.exec(bootId()) ?? [];
  return BigInt(`0x${digits}`);
}
