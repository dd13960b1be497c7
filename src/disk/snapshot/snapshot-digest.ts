/** The SHA-256 digest of a snapshot file. A streamed file ends with its digest, and a copied database does not. */

import { type Bytes, equalBytes } from '../../base/bytes.js';
import { sha256 } from '../../base/hashes/digest.js';
import { rejectGzip } from '../../formats/bolt/bolt-file.js';
import { DatabaseFile } from './database-file.js';

const digestBytes = 32;
/** A database's size is a multiple of the sector size. */
const sectorBytes = 512;
const readBytes = 256 << 10;

export interface SnapshotDigest {
  readonly computed: Bytes;
  /** The digest at the end of the file, if it has one. */
  readonly recorded: Bytes | undefined;
}

export function digestOf(path: string): SnapshotDigest {
  const source = new DatabaseFile(path);
  try {
    rejectGzip(source);
    const hasDigest = source.sizeBytes % sectorBytes === digestBytes;
    const size = source.sizeBytes - (hasDigest ? digestBytes : 0);
    const hasher = sha256();
    for (let at = 0; at < size; at += readBytes) hasher.update(source.read(at, Math.min(readBytes, size - at)));
    return { computed: hasher.digest(), recorded: hasDigest ? source.read(size, digestBytes).slice() : undefined };
  } finally {
    source.close();
  }
}

/** Returns etcd's error message if the file fails its integrity check. */
export function checkDigest({ computed, recorded }: SnapshotDigest): string | undefined {
  if (recorded === undefined) return 'snapshot missing hash but --skip-hash-check=false';
  return equalBytes(recorded, computed)
    ? undefined
    : `expected sha256 ${goFormat(recorded)}, got ${goFormat(computed)}`;
}

/** Formats bytes as Go prints them. */
const goFormat = (bytes: Bytes): string => `[${[...bytes].join(' ')}]`;
