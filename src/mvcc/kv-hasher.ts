/** Computes the checksum of `HashKV`: which stored revisions it includes, and in which form. */

import type { Bytes } from '../base/bytes.js';
import { utf8 } from '../base/bytes.js';
import { combineCrc32c, crc32c } from '../base/hashes/crc32c.js';
import type { Checksum } from '../formats/wal/format.js';
import { buckets } from './buckets.js';
import type { KvHash } from './compaction-hashes.js';
import { revisionBytes, writeRevision } from './revision-bytes.js';
import type { CompressedValue } from './value-store.js';

const bucket = utf8(buckets.key);

/** Checksums a stored revision as etcd's database has it: its key, then its value. */
export class RowChecksum {
  readonly #key = new Uint8Array(revisionBytes + 1);

  constructor(private readonly checksum: Checksum = crc32c) {}

  extend(previous: number, main: number, sub: number, tombstone: boolean, value: Bytes | CompressedValue): number {
    const sum = crc32c(this.#key, 0, writeRevision(this.#key, 0, main, sub, tombstone), previous);
    return 'checksum' in value
      ? combineCrc32c(sum, value.checksum(), value.length)
      : this.checksum(value, 0, value.length, sum);
  }
}

export class KvHasher {
  readonly #rows: RowChecksum;
  #sum = 0;
  #compactRevision = -1;
  #revision = 0;
  #hasNoKeys = false;

  constructor(checksum?: Checksum) {
    this.#rows = new RowChecksum(checksum);
  }

  begin(compactRevision: number, revision: number, anyAlive: boolean): void {
    this.#hasNoKeys = !anyAlive;
    this.#compactRevision = compactRevision;
    this.#revision = revision;
    this.#sum = crc32c(bucket);
  }

  /**
   * Adds a revision to the hash, unless it is above the hash's revision.
   *
   * A caller passes a revision at or below the compacted one only if the compaction keeps it. A tombstone exactly at
   * the compacted revision is kept but not hashed: etcd before 3.5.16 did not keep it, and hashes had to stay equal
   * across versions.
   */
  add(main: number, sub: number, tombstone: boolean, value: Bytes | CompressedValue): void {
    if (main > this.#revision || (tombstone && main === this.#compactRevision)) return;
    this.#sum = this.#rows.extend(this.#sum, main, sub, tombstone, value);
  }

  /** Adds the revisions of a block, by its summary. All must lie above the compacted revision, and within the hash's. */
  addBlock(checksum: number, bytes: number): void {
    this.#sum = combineCrc32c(this.#sum, checksum, bytes);
  }

  end(): KvHash {
    const result = { hash: this.#sum, compactRevision: this.#compactRevision, revision: this.#revision };
    return this.#hasNoKeys ? { ...result, hasNoKeys: true } : result;
  }
}
