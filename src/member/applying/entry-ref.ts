/**
 * The reference by which an operator identifies a log entry: its index and the checksum of its data.
 *
 *     345:9f3a77c1
 *
 * Because of the checksum, it never matches a different entry, such as one of another cluster or after a restore.
 */
import { crc32c } from '../../base/hashes/crc32c.js';
import type { Entry } from '../../wire/raftpb/types.js';

export function entryRef({ index, data }: Entry): string {
  return `${index}:${(crc32c(data) >>> 0).toString(16).padStart(8, '0')}`;
}

export const isEntryRef = (text: string): boolean => /^[1-9]\d{0,14}:[0-9a-f]{8}$/.test(text);
