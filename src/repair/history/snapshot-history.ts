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
  const at = new RevisionKeyParser();
  if (newest !== undefined && at.read(newest.key, 0, newest.key.length) === undefined) {
    const value = values.get(at.main, at.sub);
    if (value === undefined ? at.main > local.compactedRevision : !equalBytes(value, newest.value)) return at.main;
  }
  const isMissing = Math.max(at.main, sample.compactedRevision) < revision && values.get(revision, 0) !== undefined;
  return isMissing ? revision : undefined;
}

function compactionOf(snapshot: BoltFile): number {
  const meta = snapshot.bucket(utf8(buckets.meta));
  while (meta?.next()) if (equalBytes(meta.key(), scheduledCompactionKey)) return decodeRevision(meta.value());
  return 0;
}
