/**
 * Checks each step of Raft in one process against the messages that have arrived there, and against its durable log.
 *
 *     asking for votes     the term and the member's own vote are durable
 *     voting               the candidate has requested it, its log is up to date, and the vote is durable
 *     leading              a quorum has sent its votes of this term
 *     acknowledging        the term is durable, and so are the leader's entries up to the index
 *     committing           the entry is of this term, and a quorum has acknowledged it in this term
 *     a heartbeat          commits only entries that its receiver has acknowledged in this term
 *     confirming a read    a quorum has responded, in this term, to heartbeats that were sent after the request arrived
 *
 * Quorums are counted by Raft's configuration, which `cluster-checker.ts` compares with the model.
 */
import type { Bytes } from '../../base/bytes.js';
import type { MemberId } from '../../base/ids.js';
import type { Configuration } from '../../raft/configuration.js';
import type { Raft } from '../../raft/raft.js';
import { keyText } from '../../server/fixtures/key-text.js';
import { type Message, messageType } from '../../wire/raftpb/types.js';
import { assert } from './checker.js';
import type { DurableLog } from './durable-log.js';

/** A point in simulated time. `step` orders the events within one millisecond. */
export interface Moment {
  readonly step: number;
  readonly atMs: number;
}

const never: Moment = { step: 0, atMs: Number.NEGATIVE_INFINITY };
const later = (a: Moment, b: Moment): Moment => (a.step > b.step ? a : b);

export interface ClusterContext {
  /** Each call returns a later moment. */
  now(): Moment;
  /** The highest index that any member has committed. */
  readonly committed: number;
  /** The term of an entry in the log of the member that leads `term`. Undefined if that is no longer known. */
  leadersTermAt(leader: MemberId, term: number, index: number): number | undefined;
}

/** What a process has sent and received in one term. */
class TermMessages {
  /** The candidates that have requested a vote with an up-to-date log. */
  readonly candidates = new Set<MemberId>();
  readonly votes = new Set<MemberId>();
  readonly acknowledged = new Map<MemberId, number>();
  /** By context: when the first heartbeat with it was sent. */
  readonly heartbeats = new Map<string, Moment>();
  /** By member: when the newest heartbeat to which it has responded was sent. */
  readonly responded = new Map<MemberId, Moment>();
  /** The last moment at which a quorum is known to have been in this term. */
  confirmed = never;
  isElected = false;
  /** When the leader first told a successor to campaign. */
  transfer: Moment | undefined;
}

export class RaftSteps {
  /** The last moment at which this process is proven to have led. */
  lastQuorum = never;
  readonly #raft: Raft;
  readonly #log: DurableLog;
  readonly #cluster: ClusterContext;
  readonly #name: string;
  readonly #terms = new Map<number, TermMessages>();
  /** By context: the read index requests that this process has sent, and those that it has received. */
  readonly #sentReads = new Map<string, Moment>();
  readonly #receivedReads = new Map<string, Moment & { readonly committed: number }>();
  /** When the newest read index request that got a response was sent. */
  #lastConfirmedRead = never;
  /** The configuration before this step. Its quorums count too, because one step can commit and reconfigure. */
  #prevConfig: Configuration;

  constructor(raft: Raft, log: DurableLog, cluster: ClusterContext) {
    this.#raft = raft;
    this.#log = log;
    this.#cluster = cluster;
    this.#name = `member ${raft.id.toString(16)}`;
    this.#prevConfig = raft.tracker.configuration;
  }

  /** Reads that arrived before this moment have been confirmed by a quorum. */
  get readsConfirmed(): Moment {
    this.updateLastQuorum();
    return later(this.lastQuorum, this.#lastConfirmedRead);
  }

  /** When this leader started a leadership transfer in its current term. */
  get transfer(): Moment | undefined {
    return this.#terms.get(this.#raft.term)?.transfer;
  }

  #messagesOf(term: number): TermMessages {
    const known = this.#terms.get(term);
    if (known !== undefined) return known;
    const messages = new TermMessages();
    this.#terms.set(term, messages);
    return messages;
  }

  /** Called before the member gets a message. */
  onReceive(message: Message): void {
    const { type, from, term, index, reject } = message;
    if (reject) return;
    if (type === messageType.appResp) {
      const { acknowledged } = this.#messagesOf(term);
      acknowledged.set(from, Math.max(index, acknowledged.get(from) ?? 0));
    } else if (type === messageType.heartbeatResp) this.#onHeartbeatResp(message);
    else if (type === messageType.voteResp) this.#messagesOf(term).votes.add(from);
    else if (type === messageType.vote && this.#isUpToDate(message)) this.#messagesOf(term).candidates.add(from);
    else if (type === messageType.readIndexResp)
      this.#lastConfirmedRead = later(this.#lastConfirmedRead, this.#sentReads.get(readContext(message)) ?? never);
    else if (type === messageType.readIndex && !this.#receivedReads.has(readContext(message))) {
      this.#receivedReads.set(readContext(message), { ...this.#cluster.now(), committed: this.#cluster.committed });
      this.updateLastQuorum();
    }
  }

  #isUpToDate({ logTerm, index }: Message): boolean {
    const { log } = this.#raft;
    const lastTerm = Number(log.term(log.lastIndex()));
    return logTerm > lastTerm || (logTerm === lastTerm && index >= log.lastIndex());
  }

  #onHeartbeatResp({ from, term, context }: Message): void {
    if (!hasContext(context)) return;
    const { heartbeats, responded } = this.#messagesOf(term);
    responded.set(from, later(heartbeats.get(keyText(context)) ?? never, responded.get(from) ?? never));
    this.updateLastQuorum();
  }

  /** Advances `lastQuorum`. A leader that is the only voter needs no responses. */
  updateLastQuorum(): void {
    const { role, term, id, tracker } = this.#raft;
    if (role !== 'leader') return;
    const messages = this.#messagesOf(term);
    const moments = tracker.configuration.voters.map((voter) =>
      voter === id ? this.#cluster.now() : (messages.responded.get(voter) ?? never),
    );
    const ofQuorum = moments.sort((a, b) => b.step - a.step)[moments.length >> 1] ?? never;
    messages.confirmed = later(messages.confirmed, ofQuorum);
    this.lastQuorum = later(this.lastQuorum, ofQuorum);
  }

  onSend(message: Message): void {
    const { type, term, reject } = message;
    if (reject) return;
    if (type === messageType.appResp) this.#checkAppResp(message);
    else if (type === messageType.heartbeat) this.#checkHeartbeat(message);
    else if (type === messageType.readIndex) this.#sentReads.set(readContext(message), this.#cluster.now());
    else if (type === messageType.readIndexResp) this.#checkReadResp(message);
    else if (type === messageType.vote) this.#checkVote(term, this.#raft.id);
    else if (type === messageType.voteResp) this.#checkVoteResp(message);
    else if (type === messageType.timeoutNow) this.#messagesOf(term).transfer ??= this.#cluster.now();
  }

  #checkHeartbeat({ term, to, commit, context }: Message): void {
    const { heartbeats, acknowledged } = this.#messagesOf(term);
    const isKnown = commit <= (acknowledged.get(to) ?? 0);
    assert(isKnown, () => `${this.#name} tells a follower to commit entry ${commit}, which that has not acknowledged`);
    if (hasContext(context) && !heartbeats.has(keyText(context))) heartbeats.set(keyText(context), this.#cluster.now());
  }

  #checkVoteResp({ term, to }: Message): void {
    const hasRequested = this.#messagesOf(term).candidates.has(to);
    assert(hasRequested, () => `${this.#name} votes in term ${term} for a candidate whose log is behind its own`);
    this.#checkVote(term, to);
  }

  #checkVote(term: number, vote: MemberId): void {
    const stored = this.#log.hardState;
    const isDurable = stored.term > term || (stored.term === term && stored.vote === vote);
    assert(isDurable, () => `${this.#name} uses its vote of term ${term} before that is durable`);
  }

  #checkAppResp({ term, index, to }: Message): void {
    const log = this.#log;
    // Skip the check in a later term, whose leader may legitimately have replaced the entries.
    if (log.hardState.term > term) return;
    const [own, expected] = [log.termAt(index), this.#cluster.leadersTermAt(to, term, index)];
    assert(
      log.hardState.term === term && index <= log.lastIndex && (own === expected || own === undefined || !expected),
      () => `${this.#name} acknowledges entry ${index} in term ${term} before that is durable`,
    );
  }

  #checkReadResp(message: Message): void {
    const request = this.#receivedReads.get(readContext(message));
    this.updateLastQuorum();
    assert(
      request !== undefined && this.#messagesOf(message.term).confirmed.step > request.step,
      () => `${this.#name} confirms a read in term ${message.term} without a quorum since it arrived`,
    );
    const committed = request?.committed ?? 0;
    assert(message.index >= committed, () => `${this.#name} confirms a read at ${message.index}, before ${committed}`);
  }

  /** Called after each step. `committed` is the cluster's commit index before it. */
  check(committed: number): void {
    const { role, term, log, tracker } = this.#raft;
    const { configuration } = tracker;
    if (role === 'leader') {
      const messages = this.#messagesOf(term);
      if (!messages.isElected) this.#checkElection(messages);
      if (log.committed > committed) this.#checkCommit(messages);
      if (configuration.voters.length === 1 || configuration !== this.#prevConfig) this.updateLastQuorum();
    }
    this.#prevConfig = configuration;
  }

  #checkElection(messages: TermMessages): void {
    const { id, term } = this.#raft;
    const stored = this.#log.hardState;
    if (stored.term === term && stored.vote === id) messages.votes.add(id);
    messages.isElected = this.#isQuorum((voter) => messages.votes.has(voter));
    assert(messages.isElected, () => `${this.#name} leads term ${term} without the votes of a quorum`);
  }

  #checkCommit({ acknowledged }: TermMessages): void {
    const { id, term, log } = this.#raft;
    const { committed } = log;
    assert(
      log.term(committed) === term,
      () => `${this.#name} commits entry ${committed} of an earlier term by counting`,
    );
    const has = (voter: MemberId) =>
      voter === id ? this.#log.termAt(committed) === term : (acknowledged.get(voter) ?? 0) >= committed;
    assert(this.#isQuorum(has), () => `${this.#name} commits entry ${committed} before a quorum has acknowledged it`);
  }

  #isQuorum(counts: (voter: MemberId) => boolean): boolean {
    const isMajority = ({ voters }: Configuration) => voters.filter(counts).length > voters.length / 2;
    return isMajority(this.#raft.tracker.configuration) || isMajority(this.#prevConfig);
  }
}

const hasContext = (context: Bytes | undefined): context is Bytes => context !== undefined && context.length > 0;
const readContext = ({ entries: [entry] }: Message): string => (entry === undefined ? '' : keyText(entry.data));
