/** Elections: when a node campaigns, and how it votes. Thesis 3.4, 3.10, 9.6. */

import { utf8 } from '../base/bytes.js';
import { check } from '../base/check.js';
import { idToHex, noMember } from '../base/ids.js';
import { entryType, type Message, messageType } from '../wire/raftpb/types.js';
import { allVoters } from './configuration.js';
import { newMessage } from './message.js';
import type { Raft } from './raft.js';

/** `transfer`: the leader itself requested the election, so the leases of its followers do not block it. */
export type Campaign = 'preElection' | 'election' | 'transfer';

const transferContext = utf8('CampaignTransfer');

export function isTransfer(request: Message): boolean {
  const { context } = request;
  if (context === undefined || context.length !== transferContext.length) return false;
  return transferContext.every((byte, at) => context[at] === byte);
}

/** Starts a campaign, unless this node already leads or must not lead. */
export function hup(raft: Raft, kind: Campaign): void {
  const { logger, name } = raft;
  if (raft.role === 'leader') {
    logger.debug(`${name} ignoring MsgHup because already leader`);
  } else if (!raft.promotable) {
    logger.warning(`${name} is unpromotable and can not campaign`);
  } else if (hasUnappliedConfChange(raft)) {
    // This node might campaign in a configuration that is no longer in force.
    logger.warning(
      `${name} cannot campaign at term ${raft.term} since there are still pending configuration changes to apply`,
    );
  } else {
    logger.info(`${name} is starting a new election at term ${raft.term}`);
    campaign(raft, kind);
  }
}

function hasUnappliedConfChange(raft: Raft): boolean {
  const { log } = raft;
  for (let at = log.applied + 1; at <= log.committed;) {
    const page = log.slice(at, log.committed + 1, log.maxApplyingBytes);
    check(typeof page !== 'string' && page.length > 0, 'committed entries that are not applied can be read');
    if (page.some(({ type }) => type !== entryType.normal)) return true;
    at += page.length;
  }
  return false;
}

/** Requests a vote from every voter. This node's own vote counts like the others, once it is stored. */
export function campaign(raft: Raft, kind: Campaign): void {
  const isPreVote = kind === 'preElection';
  if (isPreVote) raft.becomePreCandidate();
  else raft.becomeCandidate();
  // A pre-vote asks about the next term.
  const term = isPreVote ? raft.term + 1 : raft.term;
  const lastTerm = raft.log.lastTerm();
  const lastIndex = raft.log.lastIndex();
  for (const id of allVoters(raft.tracker.configuration)) {
    if (id === raft.id) {
      const own = newMessage(isPreVote ? messageType.preVoteResp : messageType.voteResp, id);
      own.term = term;
      raft.send(own);
      continue;
    }
    const messageName = isPreVote ? 'MsgPreVote' : 'MsgVote';
    const own = `${raft.name} [logterm: ${lastTerm}, index: ${lastIndex}]`;
    raft.logger.info(`${own} sent ${messageName} request to ${idToHex(id)} at term ${raft.term}`);
    const request = newMessage(isPreVote ? messageType.preVote : messageType.vote, id);
    request.term = term;
    request.index = lastIndex;
    request.logTerm = lastTerm;
    if (kind === 'transfer') request.context = transferContext;
    raft.send(request);
  }
}

/** Handles one tick on a node that does not lead. */
export function tickElection(raft: Raft): void {
  raft.electionElapsed++;
  if (raft.electionElapsed < raft.randomizedElectionTimeout || !raft.promotable) return;
  raft.electionElapsed = 0;
  hup(raft, raft.config.preVote ? 'preElection' : 'election');
}

/** Formats the sender of a vote request and the end of its log. */
export function describeCandidate({ from, logTerm, index }: Message): string {
  return `${idToHex(from)} [logterm: ${logTerm}, index: ${index}]`;
}

/** Handles a vote request for the current term, or a pre-vote request, which may concern a later term. */
export function handleVoteRequest(raft: Raft, request: Message): void {
  const { log, logger } = raft;
  const isPreVote = request.type === messageType.preVote;
  const mayVote =
    raft.vote === request.from || // The same vote again.
    (raft.vote === noMember && raft.lead === noMember) ||
    (isPreVote && request.term > raft.term); // A pre-vote is not binding.
  // A learner votes too: it may have been promoted without knowing it yet, and its vote may be needed.
  const granted = mayVote && !raft.abstains && log.isUpToDate(request.index, request.logTerm);
  const messageName = isPreVote ? 'MsgPreVote' : 'MsgVote';
  const candidate = `${describeCandidate(request)} at term ${raft.term}`;
  logger.info(
    `${raft.electionText} ${granted ? `cast ${messageName} for` : `rejected ${messageName} from`} ${candidate}`,
  );
  const response = newMessage(isPreVote ? messageType.preVoteResp : messageType.voteResp, request.from);
  response.reject = !granted;
  // A grant repeats the requested term, because the candidate would otherwise discard it as stale. A rejection carries
  // this node's own term.
  response.term = granted ? request.term : raft.term;
  raft.send(response);
  if (granted && !isPreVote) {
    raft.electionElapsed = 0;
    raft.vote = request.from;
  }
}
