/**
 * The state of one node, and its transitions between roles. `follower.ts`, `candidate.ts` and `leader.ts` handle
 * messages in each role. `step.ts` has the rules for all roles.
 *
 *                  timeout            a quorum would vote              a quorum votes
 *    follower ----------------> pre-candidate ----------> candidate ----------> leader
 *       ^  (without pre-vote straight to candidate)           |                    |
 *       +----------- a higher term, or a leader of this term, or a lost election --+
 *
 * Nothing here waits, reads a clock or has randomness of its own. Messages, ticks and `config.random` are the inputs.
 * Messages, entries and the state to be stored are the outputs, and leave through `RawNode.ready`.
 */
import { noBytes } from '../base/bytes.js';
import { check } from '../base/check.js';
import { idToHex, type MemberId, noMember } from '../base/ids.js';
import { type Entry, type HardState, type Message, messageType } from '../wire/raftpb/types.js';
import type { Config } from './config.js';
import { noLimit, payloadSizeOf } from './entry-size.js';
import type { RaftLogger } from './logger.js';
import { newMessage } from './message.js';
import { RaftLog } from './raft-log.js';
import { ReadOnly, type ReadState } from './read-only.js';
import { Tracker } from './tracker.js';

export type Role = 'follower' | 'candidate' | 'leader' | 'preCandidate';

export class Raft {
  readonly id: MemberId;
  /** The node's id as log lines show it. */
  readonly name: string;
  readonly config: Config;
  readonly logger: RaftLogger;
  readonly log: RaftLog;
  readonly tracker: Tracker;

  /** The highest term seen. It never decreases, and is stored before any vote or acknowledgement in it is sent. */
  term = 0;
  /** The member that got this node's vote in `term`. A node votes for at most one member per term. */
  vote: MemberId = noMember;
  role: Role = 'follower';
  /** The leader of `term`, if known. Invariant: a leader names itself. */
  lead: MemberId = noMember;
  isLearner = false;
  /** True if this node follows but neither votes nor campaigns, because it may have lost acknowledged entries. */
  abstains = false;
  /** The commit index in the leader's last heartbeat. It covers only entries that this node has acknowledged. */
  announcedCommit = 0;
  /** The member that leadership is being transferred to. Set only on a leader. Thesis 3.10. */
  leadTransferee: MemberId = noMember;

  /** Messages that may be sent at once. Invariant: none is addressed to this node. */
  messages: Message[] = [];
  /** Votes and acknowledgements. They are sent only after everything that is unstable now has been stored. */
  messagesAfterAppend: Message[] = [];
  readStates: ReadState[] = [];

  readonly readOnly = new ReadOnly();
  /** Reads that wait for this leader's first commit in its term. Until then it cannot know the commit index. */
  pendingReads: Message[] = [];

  /**
   * A leader accepts a membership change only after it has applied entries up to this index, so that the log holds at
   * most one unapplied change. Invariant: this is at least the index of the last change appended in this term.
   */
  pendingConfIndex = 0;
  /** Payload bytes of this leader's entries that are not known to be applied. An estimate that is never too high. */
  uncommittedBytes = 0;

  /** Ticks since the last election timeout or, on a follower, since the last message from its leader. */
  electionElapsed = 0;
  heartbeatElapsed = 0;
  /** In [electionTicks, 2 * electionTicks). Drawn again with each change of role, so that candidates seldom collide. */
  randomizedElectionTimeout = 0;

  constructor(config: Config) {
    this.id = config.id;
    this.name = idToHex(config.id);
    this.config = config;
    this.logger = config.logger;
    this.log = new RaftLog(config.storage, config.logger, config.maxApplyingBytes || config.maxMessageBytes);
    this.tracker = new Tracker(config.maxInflightMessages, config.maxInflightBytes);
  }

  /** Whether the leader has committed entries that this node acknowledged, but that are now missing from its log. */
  get missesAcknowledged(): boolean {
    return this.announcedCommit > this.log.lastIndex();
  }

  hardState(): HardState {
    return { term: this.term, vote: this.vote, commit: this.log.committed };
  }

  /** Whether this node may lead: it is a voter, does not abstain, and has no snapshot left to store. */
  get promotable(): boolean {
    const own = this.tracker.get(this.id);
    return own !== undefined && !own.isLearner && !this.abstains && this.log.unstable.snapshot === undefined;
  }

  /** Formats this node, the end of its log and its vote, for log lines about elections. */
  get electionText(): string {
    const { log } = this;
    return `${this.name} [logterm: ${log.lastTerm()}, index: ${log.lastIndex()}, vote: ${idToHex(this.vote)}]`;
  }

  get committedInTerm(): boolean {
    return this.log.termOrZero(this.log.committed) === this.term;
  }

  /**
   * Queues a message. Vote messages carry the term they concern. Proposals and reads carry no term, because any leader
   * may serve them.
   */
  send(message: Message): void {
    if (message.from === noMember) message.from = this.id;
    switch (message.type) {
      case messageType.vote:
      case messageType.voteResp:
      case messageType.preVote:
      case messageType.preVoteResp:
        check(message.term !== 0, 'a vote message names its term');
        break;
      case messageType.prop:
      case messageType.readIndex:
        check(message.term === 0, 'a proposal or a read belongs to no term');
        break;
      default:
        check(message.term === 0, "all other messages get the sender's term");
        message.term = this.term;
    }
    // Thesis 3.8: a vote or an acknowledgement is a promise. It must not be sent before the state that it relies on is
    // on disk.
    switch (message.type) {
      case messageType.appResp:
      case messageType.voteResp:
      case messageType.preVoteResp:
        this.messagesAfterAppend.push(message);
        break;
      default:
        check(message.to !== this.id, 'messages to the node itself wait for storage');
        this.messages.push(message);
    }
  }

  becomeFollower(term: number, lead: MemberId): void {
    this.#reset(term);
    this.lead = lead;
    this.role = 'follower';
    this.logger.info(`${this.name} became follower at term ${this.term}`);
  }

  becomeCandidate(): void {
    check(this.role !== 'leader', 'a leader never campaigns');
    this.#reset(this.term + 1);
    this.vote = this.id;
    this.role = 'candidate';
    this.logger.info(`${this.name} became candidate at term ${this.term}`);
  }

  /** Starts a pre-vote, which changes neither the term nor the vote. */
  becomePreCandidate(): void {
    check(this.role !== 'leader', 'a leader never campaigns');
    this.tracker.resetVotes();
    this.lead = noMember;
    this.role = 'preCandidate';
    this.logger.info(`${this.name} became pre-candidate at term ${this.term}`);
  }

  becomeLeader(): void {
    check(this.role !== 'follower', 'a leader was a candidate first');
    this.#reset(this.term);
    this.lead = this.id;
    this.role = 'leader';
    const own = this.tracker.get(this.id);
    check(own !== undefined, 'a leader is a member');
    own.becomeReplicate();
    own.recentActive = true;
    // The tail of the log may contain a membership change. Instead of searching for one, the leader accepts no new
    // change until it has applied the whole tail.
    this.pendingConfIndex = this.log.lastIndex();
    // Committing an entry of its own term tells the leader which entries are committed, and therefore the read index.
    // Thesis 3.6.2, 6.4.
    const appended = this.appendEntries([{ type: 0, term: 0, index: 0, data: noBytes }]);
    check(appended, 'an empty entry is never too large');
    this.logger.info(`${this.name} became leader at term ${this.term}`);
  }

  /**
   * Appends entries to a leader's own log, which takes ownership of them. Returns false if too many bytes are
   * uncommitted.
   */
  appendEntries(entries: readonly Entry[]): boolean {
    const bytes = payloadSizeOf(entries);
    const max = this.config.maxUncommittedBytes || noLimit;
    // The first proposal is accepted whatever its size, and so is an empty one. Otherwise a large proposal could never
    // pass.
    if (this.uncommittedBytes > 0 && bytes > 0 && this.uncommittedBytes + bytes > max) {
      this.logger.warning(
        `${this.name} appending new entries to log would exceed uncommitted entry size limit; dropping proposal`,
      );
      return false;
    }
    this.uncommittedBytes += bytes;
    let index = this.log.lastIndex();
    for (const entry of entries) {
      entry.term = this.term;
      entry.index = ++index;
    }
    const acknowledgement = newMessage(messageType.appResp, this.id);
    acknowledgement.index = this.log.append(entries);
    // The leader's acknowledgement counts like a follower's, once the entries are stored here. The other members may
    // commit them before that. Thesis 10.2.1.
    this.send(acknowledgement);
    return true;
  }

  reduceUncommitted(bytes: number): void {
    this.uncommittedBytes = Math.max(0, this.uncommittedBytes - bytes);
  }

  #reset(term: number): void {
    if (this.term !== term) {
      check(term > this.term, 'a term never falls');
      this.term = term;
      this.vote = noMember;
    }
    this.lead = noMember;
    this.announcedCommit = 0;
    this.electionElapsed = 0;
    this.heartbeatElapsed = 0;
    const { electionTicks, random } = this.config;
    this.randomizedElectionTimeout = electionTicks + random(electionTicks);
    this.leadTransferee = noMember;
    this.tracker.resetVotes();
    const last = this.log.lastIndex();
    for (const progress of this.tracker.progresses) progress.reset(progress.id === this.id ? last : 0, last + 1);
    this.pendingConfIndex = 0;
    this.uncommittedBytes = 0;
    this.readOnly.reset();
  }
}
