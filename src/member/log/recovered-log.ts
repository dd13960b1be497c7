/** The contents of a member's log at its start, and the position of its state in that log. */
import { check } from '../../base/check.js';
import type { MemberId } from '../../base/ids.js';
import { decodeContext } from '../../cluster/member.js';
import type { DroppedRequest } from '../../formats/wal/replay.js';
import { appliedKey, buckets, confStateKey, readRecordedNumber, termKey } from '../../mvcc/buckets.js';
import type { ValueStore } from '../../mvcc/value-store.js';
import { isV2 } from '../../raft/conf-change.js';
import { decodeConfChange } from '../../raft/conf-change-codec.js';
import { emptyConfState, MemoryStorage } from '../../raft/memory-storage.js';
import {
  type ConfChange,
  type ConfState,
  confChangeType,
  type Entry,
  entryType,
  type HardState,
} from '../../wire/raftpb/types.js';
import { decodeConfState } from '../records/conf-state-record.js';

export interface RecoveredLog {
  readonly snapshot: { readonly index: number; readonly term: number; readonly confState: ConfState | undefined };
  readonly hardState: HardState | undefined;
  readonly entries: readonly Entry[];
  /** Applied entries up to this index may lack their data, so raft must not get them. */
  readonly omittedTo?: number;
  /** Up to this index, the log's files may hold different entries with the same index and term. */
  readonly ambiguousTo?: number;
  /** Lets the member compare its history with a leader's, if no request follows the snapshot. */
  readonly lastDroppedRequest?: DroppedRequest | undefined;
}

/** The position of the state in the log. It is read from the records at the start. */
export interface AppliedPosition {
  readonly index: number;
  readonly term: number;
  readonly confState: ConfState;
}

export const emptyLog: RecoveredLog = {
  snapshot: { index: 0, term: 0, confState: undefined },
  hardState: undefined,
  entries: [],
};

/**
 * Whether the log was made from a backup, and its member has not run since. A running cluster makes snapshots only after
 * its first election, which begins term 2.
 */
export const isFromBackup = ({ hardState, snapshot }: RecoveredLog): boolean =>
  snapshot.index > 0 && hardState?.term === 1;

/**
 * Drops entries that have no hard state. The first entries of a log are written together with a hard state after them.
 * If that is missing, the write was torn and nothing in it was ever acknowledged, so the member starts afresh.
 */
export function withoutTornStart(recovered: RecoveredLog): RecoveredLog {
  return recovered.hardState === undefined ? { ...recovered, entries: [] } : recovered;
}

/** Reads the applied position from the value store. It must lie between the log's snapshot and its last entry. */
export function appliedPosition(values: ValueStore, { snapshot, entries }: RecoveredLog): AppliedPosition {
  const index = readRecordedNumber(values, appliedKey);
  const recorded = values.getRecord(buckets.meta, confStateKey);
  const last = entries.at(-1)?.index ?? snapshot.index;
  check(index >= snapshot.index, 'the values hold all that the log has forgotten');
  check(index <= last, 'the values are never ahead of the log');
  return {
    index,
    term: readRecordedNumber(values, termKey),
    confState: recorded === undefined ? (snapshot.confState ?? emptyConfState) : decodeConfState(recorded),
  };
}

/**
 * Returns the index of the last add-learner entry that was rejected on apply, or 0. New members must get a snapshot
 * instead of that entry, because they would accept it if `--max-learners` has been raised since.
 */
function lastRejectedLearner(entries: readonly Entry[], { index, confState }: Omit<AppliedPosition, 'term'>): number {
  const later: ConfChange[] = [];
  const endsLearner = ({ type, context }: ConfChange) =>
    type === confChangeType.removeNode ||
    (type === confChangeType.addNode && context !== undefined && decodeContext(context).isPromote);
  const wasAdded = (id: MemberId) =>
    confState.learners.includes(id) || later.some((each) => each.nodeId === id && endsLearner(each));
  for (const entry of entries.filter((each) => each.type !== entryType.normal && each.index <= index).reverse()) {
    const change = decodeConfChange(entry);
    if (change === undefined || isV2(change)) continue;
    if (change.type === confChangeType.addLearnerNode && !wasAdded(change.nodeId)) return entry.index;
    later.push(change);
  }
  return 0;
}

/** Builds raft's storage, with the membership as of the applied index, because raft applies only later entries. */
export function raftStorage(
  recovered: RecoveredLog,
  applied: { readonly index: number; readonly confState: ConfState },
): MemoryStorage {
  const storage = new MemoryStorage();
  const omittedTo = Math.max(recovered.omittedTo ?? 0, lastRejectedLearner(recovered.entries, applied));
  check(omittedTo <= applied.index, 'entries that are still to be applied have their data');
  const { index, term } = recovered.entries.find((entry) => entry.index === omittedTo) ?? recovered.snapshot;
  storage.applySnapshot({ data: new Uint8Array(0), metadata: { index, term, confState: applied.confState } });
  storage.append(recovered.entries);
  const { hardState } = recovered;
  if (hardState !== undefined && hardState.term > 0) {
    // Applied entries were committed, even if the log did not record that before the process ended.
    storage.setHardState({ ...hardState, commit: Math.max(hardState.commit, applied.index) });
  }
  return storage;
}
