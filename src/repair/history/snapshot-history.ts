/**
 * Compares a leader's snapshot with the revisions of the member that it would replace. This needs no help from the
 * leader, so it also works under Go etcd.
 *
 * Once histories diverge, all later revisions differ, so it is enough to compare the newest row that both must have.
 */
import { equalBytes, utf8 } from '../../base/bytes.js';
import type { BoltFile } from '../../formats/bolt/bolt-file.js';
import type { SnapshotSample } from '../../member/ports/world.js';
import { buckets, scheduledCompactionKey } from '../../mvcc/buckets.js';
import { decodeRevision, encodeRevision, RevisionKeyParser } from '../../mvcc/revision-bytes.js';
import type { ValueStore } from '../../mvcc/value-store.js';

export interface LocalRevisions {
  readonly revision: number;
  readonly compactedRevision: number;
  readonly values: Pick<ValueStore, 'get'>;
}

export const sampleOf = (snapshot: BoltFile, revision: number): SnapshotSample => ({
  newest: snapshot.bucket(utf8(buckets.key))?.lastBefore(encodeRevision(revision + 1)),
  compactedRevision: compactionOf(snapshot),
});

/** Returns a local revision that the snapshot contradicts, if any. Ignores revisions that either side has compacted. */
export function contradictedRevision(sample: SnapshotSample, local: LocalRevisions): number | undefined {
  const { newest } = sample;
  const { revision, values } = local;
  const newestKey = new RevisionKeyParser();
  const isParsed = newest !== undefined && newestKey.read(newest.key, 0, newest.key.length) === undefined;
  const { main, sub } = newestKey;
  if (isParsed) {
    const value = values.get(main, sub);
    const isMissingLocally = value === undefined && main > local.compactedRevision;
    const differsLocally = value !== undefined && !equalBytes(value, newest.value);
    if (isMissingLocally || differsLocally) return main;
  }
  const snapshotLacksLocalRevision =
    Math.max(main, sample.compactedRevision) < revision && values.get(revision, 0) !== undefined;
  return snapshotLacksLocalRevision ? revision : undefined;
}

function compactionOf(snapshot: BoltFile): number {
  const meta = snapshot.bucket(utf8(buckets.meta));
  while (meta?.next()) if (equalBytes(meta.key(), scheduledCompactionKey)) return decodeRevision(meta.value());
  return 0;
}
