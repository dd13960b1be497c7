/** How a leader sends entries, snapshots and heartbeats, and when it commits an entry. */
import { check } from '../base/check.js';
import { idToHex } from '../base/ids.js';
import { messageType } from '../wire/raftpb/types.js';
import { payloadSizeOf } from './entry-size.js';
import { newMessage, noEntries } from './message.js';
import type { Progress } from './progress.js';
import type { Raft } from './raft.js';

/**
 * Sends the next entries to a follower, unless sending to it is paused. An append without entries is sent only if
 * `sendIfEmpty` is set; it announces the commit index. Returns whether anything was sent.
 */
export function sendAppend(raft: Raft, to: Progress, sendIfEmpty: boolean): boolean {
  if (to.paused) return false;
  const { log } = raft;
  const prevIndex = to.next - 1;
  const prevTerm = log.term(prevIndex);
  if (typeof prevTerm !== 'number') return sendSnapshot(raft, to);
  // While the window is full or a probe is pending, send only empty appends. Their responses reveal whether everything
  // in flight was lost.
  const maySendEntries = to.state === 'replicate' ? !to.inflights.full : log.lastIndex() >= to.nextFullProbeAt;
  const entries = maySendEntries ? log.entriesFrom(to.next, raft.config.maxMessageBytes) : noEntries;
  if (typeof entries === 'string') return sendIfEmpty ? sendSnapshot(raft, to) : false;
  if (entries.length === 0 && !sendIfEmpty) return false;
  const message = newMessage(messageType.app, to.id);
  message.index = prevIndex;
  message.logTerm = prevTerm;
  message.entries = entries;
  message.commit = log.committed;
  raft.send(message);
  to.sentEntries(entries.length, payloadSizeOf(entries));
  if (to.state === 'probe' && entries.length > 0 && raft.config.paceProbes === true) {
    // Resend a probe with entries only if it would have twice as many. A follower needs them to detect that its log
    // belongs to another history, and a term's first probe may hold only the empty entry.
    const isCapped = prevIndex + entries.length < log.lastIndex();
    to.nextFullProbeAt = isCapped ? Number.POSITIVE_INFINITY : prevIndex + 2 * entries.length;
  }
  to.sentCommit = log.committed;
  return true;
}

function sendSnapshot(raft: Raft, to: Progress): boolean {
  const { log, logger, name } = raft;
  const toName = idToHex(to.id);
  if (!to.recentActive) {
    logger.debug(`ignore sending snapshot to ${toName} since it is not recently active`);
    return false;
  }
  const snapshot = log.snapshot();
  if (snapshot === undefined) {
    logger.debug(`${name} failed to send snapshot to ${toName} because snapshot is temporarily unavailable`);
    return false;
  }
  const { index, term } = snapshot.metadata;
  check(index > 0, 'compacted entries are covered by a snapshot');
  logger.debug(
    `${name} [firstindex: ${log.firstIndex()}, commit: ${log.committed}] sent snapshot[index: ${index}, term: ${term}] to ${toName} [${to}]`,
  );
  to.becomeSnapshot(index);
  logger.debug(`${name} paused sending replication messages to ${toName} [${to}]`);
  const message = newMessage(messageType.snap, to.id);
  message.snapshot = snapshot;
  raft.send(message);
  return true;
}

export function broadcastAppend(raft: Raft): void {
  for (const progress of raft.tracker.progresses) if (progress.id !== raft.id) sendAppend(raft, progress, true);
}

/** Sends a heartbeat to each follower. Its context asks the follower to confirm the waiting reads. */
export function broadcastHeartbeat(raft: Raft, skipsLearners = false): void {
  const context = raft.readOnly.heartbeatContext();
  for (const progress of raft.tracker.progresses) {
    if (progress.id === raft.id || (skipsLearners && progress.isLearner)) continue;
    // The leader never announces a commit index beyond the entries known to match.
    const commit = Math.min(progress.match, raft.log.committed);
    const message = newMessage(messageType.heartbeat, progress.id);
    message.commit = commit;
    message.context = context;
    raft.send(message);
    progress.sentCommit = commit;
  }
}

/**
 * Commits the entries that a quorum has stored, if the last of them is of this term. Returns whether the commit index
 * moved; if so, all followers should learn it.
 */
export function maybeCommit(raft: Raft): boolean {
  return raft.log.maybeCommit(raft.tracker.committed(), raft.term);
}
