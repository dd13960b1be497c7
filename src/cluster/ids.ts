/** Derives ids: a member's from its peer URLs and the cluster token, a cluster's from its members. */
import { type Bytes, noBytes, utf8 } from '../base/bytes.js';
import { sha1 } from '../base/hashes/digest.js';
import type { ClusterId, MemberId } from '../base/ids.js';

const idBytes = 8;

/**
 * Derives the id of a member. `addedAtSeconds` is the Unix time at which a later member joins, so that its URL can be
 * used again after a removal. It is undefined for founding members, because every member must compute the same id for
 * them.
 */
export function memberIdOf(peerUrls: readonly string[], token: string, addedAtSeconds: number | undefined): MemberId {
  const time = addedAtSeconds === undefined ? '' : String(addedAtSeconds);
  return firstUint64(sha1(utf8([...peerUrls].sort().join('') + token + time))) as MemberId;
}

/** Derives a cluster ID from its member IDs and, for a restored cluster, the backup's identity `origin`. */
export function clusterIdOf(members: readonly MemberId[], origin: Bytes = noBytes): ClusterId {
  const sorted = [...members].sort((a, b) => (a < b ? -1 : 1));
  const bytes = new Uint8Array(sorted.length * idBytes + origin.length);
  const view = new DataView(bytes.buffer);
  for (const [i, id] of sorted.entries()) view.setBigUint64(i * idBytes, id);
  bytes.set(origin, sorted.length * idBytes);
  return firstUint64(sha1(bytes)) as ClusterId;
}

function firstUint64(digest: Bytes): bigint {
  return new DataView(digest.buffer, digest.byteOffset).getBigUint64(0);
}
