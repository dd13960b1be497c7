/** A digest of a set of keys, which can follow the set's changes without holding it. */
import { createHash } from 'node:crypto';
import type { Bytes } from '../../../base/bytes.js';

/** The exclusive or of a 48-bit hash of each key. */
export type KeyDigest = number;

export const emptyDigest: KeyDigest = 0;

/** Adds a key that the set lacks, or removes one that it has. */
export const toggleKey = (digest: KeyDigest, key: Bytes): KeyDigest =>
  Number(BigInt(digest) ^ BigInt(createHash('sha256').update(key).digest().readUIntBE(0, 6)));
