/**
 * Which entries a member keeps when its data outlives its cluster, in a forced start or in a snapshot of its files.
 *
 * The stored commit index trails the acknowledged writes: a follower learns of a commit after the client does, and
 * stores it later still. Stopping at that index would lose acknowledged writes that the member has, so every entry
 * counts as committed. Some may never have been, but their clients got no response, and must expect that such a write
 * can still take effect.
 *
 * The exception is an uncommitted removal of the member itself, because a removed member cannot continue. That entry is
 * dropped with all that follows it.
 */
import type { MemberId } from '../../base/ids.js';
import { isV2 } from '../../raft/conf-change.js';
import { decodeConfChange } from '../../raft/conf-change-codec.js';
import { confChangeType, type Entry, entryType, type HardState } from '../../wire/raftpb/types.js';
import type { RecoveredLog } from './recovered-log.js';

/** The last index that is known to be committed. Applied entries are, even if the log does not say so. */
export const knownCommitOf = ({ hardState, snapshot }: RecoveredLog, applied: number): number =>
  Math.max(hardState?.commit ?? 0, applied, snapshot.index);

/** Returns the entries to keep, with a hard state that commits them. */
export function commitWholeLog(
  log: RecoveredLog,
  applied: number,
  self: MemberId,
): RecoveredLog & { readonly hardState: HardState } {
  const knownCommit = knownCommitOf(log, applied);
  const removalAt = log.entries.findIndex((entry) => entry.index > knownCommit && removes(entry, self));
  const entries = removalAt < 0 ? log.entries : log.entries.slice(0, removalAt);
  const commit = Math.max(knownCommit, entries.at(-1)?.index ?? 0);
  const stored = log.hardState ?? { term: log.snapshot.term, vote: self };
  // After a torn write, the last entry may have a later term than the hard state.
  const term = Math.max(stored.term, log.entries.at(-1)?.term ?? 0);
  return { ...log, entries, hardState: { term, vote: stored.vote, commit } };
}

function removes(entry: Entry, id: MemberId): boolean {
  const change = entry.type === entryType.normal ? undefined : decodeConfChange(entry);
  return change !== undefined && !isV2(change) && change.type === confChangeType.removeNode && change.nodeId === id;
}
