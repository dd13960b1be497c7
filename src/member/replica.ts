/**
 * One replica: proposes the requests of the services, drives raft once a turn, and applies what raft commits.
 *
 * In each turn, all proposals go to raft as one batch, all linearizable reads share one read-index round, and
 * everything that raft wants written goes to the log as one batch. An entry is applied as soon as this member knows
 * that it is committed, that is, durable on a quorum. A sole voter is a quorum by itself.
 *
 * Events arrive as calls (`tick`, `endTurn`, `persisted`, `received`). Actions leave through `World`.
 */
import type { Bytes } from '../base/bytes.js';
import type { ServerCounters } from '../base/counters.js';
import { type ClusterId, idToHex, type MemberId, noMember } from '../base/ids.js';
import type { Logger } from '../base/logger.js';
import type { MembershipStore } from '../cluster/store.js';
import { isTransfer } from '../raft/election.js';
import type { MemoryStorage } from '../raft/memory-storage.js';
import { localAppendThread, localApplyThread } from '../raft/message.js';
import type { RawNode } from '../raft/raw-node.js';
import type { InternalRaftRequest } from '../wire/messages/raft-request.js';
import { type ConfChange, type HardState, type Message, messageType, type Snapshot } from '../wire/raftpb/types.js';
import type { Applier } from './applying/applier.js';
import { ApplyTimes } from './applying/apply-times.js';
import { CommittedEntries } from './applying/committed-entries.js';
import { KnownLeader } from './known-leader.js';
import { AppendBacklog } from './log/append-backlog.js';
import { afterOwnVote, LogWriter } from './log/log-writer.js';
import type { MemberApi, ProposalWaiter, ReadWaiter, RequestField } from './member-api.js';
import type { PermanentStop } from './membership/permanent-stop.js';
import { requestTimeoutMsOf } from './options.js';
import type { AppendTimes } from './peers/append-times.js';
import { PeerMessages } from './peers/peer-messages.js';
import { ConfChangeProposals } from './proposals/conf-change-proposals.js';
import { ProposalBatch } from './proposals/proposal-batch.js';
import { ProposalForwarding } from './proposals/proposal-forwarding.js';
import { Proposals } from './proposals/proposals.js';
import { Proposer } from './proposals/proposer.js';
import type { RequestIds } from './proposals/request-ids.js';
import { timeoutCause } from './proposals/timeout-cause.js';
import { WritesInFlight } from './proposals/writes-in-flight.js';
import { AppliedWaits } from './reads/applied-waits.js';
import { ReadIndexing } from './reads/read-indexing.js';
import type { Restoring } from './snapshot/restoring.js';
import type { SnapshotSends } from './snapshot/snapshot-sends.js';
import type { StateCommitter } from './snapshot/state-committer.js';
import type { World } from './world.js';

export interface ReplicaConfig {
  /** Applying an entry for longer than this is logged. */
  readonly warningApplyMs: number;
  readonly memberId: MemberId;
  readonly clusterId: ClusterId;
  readonly heartbeatMs: number;
  readonly electionMs: number;
  readonly maxRequestBytes: number;
  readonly writeBytesMax: number;
}

export interface ReplicaParts {
  readonly world: World;
  readonly node: RawNode;
  readonly storage: MemoryStorage;
  readonly applier: Applier;
  readonly members: MembershipStore;
  readonly committer: StateCommitter;
  readonly restoring: Restoring;
  readonly departure: PermanentStop;
  readonly snapshotSends: SnapshotSends;
  readonly ids: RequestIds;
  readonly log: Logger;
  readonly counters: ServerCounters;
  /** Keeps a second copy of term and vote. It is durable when the call returns. */
  readonly votes?: { recordVote(term: number, vote: MemberId): void } | undefined;
}

/** Receives changes of leadership, the opening of this leader's term, and reports of exhausted space. */
export interface ReplicaListener {
  leaderChanged(leader: MemberId, isLeader: boolean): void;
  /** This leader has applied all entries of earlier terms. */
  termOpened(): void;
  /** A request was refused when it was applied, because no space was left. */
  appliedWithoutRoom(): void;
  /** A membership change was applied. Its proposer has not been answered yet. */
  membersChanged(): void;
}

export class Replica implements MemberApi {
  readonly memberId: MemberId;
  readonly clusterId: ClusterId;
  readonly #config: ReplicaConfig;
  readonly #parts: ReplicaParts;
  readonly #world: World;
  readonly #node: RawNode;
  readonly #reads: ReadIndexing;
  readonly #appliedWaits: AppliedWaits = new AppliedWaits(this);
  readonly #writes: WritesInFlight;
  readonly #proposals: Proposals;
  readonly #confChanges: ConfChangeProposals;
  readonly #requestTimeoutMs: number;

  readonly #proposer: Proposer;
  readonly #backlog: AppendBacklog;
  readonly #forwarding: ProposalForwarding;
  readonly #logWriter: LogWriter;
  readonly #peerMessages: PeerMessages;
  #listener: ReplicaListener | undefined;
  #stopped = false;
  #driving = false;
  /** Requests have arrived since raft was last offered any, perhaps while the turn ended. */
  #hasNewRequests = false;
  #campaigned = false;
  readonly #leader: KnownLeader;
  readonly #entries: CommittedEntries;

  /** Keeps the messages of a leader with another history from raft. */
  historyGuard: { admits(message: Message): boolean; tick(): void } | undefined;
  turns = 0;
  term = 0;
  #committed = 0;

  constructor(config: ReplicaConfig, parts: ReplicaParts) {
    this.memberId = config.memberId;
    this.clusterId = config.clusterId;
    this.#config = config;
    this.#parts = parts;
    this.#world = parts.world;
    this.#node = parts.node;
    this.#requestTimeoutMs = requestTimeoutMsOf(config.electionMs);
    this.#writes = new WritesInFlight({ bytesMax: config.writeBytesMax, requestTimeoutMs: this.#requestTimeoutMs });
    this.#proposals = new Proposals(this.#requestTimeoutMs);
    const { log, counters, ids, node } = parts;
    const nowMs = () => parts.world.nowMs();
    this.#reads = new ReadIndexing({ node, ids, log, counters, nowMs, timeoutMs: this.#requestTimeoutMs });
    this.#leader = new KnownLeader(config.memberId);
    const batch = new ProposalBatch(ids, config.maxRequestBytes);
    this.#proposer = new Proposer({ member: this, writes: this.#writes, batch, proposals: this.#proposals, ids });
    this.#backlog = new AppendBacklog(node.raft.log, parts.committer, this.#writes.bytesMax);
    this.#confChanges = new ConfChangeProposals(parts.ids);
    this.#peerMessages = new PeerMessages({ ...parts, ...config, isInstalling: () => this.#logWriter.isReceiving });
    this.#forwarding = new ProposalForwarding({
      ...parts,
      batch,
      proposals: this.#proposals,
      heldBytesMax: this.#writes.bytesMax,
      heldMsMax: 2 * config.electionMs,
      send: (message) => this.#peerMessages.add(message),
    });
    this.#logWriter = new LogWriter({
      world: parts.world,
      storage: parts.storage,
      hasPeers: () => !parts.applier.isSoleVoter(this.memberId),
      stored: ({ term, vote }) => parts.votes?.recordVote(term, vote),
      deliver: (response) => this.#deliver(response),
      install: (snapshot, installed) => this.#entries.whenIdle(() => parts.restoring.begin(snapshot, installed)),
    });
    this.#entries = new CommittedEntries({
      applier: parts.applier,
      node,
      ids,
      proposals: this.#proposals,
      confChanges: this.#confChanges,
      times: new ApplyTimes({ log, counters, nowMs, warningApplyMs: config.warningApplyMs }),
      termBegan: (term) => this.#termBegan(term),
      appliedWithoutRoom: () => this.#listener?.appliedWithoutRoom(),
      membersChanged: () => this.#listener?.membersChanged(),
      applied: () => parts.committer.applied(),
      longEntryApplied: () => parts.committer.longEntryApplied(),
      refused: (cause) => {
        this.stop();
        parts.departure.refuse(cause);
      },
    });
    const { term, commit } = parts.node.basicStatus().hardState;
    this.term = term;
    this.#committed = Math.max(commit, parts.applier.applied);
  }

  get leader(): MemberId {
    return this.#leader.id;
  }

  get isLeader(): boolean {
    return this.#leader.isOwn;
  }

  /** When the present leader became known, by `nowMs`. */
  get leaderSinceMs(): number {
    return this.#leader.sinceMs;
  }

  get expectsLeader(): boolean {
    return this.#world.nowMs() - this.#leader.transferMs < this.#config.electionMs;
  }

  /** When the oldest write to the log that is not durable yet began, or `Infinity`. */
  get logWaitsSinceMs(): number {
    return this.#logWriter.waitsSinceMs;
  }

  /** Whether new writes are held back until the value store has caught up. */
  get isStoreBehind(): boolean {
    return this.#writes.isStoreBehind;
  }

  get revision(): number {
    return this.#parts.applier.revision;
  }

  get applied(): number {
    return this.#parts.applier.applied;
  }

  get committed(): number {
    return this.#committed;
  }

  get pendingProposals(): number {
    return this.#proposals.count + this.#confChanges.count;
  }

  get failedProposals(): number {
    return this.#proposals.failedTotal;
  }

  get requestTimeoutMs(): number {
    return this.#requestTimeoutMs;
  }

  get node(): RawNode {
    return this.#node;
  }

  /**
   * True while this leader transfers leadership. The other voters elect the new leader at once, without waiting for a
   * timeout.
   */
  get isHandingOver(): boolean {
    return this.#node.leadTransferee !== noMember;
  }

  /** The request whose outcome is being delivered to its waiter right now. */
  get applying(): InternalRaftRequest | undefined {
    return this.#entries.delivering;
  }

  /** How long that request took to apply, without its way through the log. */
  get applyingMs(): number {
    return this.#entries.deliveringMs;
  }

  /** When a turn must end, so that waiting requests and messages are sent. `Infinity` if there are none. */
  get turnDueMs(): number {
    if (this.#stopped) return Number.POSITIVE_INFINITY;
    return this.#hasNewRequests ? 0 : this.#peerMessages.dueMs;
  }

  /** How long entries take to reach the followers and a quorum. */
  get appendTimes(): AppendTimes {
    return this.#peerMessages.appendTimes;
  }

  nowMs(): number {
    return this.#world.nowMs();
  }

  listen(listener: ReplicaListener): void {
    this.#listener = listener;
  }

  /**
   * Resumes the work that the log left unfinished. A sole voter then campaigns at once, because it needs no other
   * votes.
   */
  start(): void {
    this.#drive();
    this.#campaignAlone();
    this.#drive();
  }

  /** Waits until everything known to be committed is applied, because that may include a membership change. */
  #campaignAlone(): void {
    if (this.#campaigned || this.#committed > this.applied || !this.#parts.applier.isSoleVoter(this.memberId)) return;
    this.#campaigned = true;
    this.#node.campaign();
  }

  propose(field: RequestField, bytes: Bytes, start: number, end: number, waiter: ProposalWaiter): number {
    this.#hasNewRequests = true;
    return this.#proposer.propose(field, bytes, start, end, waiter);
  }

  /**
   * Proposes a request that only a leader may make. It fails if this member does not lead, or stops leading before raft
   * has taken the request. Otherwise it would be forwarded to the next leader, which decides by itself what is due.
   */
  proposeAsLeader(field: RequestField, bytes: Bytes, waiter: ProposalWaiter): void {
    this.#hasNewRequests = true;
    if (this.isLeader) this.#proposer.proposeAsLeader(field, bytes, waiter);
    else waiter.failed('notLeader');
  }

  /** Confirms once everything that is known to be committed now is applied. Fails after one second, as in etcd. */
  whenApplied(waiter: ReadWaiter): void {
    if (this.#stopped) waiter.failed('stopped');
    else this.#appliedWaits.whenApplied(waiter);
  }

  proposeConfChange(change: Omit<ConfChange, 'id'>, waiter: ProposalWaiter): void {
    this.#hasNewRequests = true;
    if (this.#stopped) waiter.failed('stopped');
    else this.#confChanges.add(change, waiter, this.#world.nowMs());
  }

  /**
   * True if this member can answer a linearizable read from its state right now. It must lead, be the only voter, and
   * have applied all entries of earlier terms.
   *
   * While committed entries still wait to be applied here, it must also be the only member. Nobody else can then have
   * applied them, so no client knows their outcome yet.
   */
  get readsNow(): boolean {
    const { applier } = this.#parts;
    return (
      this.#leader.hasOpened(this.term) &&
      (this.#committed === this.applied ? applier.isSoleVoter(this.memberId) : applier.isOnlyMember(this.memberId))
    );
  }

  /**
   * Whether committed entries, or the rest of one, still wait to be applied. If so, `applyMore` must be called once a
   * turn.
   */
  get isApplying(): boolean {
    return !this.#entries.isIdle;
  }

  /** Applies one more slice. Returns true while there is more to do. */
  applyMore(): boolean {
    if (this.#stopped || this.#entries.isIdle || this.#driving) return false;
    this.#driving = true;
    this.#entries.applySome();
    this.#driving = false;
    this.#campaignAlone();
    this.#drive();
    return this.isApplying;
  }

  /** Runs `then` once all committed entries are applied: now, or in a later turn. */
  whenAllApplied(then: () => void): void {
    this.#entries.whenIdle(then);
  }

  readIndex(waiter: ReadWaiter): void {
    this.#hasNewRequests = true;
    if (this.#stopped) waiter.failed('stopped');
    else if (this.readsNow) waiter.confirmed();
    else this.#reads.add(waiter);
  }

  /** Called after the sockets have been read. Everything that they delivered goes to raft and to the log together. */
  endTurn(): void {
    this.turns++;
    if (this.#stopped) return;
    const { restoring } = this.#parts;
    if (restoring.wantsStep) restoring.step();
    this.#forwarding.releaseHeld();
    const { leader } = this;
    this.#offer();
    if (this.#reads.isDue || this.leader !== leader || this.#forwarding.isDue) this.#offer();
    this.#peerMessages.flush();
  }

  #offer(): void {
    if (this.#stopped) return;
    this.#hasNewRequests = false;
    // A message of this turn may have deposed this leader, and `#drive` has not handled that yet.
    if (this.#node.raft.role !== 'leader') this.#proposer.dropLeaderOnly();
    if (this.leader !== noMember) {
      const taken = this.#writes.holdsBack(this.#parts.committer.durable) ? 0 : this.#forwarding.offer();
      if (taken > 0) this.#parts.counters.batchProposals.observe(taken);
      this.#confChanges.offer(this.#node);
      this.#reads.begin();
    }
    this.#drive();
  }

  /** Called once per heartbeat interval. */
  tick(): void {
    if (this.#stopped) return;
    this.#node.tick();
    const now = this.#world.nowMs();
    this.#expire(now);
    this.#writes.tick(now);
    this.#writes.isStoreBehind = this.#parts.committer.lagsBy(this.#writes.bytesMax);
    this.#backlog.measure();
    this.#reads.tick(now, this.leader !== noMember);
    this.endTurn();
  }

  #expire(nowMs: number): void {
    const { members } = this.#parts;
    const facts = {
      own: this.memberId,
      leader: this.leader,
      electedMs: this.#leader.electedMs,
      electionMs: this.#config.electionMs,
      members,
      peers: this.#world.peers,
    };
    this.#proposer.expire(nowMs, (startedMs) => timeoutCause(startedMs, facts));
    this.#confChanges.dropGone();
  }

  /** Passes a peer's message to raft. Raft's reaction is carried out at the end of the turn. */
  received(message: Message): void {
    // A snapshot without a term was requested for a repair that has ended since.
    if (this.#stopped || (message.type === messageType.snap && message.term === 0)) return;
    if (!this.#peerMessages.accepts(message) || this.historyGuard?.admits(message) === false) return;
    if (message.type === messageType.app && !this.#backlog.admits(message)) return;
    if (message.type === messageType.appResp && this.#isOutrun && !message.reject) return;
    if (message.type === messageType.prop) return this.#forwarding.received(message);
    if (message.type === messageType.timeoutNow || (message.type === messageType.vote && isTransfer(message)))
      this.#leader.transferMs = this.#world.nowMs();
    this.#node.step(message);
  }

  /** A hand-over needs acknowledgements, and the first sign that the others can do without this member. */
  get #isOutrun(): boolean {
    if (!this.#backlog.isFull || this.isHandingOver) return false;
    const { committed, unstable } = this.#node.raft.log;
    return committed >= unstable.offset || (this.#writes.isStoreBehind && committed > this.#parts.committer.durable);
  }

  /** Reports that the last message to `id` was probably lost. */
  unreachable(id: MemberId): void {
    this.appendTimes.lost(id);
    if (!this.#stopped) this.#node.reportUnreachable(id);
  }

  /** Reports whether the snapshot for `id` has arrived. */
  snapshotSent(id: MemberId, arrived: boolean): void {
    if (!this.#stopped) this.#node.reportSnapshot(id, arrived ? 'finished' : 'failed');
  }

  /**
   * The last index that the slowest reachable follower has. It will need the entries after that. `Infinity` if this
   * member does not lead, or if no follower is reachable.
   */
  neededAfter(): number {
    if (!this.isLeader) return Number.POSITIVE_INFINITY;
    let lowest = Number.POSITIVE_INFINITY;
    for (const { id, match, state, recentActive } of this.#node.status().progress) {
      if (id !== this.memberId && match > 0 && (recentActive || state === 'replicate'))
        lowest = Math.min(lowest, match);
    }
    return lowest;
  }

  /**
   * Records a snapshot's position in the log, in order with the other writes. Calls `durable` when the record is on
   * disk.
   */
  persistSnapshot(snapshot: Snapshot, durable: () => void): void {
    if (!this.#stopped) this.#logWriter.recordSnapshot(snapshot, durable);
  }

  /** The oldest batch given to `World.persist` is durable. */
  persisted(): void {
    this.#logWriter.persisted();
    if (!this.#stopped) this.#drive();
  }

  /** Makes raft's clock advance by this many heartbeat intervals at once. */
  advance(ticks: number): void {
    if (this.#stopped) return;
    for (let i = 0; i < ticks; i++) this.#node.tick();
    this.#drive();
  }

  /** Heartbeat intervals since this member last heard from its leader. */
  get silentTicks(): number {
    return this.#node.silentTicks;
  }

  /** Campaigns now, even if the election timeout has not passed yet. */
  campaign(): void {
    if (this.#stopped) return;
    this.#node.campaign();
    this.#drive();
  }

  /** Transfers leadership to the voter `to`. If that succeeds, `leader` changes. */
  transferLeader(to: MemberId): void {
    if (this.#stopped) return;
    this.#node.transferLeader(to);
    this.#drive();
  }

  /** Refuses all requests from now on, and fails the pending ones. The log keeps its entries. */
  stop(): void {
    this.abandon();
    this.#entries.end();
  }

  /** Like `stop`, but leaves an entry that is partly applied as it is, because the values cannot be trusted. */
  abandon(): void {
    this.#stopped = true;
    this.#peerMessages.end();
    this.#proposer.stop();
    this.#confChanges.failAll('stopped');
    this.#reads.failAll('stopped');
    this.#appliedWaits.failAll('stopped');
  }

  /** Takes the newest hard state if only its commit index is still unwritten. A log that is closing writes it. */
  takeUnwrittenHardState(): HardState | undefined {
    return this.#logWriter.takeUnwrittenHardState();
  }

  /**
   * Carries out what raft asks for until it asks for nothing more. It never runs recursively, because raft may ask for
   * more when it receives a response.
   */
  #drive(): void {
    if (this.#driving) return;
    this.#driving = true;
    while (this.#node.hasReady()) {
      const ready = this.#node.ready();
      if (ready.hardState !== undefined) {
        this.term = ready.hardState.term;
        this.#committed = ready.hardState.commit;
        this.appendTimes.committed(this.#committed);
      }
      if (ready.softState !== undefined) this.#leadership(ready.softState.lead);
      for (const readState of ready.readStates) this.#reads.answered(readState);
      for (const message of afterOwnVote(ready.messages)) this.#handleMessage(message);
      this.#campaignAlone();
    }
    if (!this.#parts.restoring.active) {
      this.#reads.confirm(this.applied);
      this.#appliedWaits.check();
    }
    this.#driving = false;
  }

  #handleMessage(message: Message): void {
    if (message.to === localAppendThread) {
      const newest = message.entries.at(-1);
      if (newest !== undefined && this.isLeader) this.appendTimes.appended(newest.index);
      if (message.snapshot !== undefined) this.#forwarding.neverResend();
      this.#logWriter.write(message);
    } else if (message.to !== localApplyThread) this.#peerMessages.add(message);
    else if (!this.#stopped) this.#entries.add(message);
  }

  /** Delivers a response that raft attached to a write to the log. */
  #deliver(response: Message): void {
    if (response.to === this.memberId) this.#node.step(response);
    else this.#peerMessages.add(response);
  }

  #termBegan(term: number): void {
    if (term === this.term && this.isLeader) {
      this.#leader.openTerm(term);
      this.#listener?.termOpened();
    }
    // A new leader answers no read index before the first commit of its term, and the first question may have been
    // lost.
    if (this.leader !== noMember) this.#reads.askAgain();
  }

  #leadership(leader: MemberId): void {
    if (leader === this.leader) return;
    const change = this.#leader.describeChange(leader);
    this.#parts.log.named('raft').info(`raft.node: ${idToHex(this.memberId)} ${change} at term ${this.term}`);
    this.#leader.become(leader, this.#world.nowMs());
    this.#peerMessages.leaderChanged();
    if (leader !== noMember) this.#reads.leaderChanged();
    this.#listener?.leaderChanged(leader, this.isLeader);
    if (this.isLeader) return;
    this.#proposer.dropLeaderOnly();
    this.#parts.snapshotSends.cancel();
  }
}
