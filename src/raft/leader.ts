/**
 * A leader appends proposals to its log, replicates them, and counts which members have stored them.
 *
 * It never removes or replaces an entry of its own log (thesis 3.5). It commits by counting replicas only for entries
 * of its own term.
 */

import { noBytes } from '../base/bytes.js';
import { check } from '../base/check.js';
import { idToHex, noMember } from '../base/ids.js';
import { type Entry, entryType, type Message, messageType } from '../wire/raftpb/types.js';
import { asV2 } from './conf-change.js';
import { decodeConfChange } from './conf-change-codec.js';
import { describeConfiguration, isJoint } from './configuration.js';
import { describeConfChange } from './describe.js';
import { forgetLostEntries } from './lost-entries.js';
import { newMessage } from './message.js';
import type { Progress } from './progress.js';
import type { Raft } from './raft.js';
import { confirmReads, readAtLeader, releasePendingReads } from './read-index.js';
import type { Refusal } from './refusal.js';
import { broadcastAppend, broadcastHeartbeat, maybeCommit, sendAppend } from './replication.js';

export function stepLeader(raft: Raft, message: Message): Refusal | undefined {
  switch (message.type) {
    case messageType.prop:
      if (message.entries.length === 0) return 'proposalDropped';
      // The log needs its own copies: the sender may keep its entries, and the network may deliver them twice.
      return proposeAtLeader(
        raft,
        message.entries.map((entry) => ({ ...entry })),
      );
    case messageType.readIndex:
      readAtLeader(raft, message);
      return undefined;
    default: {
      const from = raft.tracker.get(message.from);
      if (from === undefined) {
        if (message.type !== messageType.forgetLeader) {
          raft.logger.debug(`${raft.name} no progress available for ${idToHex(message.from)}`);
        }
      } else stepFromMember(raft, from, message);
      return undefined;
    }
  }
}

function stepFromMember(raft: Raft, from: Progress, message: Message): void {
  switch (message.type) {
    case messageType.appResp:
      if (message.index > raft.log.lastIndex()) {
        // A follower cannot hold entries that its leader lacks. Go's library accepts this, and may then never commit
        // again.
        raft.logger.error(`${raft.name} ignored a MsgAppResp from ${idToHex(from.id)} for index ${message.index}`);
        return;
      }
      from.recentActive = true;
      if (message.reject) handleAppendRejected(raft, from, message);
      else handleAppendAccepted(raft, from, message.index);
      break;
    case messageType.heartbeatResp:
      handleHeartbeatResponse(raft, from, message);
      break;
    case messageType.snapStatus:
      handleSnapshotStatus(raft, from, message.reject);
      break;
    case messageType.unreachable:
      // Appends already in flight to this follower are probably lost.
      if (from.state === 'replicate') from.becomeProbe();
      raft.logger.debug(
        `${raft.name} failed to send message to ${idToHex(from.id)} because it is unreachable [${from}]`,
      );
      break;
    case messageType.transferLeader:
      transferLeader(raft, from);
      break;
    default:
  }
}

/** Appends entries to the log and sets their term and index. The log takes ownership of them. */
export function proposeAtLeader(raft: Raft, entries: readonly Entry[]): Refusal | undefined {
  check(entries.length > 0, 'a proposal has at least one entry');
  // A leader that was removed keeps leading only until the others know about its removal.
  if (raft.tracker.get(raft.id) === undefined) return 'proposalDropped';
  if (raft.leadTransferee !== noMember) {
    raft.logger.debug(
      `${raft.name} [term ${raft.term}] transfer leadership to ${idToHex(raft.leadTransferee)} is in progress; dropping proposal`,
    );
    return 'proposalDropped';
  }
  for (let at = 0; at < entries.length; at++) {
    const entry = entries[at] as Entry;
    if (entry.type !== entryType.normal && !admitConfChange(raft, entry, at)) return 'proposalDropped';
  }
  if (!raft.appendEntries(entries)) return 'proposalDropped';
  broadcastAppend(raft);
  return undefined;
}

/**
 * Validates the membership change at position `at` of the batch. Replaces a disallowed change with an empty entry,
 * which the proposer sees applied as a no-op. Returns false if the change cannot be decoded.
 */
function admitConfChange(raft: Raft, entry: Entry, at: number): boolean {
  const decoded = decodeConfChange(entry);
  if (decoded === undefined) return false;
  const request = asV2(decoded);
  const { configuration } = raft.tracker;
  let reason: string | undefined;
  if (raft.pendingConfIndex > raft.log.applied) {
    reason = `possible unapplied conf change at index ${raft.pendingConfIndex} (applied to ${raft.log.applied})`;
  } else if (isJoint(configuration) && request.changes.length > 0) {
    reason = 'must transition out of joint config first';
  } else if (!isJoint(configuration) && request.changes.length === 0) {
    reason = 'not in joint state; refusing empty conf change';
  }
  if (reason === undefined || raft.config.disableConfChangeValidation) {
    raft.pendingConfIndex = raft.log.lastIndex() + at + 1;
    return true;
  }
  raft.logger.info(
    `${raft.name} ignoring conf change ${describeConfChange(request)} at config ${describeConfiguration(configuration)}: ${reason}`,
  );
  entry.type = entryType.normal;
  entry.data = noBytes;
  return true;
}

/** Handles one tick on a leader. */
export function tickLeader(raft: Raft): void {
  raft.heartbeatElapsed++;
  raft.electionElapsed++;
  if (raft.electionElapsed >= raft.config.electionTicks) {
    raft.electionElapsed = 0;
    if (raft.config.checkQuorum) checkQuorum(raft);
    // The target of a leadership transfer did not take over in time.
    if (raft.role === 'leader') raft.leadTransferee = noMember;
  }
  if (raft.role === 'leader' && raft.heartbeatElapsed >= raft.config.heartbeatTicks) {
    raft.heartbeatElapsed = 0;
    for (const progress of raft.tracker.progresses) progress.wasProbed = false;
    broadcastHeartbeat(raft);
  }
}

/** Steps down unless a quorum has been active since the last check. Thesis 6.2. */
function checkQuorum(raft: Raft): void {
  if (!raft.tracker.quorumActive()) {
    raft.logger.warning(`${raft.name} stepped down to follower since quorum is not active`);
    raft.becomeFollower(raft.term, noMember);
  }
  for (const progress of raft.tracker.progresses) if (progress.id !== raft.id) progress.recentActive = false;
}

/**
 * Handles a rejected append: the follower's log does not match at `rejection.index`. The hint is the follower's guess
 * at the last matching index, with its term there. The leader's entries before it with higher terms cannot match
 * either, so they are skipped. This takes at most one probe per term.
 *
 *   index     1 2 3 4 5 6 7 8 9
 *   ours      1 3 3 3 5 5 5 5 5     probed after 9; rejected, hint (index 6, term 2)
 *   theirs    1 1 1 1 2 2           so 2 to 6 cannot match: probe after 1
 */
function handleAppendRejected(raft: Raft, from: Progress, rejection: Message): void {
  const { log, logger, name } = raft;
  if (forgetLostEntries(raft, from, rejection)) return;
  const fromName = idToHex(from.id);
  logger.debug(
    `${name} received MsgAppResp(rejected, hint: (index ${rejection.rejectHint}, term ${rejection.logTerm})) from ${fromName} for index ${rejection.index}`,
  );
  let probeAfter = rejection.rejectHint;
  if (rejection.logTerm > 0) probeAfter = log.findConflictByTerm(rejection.rejectHint, rejection.logTerm).index;
  if (!from.refused(rejection.index, probeAfter)) return;
  logger.debug(`${name} decreased progress of ${fromName} to [${from}]`);
  if (from.state === 'replicate') from.becomeProbe();
  sendAppend(raft, from, true);
}

/** Handles an acknowledgement of all entries up to `index`. The leader's own comes from its disk. */
function handleAppendAccepted(raft: Raft, from: Progress, index: number): void {
  const { log, logger, name } = raft;
  // The response to a probe may confirm an index that was already known. That ends the probing too.
  const endsProbe = from.state === 'probe' && from.match === index;
  if (!from.acknowledged(index) && !endsProbe) return;
  if (from.state === 'probe') {
    from.becomeReplicate();
  } else if (from.state === 'snapshot') {
    // The follower may have got a snapshot from any source and of any index. Replication resumes as soon as the
    // leader's log holds the follower's next entry.
    if (from.match + 1 >= log.firstIndex()) {
      logger.debug(
        `${name} recovered from needing snapshot, resumed sending replication messages to ${idToHex(from.id)} [${from}]`,
      );
      from.becomeProbe();
      from.becomeReplicate();
    }
  } else from.inflights.freeTo(index);

  const isSelf = from.id === raft.id;
  if (maybeCommit(raft)) {
    releasePendingReads(raft);
    broadcastAppend(raft);
  } else if (!isSelf && from.canBumpCommit(log.committed)) {
    // Send the commit index now rather than with the next heartbeat.
    sendAppend(raft, from, true);
  }
  if (isSelf) return;
  // The acknowledgement may have freed the window for several messages.
  while (sendAppend(raft, from, false)) {}
  if (from.id === raft.leadTransferee && from.match === log.lastIndex()) {
    logger.info(`${name} sent MsgTimeoutNow to ${idToHex(from.id)} after received MsgAppResp`);
    raft.send(newMessage(messageType.timeoutNow, from.id));
  }
}

function handleHeartbeatResponse(raft: Raft, from: Progress, response: Message): void {
  from.recentActive = true;
  if (!from.wasProbed || raft.config.paceProbes !== true) from.flowPaused = false;
  // If everything in flight was lost, the response to this append reveals it. A follower in `probe` gets its next
  // probe.
  if (from.match < raft.log.lastIndex() || from.state === 'probe') sendAppend(raft, from, true);
  if (raft.config.readOnly !== 'safe' || response.context === undefined || response.context.length === 0) return;
  confirmReads(raft, from.id, response.context);
}

function handleSnapshotStatus(raft: Raft, from: Progress, failed: boolean): void {
  if (from.state !== 'snapshot') return;
  if (failed) from.pendingSnapshot = 0;
  from.becomeProbe();
  raft.logger.debug(
    `${raft.name} snapshot ${failed ? 'failed' : 'succeeded'}, resumed sending replication messages to ${idToHex(from.id)} [${from}]`,
  );
  // If the snapshot arrived, the follower's own acknowledgement comes next. If it failed, the leader does not retry
  // before the next heartbeat response.
  from.flowPaused = true;
}

/** Transfers leadership once the other member has all entries. Thesis 3.10. */
function transferLeader(raft: Raft, to: Progress): void {
  const { logger, name, term } = raft;
  const toName = idToHex(to.id);
  if (to.isLearner) {
    logger.debug(`${name} is learner. Ignored transferring leadership`);
    return;
  }
  if (raft.leadTransferee !== noMember) {
    if (raft.leadTransferee === to.id) {
      logger.info(
        `${name} [term ${term}] transfer leadership to ${toName} is in progress, ignores request to same node ${toName}`,
      );
      return;
    }
    const previous = idToHex(raft.leadTransferee);
    raft.leadTransferee = noMember;
    logger.info(`${name} [term ${term}] abort previous transferring leadership to ${previous}`);
  }
  if (to.id === raft.id) {
    logger.debug(`${name} is already leader. Ignored transferring leadership to self`);
    return;
  }
  logger.info(`${name} [term ${term}] starts to transfer leadership to ${toName}`);
  // The transfer must complete within one election timeout from now.
  raft.electionElapsed = 0;
  raft.leadTransferee = to.id;
  if (to.match === raft.log.lastIndex()) {
    raft.send(newMessage(messageType.timeoutNow, to.id));
    logger.info(`${name} sends MsgTimeoutNow to ${toName} immediately as ${toName} already has up-to-date log`);
  } else sendAppend(raft, to, true);
}
