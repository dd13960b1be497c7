/**
 * Checks whether two members have the same committed history. Raft assumes so, but that is false if a quorum's volumes
 * are rolled back, or if empty members bootstrap the cluster again. Terms and indexes may then even be equal, so
 * contents are compared too.
 */
import { type Bytes, equalBytes } from '../../base/bytes.js';
import { crc32c } from '../../base/hashes/crc32c.js';
import { countField } from '../../base/text/json.js';
import type { DroppedRequest } from '../../formats/wal/replay.js';
import type { RaftLog } from '../../raft/raft-log.js';
import { type Entry, entryType, type Message, messageType } from '../../wire/raftpb/types.js';

const scanEntriesMax = 64;

/** The end of a member's committed history. A field is 0 if it is unknown. */
export type HistoryMark = {
  readonly index: number;
  readonly term: number;
  /** The last entry up to `index` that has a request, and its checksum. */
  readonly entryIndex: number;
  readonly entrySum: number;
  /** A revision that the entries up to `index` have created, and the checksum of its first value. */
  readonly revision: number;
  readonly valueSum: number;
  /** The member's current term. A leader of this or a later term must have all its committed entries. */
  readonly currentTerm: number;
};

export type Conflict = { readonly error: string; readonly mark: HistoryMark };

/**
 * Whether a peer's history contains the one that a `HistoryMark` describes.
 *
 * - `same`: it does.
 * - `conflict`: it does not, and never will.
 * - `behind`: the peer cannot tell until it has caught up.
 * - `unknown`: the peer is ahead, and has compacted everything that could be compared.
 */
export const historyMatches = ['same', 'conflict', 'behind', 'unknown'] as const;
export type HistoryMatch = (typeof historyMatches)[number];

export type CommittedLog = Pick<RaftLog, 'committed' | 'firstIndex' | 'lastIndex' | 'termOrZero' | 'slice'>;

export interface LocalHistory {
  readonly log: CommittedLog;
  readonly term: number;
  readonly isLeader: boolean;
  /** Undefined while a snapshot replaces the store. */
  readonly store:
    | { readonly applied: number; readonly revision: number; valueAt(revision: number): Bytes | undefined }
    | undefined;
}

export const valueSumOf = (value: Bytes | undefined): number => (value === undefined ? 0 : crc32c(value) >>> 0);

/**
 * Whether an entry has the same bytes on all members with one history. Membership changes do not, because each founder
 * writes its own initial ones. Nor do the v2 requests that a migration has emptied.
 */
const isComparable = (entry: Entry | undefined): entry is Entry =>
  entry?.type === entryType.normal && entry.data.length > 0;

const entrySumOf = (entry: Entry | undefined): number => (isComparable(entry) ? valueSumOf(entry.data) : 0);

/** Finds the last request up to `index`. It may be several entries back, because each election adds an empty one. */
export function lastRequestOf(index: number, at: (index: number) => Entry | undefined) {
  for (let entryIndex = index; entryIndex > Math.max(0, index - scanEntriesMax); entryIndex--) {
    const entry = at(entryIndex);
    if (entry === undefined) break;
    if (isComparable(entry)) return { entryIndex, entrySum: entrySumOf(entry) };
  }
  return { entryIndex: 0, entrySum: 0 };
}

function entryAt(log: CommittedLog, index: number): Entry | undefined {
  if (index < log.firstIndex() || index > log.lastIndex()) return undefined;
  const entries = log.slice(index, index + 1, Number.POSITIVE_INFINITY);
  return typeof entries === 'string' ? undefined : entries[0];
}

export function historyMarkOf({ log, term: currentTerm, store }: LocalHistory, dropped?: DroppedRequest): HistoryMark {
  const index = log.committed;
  const valueSum = valueSumOf(store?.valueAt(store.revision));
  const found = lastRequestOf(index, (at) => entryAt(log, at));
  // A member that restarts just after its snapshot has no request in its log. Only its last value would be left to
  // compare, and if the leader had compacted that, the member would follow another history. So fall back on the last
  // request before the snapshot, which was noted at startup.
  const start = log.firstIndex() - 1;
  const hasNoRequestSinceSnapshot = found.entryIndex === 0 && index - start < scanEntriesMax;
  const request =
    hasNoRequestSinceSnapshot && dropped?.snapshotIndex === start
      ? { entryIndex: dropped.entryIndex, entrySum: dropped.entrySum }
      : found;
  return { index, term: log.termOrZero(index), ...request, revision: store?.revision ?? 0, valueSum, currentTerm };
}

export const parseHistoryMark = (json: unknown): HistoryMark => ({
  index: countField(json, 'index'),
  term: countField(json, 'term'),
  entryIndex: countField(json, 'entryIndex'),
  entrySum: countField(json, 'entrySum'),
  revision: countField(json, 'revision'),
  valueSum: countField(json, 'valueSum'),
  currentTerm: countField(json, 'currentTerm'),
});

/** Whether `term` at `index` contradicts the committed entries, given that terms never decrease in a log. */
function contradicts(log: CommittedLog, index: number, term: number): boolean {
  if (index === 0 || term === 0) return false;
  if (index > log.committed) return term < log.termOrZero(log.committed);
  const start = log.firstIndex() - 1;
  const own = log.termOrZero(Math.max(index, start));
  return own !== 0 && (index < start ? term > own : term !== own);
}

/** Returns an index at which a current leader's append or snapshot contradicts the committed entries, if there is one. */
export function findContradiction(message: Message, log: CommittedLog): number | undefined {
  if (message.type === messageType.snap) {
    const { index = 0, term = 0 } = message.snapshot?.metadata ?? {};
    return contradicts(log, index, term) ? index : undefined;
  }
  if (contradicts(log, message.index, message.logTerm)) return message.index;
  for (const entry of message.entries) {
    if (entry.index > log.committed) break;
    const own = entryAt(log, entry.index);
    if (contentDiffers(own, entry) || contradicts(log, entry.index, entry.term)) return entry.index;
  }
  return undefined;
}

function contentDiffers(own: Entry | undefined, leaders: Entry): boolean {
  if (!isComparable(own)) return false;
  if (leaders.type !== entryType.normal) return true;
  return isComparable(leaders) && !equalBytes(own.data, leaders.data);
}

/**
 * Checks whether this member's history contains that of a peer. It compares the peer's last request if the log still
 * has that entry, and otherwise the peer's last value.
 */
export function compareHistory(mark: HistoryMark, { log, term, isLeader, store }: LocalHistory): HistoryMatch {
  const { index } = mark;
  if (contradicts(log, index, mark.term)) return 'conflict';
  // By Raft's Leader Completeness, a leader has every entry that was committed in its own or an earlier term. Any other
  // member may lack such an entry only because it lags.
  const mustHaveAllEntries = isLeader && term >= mark.currentTerm;
  const ifMissing = mustHaveAllEntries || index <= log.committed ? 'conflict' : 'behind';
  const differ = (one: number, other: number) => one !== 0 && other !== 0 && one !== other;
  const [entryTerm, entrySum] = [log.termOrZero(index), entrySumOf(entryAt(log, mark.entryIndex))];
  const hasOtherEntry = differ(entryTerm, mark.term) || differ(entrySum, mark.entrySum);
  if (index > log.lastIndex() || hasOtherEntry) return ifMissing;
  // The entry contains a request ID, which is unique to this history.
  if (entrySum !== 0 && entrySum === mark.entrySum) return 'same';
  if (store === undefined || store.applied < index) return mustHaveAllEntries ? 'behind' : 'unknown';
  const isUpToDateLeader = mustHaveAllEntries && log.termOrZero(store.applied) === term;
  // A peer that has lost its catalog reports the commit index in its log, which is stored late, and the newest revision
  // in its value files. That revision may come from a later entry, which this member has yet to apply.
  if (store.revision < mark.revision && store.applied < log.committed) return 'behind';
  const valueSum = mark.valueSum === 0 ? 0 : valueSumOf(store.valueAt(mark.revision));
  // Differing values do not prove that the histories differ, because either member may be corrupt. Report a conflict
  // only as an up-to-date leader, because that is the member whose snapshot would overwrite the peer's data.
  if (store.revision < mark.revision || differ(valueSum, mark.valueSum))
    return isUpToDateLeader ? 'conflict' : 'behind';
  if (valueSum !== 0) return 'same';
  // Equal terms are weak evidence, so they count only if the peer has no value to compare.
  const hasSameTerm = entryTerm !== 0 && entryTerm === mark.term;
  return mark.valueSum === 0 && hasSameTerm ? 'same' : 'unknown';
}
