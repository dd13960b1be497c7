/**
 * Stored revisions as members send them to each other, at `/quorate/revisions` on the peer port. A revision has the
 * same bytes on every member, whatever block and file it is in.
 *
 *     response   checksum 8 | revision 8 | compacted 8 | is complete 8 | rows
 *     row        main 8 | sub 8 | 1 for a tombstone, plus 2 if dropped 8 | length 8 | value
 */

import { type Bytes, concatBytes, uint64Bytes, uint64Of, utf8 } from '../../base/bytes.js';
import { crc32c } from '../../base/hashes/crc32c.js';
import { type ClusterId, idToHex, type MemberId } from '../../base/ids.js';
import { workSizes } from '../../base/tasks/work-sizes.js';
import { countField, fieldOf, jsonText } from '../../base/text/json.js';
import type { Peers } from '../../member/ports/peers.js';
import type { ValueStore } from '../../mvcc/value-store.js';

export const revisionsPath = '/quorate/revisions';
const headerBytes = 32;
const timeoutMs = 5000;

export type RowPosition = { readonly main: number; readonly sub: number };
/** `to` is exclusive. */
export type RevisionRange = { readonly from: RowPosition; readonly to: RowPosition };

export type Row = RowPosition & {
  readonly isTombstone: boolean;
  /** True if the row is compacted but not yet reclaimed from its value file. */
  readonly isDropped: boolean;
  readonly value: Bytes;
};

export interface Revisions {
  readonly rows: readonly Row[];
  /** False if the member may have more rows in the range, after these. */
  readonly isComplete: boolean;
  /** The member's newest revision, and its last compaction. Both are 0 if its server does not run. */
  readonly revision: number;
  readonly compacted: number;
}

/** The upper bound of all ranges. Peers parse longer JSON numbers as text, and would treat the range as empty. */
export const endOfRevisions: RowPosition = { main: 10 ** 15 - 1, sub: 0 };
export const compareRevisions = (a: RowPosition, b: RowPosition): number => a.main - b.main || a.sub - b.sub;
export const successorOf = ({ main, sub }: RowPosition): RowPosition => ({ main, sub: sub + 1 });

export function parseRange(json: unknown): RevisionRange {
  const parsePosition = (field: unknown) => ({ main: countField(field, 'main'), sub: countField(field, 'sub') });
  return { from: parsePosition(fieldOf(json, 'from')), to: parsePosition(fieldOf(json, 'to')) };
}

export function readRevisions(
  store: { readonly values: Pick<ValueStore, 'scan'>; readonly revision: number; readonly compactedRevision: number },
  { from, to }: RevisionRange,
): Revisions {
  const { values, revision, compactedRevision } = store;
  const rows: Row[] = [];
  let bytes = 0;
  values.scan(from.main, from.sub, Math.min(to.main, revision) + 1, (main, sub, isTombstone, value, skippedBytes) => {
    if (compareRevisions({ main, sub }, to) >= 0) return false;
    rows.push({ main, sub, isTombstone, isDropped: false, value: value.slice() });
    bytes += headerBytes + value.length + skippedBytes;
    return bytes < workSizes.repairPageBytes;
  });
  return { rows, isComplete: bytes < workSizes.repairPageBytes, revision, compacted: Math.max(0, compactedRevision) };
}

export function encodeRevisions({ rows, isComplete, revision, compacted }: Revisions): Bytes {
  const parts = rows.flatMap(({ main, sub, isTombstone, isDropped, value }) => [
    ...[main, sub, Number(isTombstone) + 2 * Number(isDropped), value.length].map(uint64Bytes),
    value,
  ]);
  const body = concatBytes([...[revision, compacted, Number(isComplete)].map(uint64Bytes), ...parts]);
  return concatBytes([uint64Bytes(crc32c(body) >>> 0), body]);
}

export function decodeRevisions(bytes: Bytes): Revisions | undefined {
  const numberAt = (at: number) => uint64Of(bytes.subarray(at, at + 8));
  if (bytes.length < headerBytes || numberAt(0) !== crc32c(bytes.subarray(8)) >>> 0) return undefined;
  const rows: Row[] = [];
  for (let at = headerBytes; at < bytes.length;) {
    const start = at + headerBytes;
    if (start > bytes.length || start + numberAt(at + 24) > bytes.length) return undefined;
    const [main, sub, flags] = [numberAt(at), numberAt(at + 8), numberAt(at + 16)];
    const last = rows.at(-1);
    if (last !== undefined && compareRevisions(last, { main, sub }) >= 0) return undefined;
    at = start + numberAt(at + 24);
    rows.push({ main, sub, isTombstone: flags % 2 === 1, isDropped: flags >= 2, value: bytes.subarray(start, at) });
  }
  return { rows, revision: numberAt(8), compacted: numberAt(16), isComplete: numberAt(24) === 1 };
}

export type FetchRevisions = (id: MemberId, range: RevisionRange, done: (found: Revisions | undefined) => void) => void;

export function revisionFetcher(peers: Pick<Peers, 'request'>, clusterId: ClusterId): FetchRevisions {
  return (id, { from, to }, done) => {
    const body = utf8(jsonText({ from: { main: from.main, sub: from.sub }, to: { main: to.main, sub: to.sub } }));
    const headers = { 'Content-Length': String(body.length), 'X-Etcd-Cluster-ID': idToHex(clusterId) };
    peers.request(id, { method: 'POST', path: revisionsPath, headers, body, timeoutMs }, (response) =>
      done(response?.status === 200 ? decodeRevisions(response.body) : undefined),
    );
  };
}
