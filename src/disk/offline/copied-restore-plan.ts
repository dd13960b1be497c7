/**
 * Decides how a member starts if a restored folder was copied over its data directory. The copy overwrites the first log
 * segment and adds the restored state, but leaves the rest of the old files.
 *
 *     restored by      its state                 what it leaves of an old member
 *     etcdutl          `member/snap/db`          the values, `.snap` files, later segments
 *     quorateutl       `member/snap/values`      etcd's database, some value files, `.snap` files, later segments
 *
 * The log determines which state is valid. As in etcd, the restored state wins if the copy replaced the entire log.
 */

/** The first log segment, if a restore has created it. */
export interface RestoredSegment {
  /** The index of the restore's snapshot, which is also the applied index of the restored state. */
  readonly restoredIndex: number;
  readonly lastIndex: number;
  /** True if no member has appended an entry or started a term since the restore. */
  readonly isUnused: boolean;
  readonly isByEtcd: boolean;
  /** Whether there are more segments, and whether they continue this one. */
  readonly later: 'none' | 'continuing' | 'foreign';
}

export interface CopiedRestoreFacts {
  readonly segment: RestoredSegment;
  /** The applied indexes of etcd's database and of the values. Undefined if they are missing or cannot be read. */
  readonly database: number | undefined;
  readonly values: number | undefined;
  /** True if `member/snap/db` is a raw snapshot file, which no restore tool would put there. */
  readonly isSnapshotFile: boolean;
  /** True if a conversion has already saved etcd's files in `member/etcd-original`. */
  readonly hasEtcdOriginal: boolean;
}

export type CopiedRestorePlan =
  /** There is no sign of a copied restore, so the usual startup checks apply. */
  | { readonly do: 'nothing' }
  /** Keep `state`, and move all other state files aside. */
  | { readonly do: 'keep'; readonly state: 'database' | 'values' }
  | { readonly do: 'refuse'; readonly reason: 'mixedLog' | 'oldState' };

export function planCopiedRestore(facts: CopiedRestoreFacts): CopiedRestorePlan {
  const { segment, database, values } = facts;
  const { restoredIndex, lastIndex, isUnused, later } = segment;
  // If the state is past the first segment, this member wrote the later segments, so a gap is ordinary damage.
  const isInFirstSegment = (applied = Number.POSITIVE_INFINITY) => applied <= lastIndex;
  if (later === 'foreign' && (isUnused || isInFirstSegment(database) || isInFirstSegment(values)))
    return { do: 'refuse', reason: 'mixedLog' };
  if (later !== 'none' || facts.isSnapshotFile) return { do: 'nothing' };
  const isAhead = (applied = 0) => applied > lastIndex;
  if (!isUnused) {
    // A member has run on the restored folder before it was copied.
    const matchesLog = (applied = 0) => applied > restoredIndex && !isAhead(applied);
    if (matchesLog(database) && isAhead(values)) return { do: 'keep', state: 'database' };
    return matchesLog(values) && isAhead(database) ? { do: 'keep', state: 'values' } : { do: 'nothing' };
  }
  if (database === restoredIndex && values === restoredIndex) {
    // The values are left over from an interrupted conversion, which startup will redo.
    if (facts.hasEtcdOriginal) return { do: 'nothing' };
    return { do: 'keep', state: segment.isByEtcd ? 'database' : 'values' };
  }
  if (database === restoredIndex) return { do: 'keep', state: 'database' };
  if (values === restoredIndex) return { do: 'keep', state: 'values' };
  return isAhead(database) || isAhead(values) ? { do: 'refuse', reason: 'oldState' } : { do: 'nothing' };
}
