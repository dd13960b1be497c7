/** How a node handles its leader's appends, heartbeats and snapshots. Thesis 3.5, 5. */
import { idToHex, noMember } from '../base/ids.js';
import { type Message, messageType, type Snapshot } from '../wire/raftpb/types.js';
import { lostEntriesContext, reportLostEntries } from './lost-entries.js';
import { restoreConfState } from './membership.js';
import { emptySnapshot } from './memory-storage.js';
import { newMessage } from './message.js';
import type { Raft } from './raft.js';

export function receiveAppend(raft: Raft, append: Message): void {
  const { log } = raft;
  if (!isConsistent(append)) {
    raft.logger.error(
      `${raft.name} ignored a MsgApp from ${idToHex(append.from)} whose entries do not follow each other`,
    );
    return;
  }
  const response = newMessage(messageType.appResp, append.from);
  if (append.index < log.committed) {
    // The append is late or a duplicate. All entries committed here match the leader's anyway.
    response.index = log.committed;
    raft.send(response);
    return;
  }
  const last = log.maybeAppend(append.index, append.logTerm, append.entries, append.commit);
  if (last !== undefined) {
    response.index = last;
    raft.send(response);
    return;
  }
  raft.logger.debug(
    `${raft.name} [logterm: ${log.termOrZero(append.index)}, index: ${append.index}] rejected MsgApp [logterm: ${append.logTerm}, index: ${append.index}] from ${idToHex(append.from)}`,
  );
  // The leader's entries up to that index have terms of at most `logTerm`. Entries here with higher terms cannot match,
  // so the hint skips them.
  const hint = log.findConflictByTerm(Math.min(append.index, log.lastIndex()), append.logTerm);
  response.index = append.index;
  response.reject = true;
  response.rejectHint = hint.index;
  response.logTerm = hint.term;
  if (raft.abstains) response.context = lostEntriesContext;
  raft.send(response);
}

/**
 * Whether a leader could have sent these entries: their indexes are consecutive, their terms never decrease, and none
 * is from a future term.
 */
function isConsistent({ index, logTerm, term, entries }: Message): boolean {
  let atIndex = index;
  let atTerm = logTerm;
  for (const entry of entries) {
    atIndex++;
    if (entry.index !== atIndex || entry.term < atTerm) return false;
    atTerm = entry.term;
  }
  return atTerm <= term;
}

export function receiveHeartbeat(raft: Raft, heartbeat: Message): void {
  raft.announcedCommit = heartbeat.commit;
  if (!raft.missesAcknowledged) raft.log.commitTo(heartbeat.commit);
  else if (raft.abstains) reportLostEntries(raft, heartbeat.from);
  else {
    // A leader announces only commit indexes that it knows to match. So either the sender is not the leader, or this
    // log has lost its end.
    raft.logger.error(
      `${raft.name} ignored a MsgHeartbeat from ${idToHex(heartbeat.from)} that commits ${heartbeat.commit}: the log ends at ${raft.log.lastIndex()}; was it damaged, cut off or lost?`,
    );
    return;
  }
  const response = newMessage(messageType.heartbeatResp, heartbeat.from);
  response.context = heartbeat.context;
  raft.send(response);
}

export function receiveSnapshot(raft: Raft, message: Message): void {
  const { log } = raft;
  const snapshot = message.snapshot ?? emptySnapshot;
  const { index, term } = snapshot.metadata;
  const restored = restore(raft, snapshot);
  raft.logger.info(
    `${raft.name} [commit: ${log.committed}] ${restored ? 'restored' : 'ignored'} snapshot [index: ${index}, term: ${term}]`,
  );
  const response = newMessage(messageType.appResp, message.from);
  response.index = restored ? log.lastIndex() : log.committed;
  raft.send(response);
}

/** Replaces the log with the snapshot. Returns false if the snapshot has nothing new or is not for this node. */
function restore(raft: Raft, snapshot: Snapshot): boolean {
  const { log, logger, name } = raft;
  const { index, term, confState } = snapshot.metadata;
  if (index <= log.committed) return false;
  if (raft.role !== 'follower') {
    logger.warning(`${name} attempted to restore snapshot as leader; should never happen`);
    raft.becomeFollower(raft.term + 1, noMember);
    return false;
  }
  const members = [confState.voters, confState.learners, confState.votersOutgoing];
  if (!members.some((ids) => ids.includes(raft.id))) {
    logger.warning(`${name} attempted to restore snapshot but it is not in the ConfState; should never happen`);
    return false;
  }
  const position = () =>
    `${name} [commit: ${log.committed}, lastindex: ${log.lastIndex()}, lastterm: ${log.lastTerm()}]`;
  if (log.matches(index, term)) {
    // The log already has all these entries. It only did not know that they are committed.
    logger.info(`${position()} fast-forwarded commit to snapshot [index: ${index}, term: ${term}]`);
    log.commitTo(index);
    return false;
  }
  log.restore(snapshot);
  restoreConfState(raft, confState);
  logger.info(`${position()} restored snapshot [index: ${index}, term: ${term}]`);
  return true;
}
