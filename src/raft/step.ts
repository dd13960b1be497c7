/**
 * The rules for every message, whatever the role. Terms are handled first, then votes and storage responses, and the
 * role handles the rest.
 */
import { idToHex, noMember } from '../base/ids.js';
import { type Message, messageType, type Snapshot } from '../wire/raftpb/types.js';
import { stepCandidate } from './candidate.js';
import { encodeConfChange } from './conf-change-codec.js';
import { describeConfiguration } from './configuration.js';
import { describeMessageType } from './describe.js';
import { describeCandidate, handleVoteRequest, hup, isTransfer } from './election.js';
import { encodedSizeOf, payloadSizeOf } from './entry-size.js';
import { stepFollower } from './follower.js';
import { stepLeader } from './leader.js';
import { newMessage } from './message.js';
import type { Raft } from './raft.js';
import { type Refusal, refusals } from './refusal.js';

export function step(raft: Raft, message: Message): Refusal | undefined {
  // Term 0 marks messages without a term: local ones, and requests that any leader may serve.
  if (message.term > raft.term) {
    if (!enterTerm(raft, message)) return undefined;
  } else if (message.term < raft.term && message.term !== 0) {
    handleStaleTerm(raft, message);
    return undefined;
  }
  switch (message.type) {
    case messageType.hup:
      hup(raft, raft.config.preVote ? 'preElection' : 'election');
      return undefined;
    case messageType.vote:
    case messageType.preVote:
      handleVoteRequest(raft, message);
      return undefined;
    case messageType.storageAppendResp:
      if (message.index !== 0) raft.log.unstable.stableTo(message.index, message.logTerm);
      if (message.snapshot !== undefined) snapshotPersisted(raft, message.snapshot);
      return undefined;
    case messageType.storageApplyResp: {
      const last = message.entries[message.entries.length - 1];
      if (last === undefined) return undefined;
      appliedTo(raft, last.index, encodedSizeOf(message.entries));
      raft.reduceUncommitted(payloadSizeOf(message.entries));
      return undefined;
    }
    default:
      break;
  }
  switch (raft.role) {
    case 'leader':
      return stepLeader(raft, message);
    case 'follower':
      return stepFollower(raft, message);
    case 'candidate':
    case 'preCandidate':
      return stepCandidate(raft, message);
  }
}

/** Handles a message with a later term, which this node usually enters. Returns false to ignore the message. */
function enterTerm(raft: Raft, message: Message): boolean {
  const { logger, name } = raft;
  const { type } = message;
  const asksVote = type === messageType.vote || type === messageType.preVote;
  if (asksVote && !isTransfer(message) && hearsLeader(raft)) {
    // Thesis 4.2.3: a node that still hears from a leader does not help to depose it. It does not even adopt the
    // candidate's term.
    const remaining = raft.config.electionTicks - raft.electionElapsed;
    logger.info(
      `${raft.electionText} ignored ${describeMessageType(type)} from ${describeCandidate(message)} at term ${raft.term}: lease is not expired (remaining ticks: ${remaining})`,
    );
    return false;
  }
  // A pre-vote request and its grant carry a future term, which no node has entered yet.
  if (type === messageType.preVote || (type === messageType.preVoteResp && !message.reject)) return true;
  logger.info(
    `${name} [term: ${raft.term}] received a ${describeMessageType(type)} message with higher term from ${idToHex(message.from)} [term: ${message.term}]`,
  );
  const fromLeader = type === messageType.app || type === messageType.heartbeat || type === messageType.snap;
  raft.becomeFollower(message.term, fromLeader ? message.from : noMember);
  return true;
}

function hearsLeader(raft: Raft): boolean {
  return raft.config.checkQuorum && raft.lead !== noMember && raft.electionElapsed < raft.config.electionTicks;
}

/** Handles a message with an earlier term: its sender is behind, or the message was delayed. */
function handleStaleTerm(raft: Raft, message: Message): void {
  const { logger, name, config } = raft;
  const { type, from } = message;
  if ((config.checkQuorum || config.preVote) && (type === messageType.heartbeat || type === messageType.app)) {
    // The sender is the leader of an earlier term. This node cannot follow it, and cannot win an election either,
    // because that leader's followers ignore vote requests. So respond with the higher term, which deposes the leader
    // and forces a new election.
    raft.send(newMessage(messageType.appResp, from));
  } else if (type === messageType.preVote) {
    // If this request were ignored, nodes with a higher term but a shorter log and nodes without pre-vote could wait
    // for each other forever.
    const candidate = describeCandidate(message);
    logger.info(`${raft.electionText} rejected ${describeMessageType(type)} from ${candidate} at term ${raft.term}`);
    const response = newMessage(messageType.preVoteResp, from);
    response.term = raft.term;
    response.reject = true;
    raft.send(response);
  } else if (type === messageType.storageAppendResp) {
    if (message.index !== 0) {
      // Writes in flight may overwrite these entries: see `storageAppendResponse`.
      logger.info(
        `${name} [term: ${raft.term}] ignored entry appends from a ${describeMessageType(type)} message with lower term [term: ${message.term}]`,
      );
    }
    // A snapshot holds only committed entries, so it is valid in any term.
    if (message.snapshot !== undefined) snapshotPersisted(raft, message.snapshot);
  } else {
    logger.info(
      `${name} [term: ${raft.term}] ignored a ${describeMessageType(type)} message with lower term from ${idToHex(from)} [term: ${message.term}]`,
    );
  }
}

function snapshotPersisted(raft: Raft, snapshot: Snapshot): void {
  raft.log.unstable.stableSnapshotTo(snapshot.metadata.index);
  appliedTo(raft, snapshot.metadata.index, 0);
}

/**
 * Records that the application has applied entries up to `index`. Once a joint configuration with `autoLeave` is
 * applied, the leader proposes to leave it.
 */
function appliedTo(raft: Raft, index: number, bytes: number): void {
  const { log, logger, tracker } = raft;
  const applied = Math.max(index, log.applied);
  log.appliedTo(applied, bytes);
  if (!tracker.configuration.autoLeave || raft.role !== 'leader' || applied < raft.pendingConfIndex) return;
  const leave = newMessage(messageType.prop, noMember);
  leave.entries = [{ ...encodeConfChange(undefined), term: 0, index: 0 }];
  // If the proposal is dropped, this leader or the next one tries again when it has applied another entry.
  const configuration = describeConfiguration(tracker.configuration);
  const error = step(raft, leave);
  if (error === undefined) {
    logger.info(`initiating automatic transition out of joint configuration ${configuration}`);
  } else {
    logger.debug(`not initiating automatic transition out of joint configuration ${configuration}: ${refusals[error]}`);
  }
}
