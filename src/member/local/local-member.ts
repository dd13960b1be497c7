/**
 * The member that this process runs. It batches the services' requests, proposes them to raft once per turn, and
 * applies what raft commits.
 *
 * In each turn, all proposals go to raft as one batch, all linearizable reads share one read-index round, and
 * everything that raft wants written goes to the log as one batch. An entry is applied as soon as this member knows
 * that it is committed, that is, durable on a quorum. A sole voter is a quorum by itself.
 *
 * Events arrive as calls (`tick`, `endTurn`), and messages through `inbox.ts`. `raft-loop.ts` carries out what raft
 * asks for.
 */

import type { Bytes } from '../../base/bytes.js';
import { type ClusterId, type MemberId, noMember } from '../../base/ids.js';
import type { Logger } from '../../base/logger.js';
import type { ServerCounters } from '../../base/metrics/counters.js';
import type { ThreadTime } from '../../base/tasks/thread-time.js';
import type { MembershipStore } from '../../cluster/store.js';
import type { RawNode } from '../../raft/raw-node.js';
import type { InternalRaftRequest } from '../../wire/messages/raft-request.js';
import { type ConfChange, entryType } from '../../wire/raftpb/types.js';
import type { Applier } from '../applying/applier.js';
import { ApplyTimes } from '../applying/apply-times.js';
import type { BetweenEntries } from '../applying/between-entries.js';
import { CommittedEntries } from '../applying/committed-entries.js';
import type { LiveSettings } from '../config/live-settings.js';
import { type MemberOptions, requestTimeoutMsOf, stallElectionTimeouts } from '../config/options.js';
import type { MemberApi, ProposalWaiter, ReadWaiter, RequestField } from '../ports/member-api.js';
import type { Mode } from '../ports/mode.js';
import type { World } from '../ports/world.js';
import { AdmissionDecisions } from '../proposals/admission.js';
import { ConfChangeProposals } from '../proposals/conf-change-proposals.js';
import { type OutdatedCheck, ProposalBatch } from '../proposals/proposal-batch.js';
import { ProposalForwarding } from '../proposals/proposal-forwarding.js';
import { Proposals } from '../proposals/proposals.js';
import { Proposer } from '../proposals/proposer.js';
import type { RequestIds } from '../proposals/request-ids.js';
import { timeoutCause } from '../proposals/timeout-cause.js';
import { WritesInFlight } from '../proposals/writes-in-flight.js';
import { AppliedWaits } from '../reads/applied-waits.js';
import { ReadIndexer } from '../reads/read-indexer.js';
import type { Restorer } from '../snapshot/restorer.js';
import type { PermanentStop } from '../state/permanent-stop.js';
import type { StateCommitter } from '../state/state-committer.js';
import { AppendBacklog } from './append-backlog.js';
import { Inbox } from './inbox.js';
import type { KnownLeader } from './known-leader.js';
import type { RaftLoop } from './raft-loop.js';

export interface LocalMemberDeps {
  readonly world: World;
  readonly writeBytesMax: number;
  readonly loop: RaftLoop;
  readonly applier: Applier;
  readonly members: MembershipStore;
  readonly committer: StateCommitter;
  readonly betweenEntries: BetweenEntries;
  readonly thread: ThreadTime;
  readonly hub: { readonly isLiveBehind: boolean };
  readonly restorer: Restorer;
  readonly summary: { readonly revision: number };
  readonly mode: Mode;
  readonly permanentStop: PermanentStop;
  readonly ids: RequestIds;
  readonly liveSettings: Pick<LiveSettings, 'warningApplyMs'>;
  readonly log: Logger;
  readonly counters: ServerCounters;
}

/** Receives changes of leadership, the opening of this leader's term, and reports of exhausted space. */
export interface MemberListener {
  leaderChanged(leader: MemberId, isLeader: boolean): void;
  /** This leader has applied all entries of earlier terms. */
  termOpened(): void;
  /** A request was rejected when it was applied, because no space was left. */
  appliedWithoutSpace(): void;
  /** A membership change was applied. Called before its proposer gets the result. */
  membersChanged(): void;
}

export class LocalMember implements MemberApi {
  readonly memberId: MemberId;
  readonly clusterId: ClusterId;
  readonly requestTimeoutMs: number;
  /** Exposed for `assemble`, which passes it to the components that deliver peers' messages. */
  readonly inbox: Inbox;
  /** Set once, after construction, because the listener depends on this member. */
  listener: MemberListener | undefined;
  /** Checks the requests of `proposeAsLeader` just before raft takes them. Set once, like `listener`. */
  findOutdated: OutdatedCheck = () => [];
  turns = 0;
  readonly #loop: RaftLoop;
  readonly #node: RawNode;
  readonly #config: MemberOptions;
  readonly #deps: LocalMemberDeps;
  readonly #world: World;
  readonly #reads: ReadIndexer;
  readonly #appliedWaits: AppliedWaits = new AppliedWaits(this);
  readonly #writes: WritesInFlight;
  readonly #proposals: Proposals;
  readonly #confChanges: ConfChangeProposals;
  readonly #proposer: Proposer;
  readonly #backlog: AppendBacklog;
  readonly #forwarding: ProposalForwarding;
  /** Whether requests have arrived since the last offer to raft, perhaps during `endTurn`. */
  #hasNewRequests = false;
  /** The commit index when the last membership change was applied. A removed member may have applied up to it. */
  #commitAtConfChange = 0;
  readonly #leader: KnownLeader;
  readonly #entries: CommittedEntries;

  constructor(config: MemberOptions, deps: LocalMemberDeps) {
    this.memberId = config.memberId;
    this.clusterId = config.clusterId;
    this.#config = config;
    this.#deps = deps;
    this.#world = deps.world;
    const { world, loop, applier, committer, log, counters, ids } = deps;
    const { node } = loop;
    this.#loop = loop;
    this.#node = node;
    this.#leader = loop.leader;
    const requestTimeoutMs = requestTimeoutMsOf(config.electionMs);
    this.requestTimeoutMs = requestTimeoutMs;
    const nowMs = () => world.nowMs();
    this.#reads = new ReadIndexer({ node, ids, log, counters, nowMs, timeoutMs: requestTimeoutMs });
    const writes = new WritesInFlight({ bytesMax: deps.writeBytesMax, requestTimeoutMs, tickMs: config.heartbeatMs });
    const proposals = new Proposals(requestTimeoutMs);
    const batch = new ProposalBatch(ids, config.maxRequestBytes);
    const decisions = new AdmissionDecisions(counters, log);
    const backlog = new AppendBacklog(node.raft.log, committer, writes.bytesMax, world.values.space);
    this.#writes = writes;
    this.#proposals = proposals;
    this.#backlog = backlog;
    this.#proposer = new Proposer({ member: this, writes, decisions, batch, proposals, ids });
    this.#confChanges = new ConfChangeProposals(ids);
    this.#forwarding = new ProposalForwarding({
      applier,
      world,
      node,
      batch,
      proposals,
      decisions,
      heldBytesMax: writes.bytesMax,
      heldMsMax: 2 * config.electionMs,
      send: (message) => loop.peerMessages.add(message),
    });
    this.inbox = new Inbox({ world, loop, backlog, forwarding: this.#forwarding, decisions, writes, committer });
    this.#entries = new CommittedEntries({
      applier,
      thread: deps.thread,
      hub: deps.hub,
      node,
      ids,
      proposals,
      confChanges: this.#confChanges,
      times: new ApplyTimes({ log, counters, nowMs, settings: deps.liveSettings }),
      onTermStarted: (term) => this.#termStarted(term),
      onNoSpace: () => this.listener?.appliedWithoutSpace(),
      onMembersChanged: () => {
        this.#commitAtConfChange = node.raft.log.committed;
        this.listener?.membersChanged();
      },
      onAuthChanged: () => loop.peerMessages.flushAll(),
      applied: () => committer.onApplied(),
      onLongEntryApplied: () => {
        committer.onLongEntryApplied();
        deps.betweenEntries.flush();
      },
      onUnservable: (cause) => {
        this.stop();
        deps.permanentStop.stopUnservable(cause);
      },
    });
    loop.listener = {
      committed: (message) => this.#entries.add(message),
      readConfirmed: (state) => this.#reads.onReadState(state),
      leaderChanged: () => this.#leaderChanged(),
      snapshotReceived: () => this.#forwarding.disableResendInFlight(),
      install: (snapshot, { started, installed }) =>
        this.#entries.whenIdle(() => {
          started();
          deps.restorer.start(snapshot, installed);
        }),
      dropsAppends: () => backlog.isFull,
      settled: () => this.#confirmReads(),
    };
  }

  get term(): number {
    return this.#loop.term;
  }

  get leader(): MemberId {
    return this.#leader.id;
  }

  get isLeader(): boolean {
    return this.#leader.isSelf;
  }

  /** When the present leader became known, by `nowMs`. */
  get leaderSinceMs(): number {
    return this.#leader.sinceMs;
  }

  get expectsLeader(): boolean {
    return this.#world.nowMs() - this.#leader.transferMs < this.#config.electionMs;
  }

  /** Whether this member cannot store entries, because its disk is full or has not completed a write for a while. */
  get isStalled(): boolean {
    const valuesSinceMs = this.#backlog.isFull ? this.#deps.committer.committingSinceMs : Number.POSITIVE_INFINITY;
    const waitedMs = this.nowMs() - Math.min(this.#loop.logWriter.pendingSinceMs, valuesSinceMs);
    return this.#world.values.space?.isWaiting === true || waitedMs >= stallElectionTimeouts * this.#config.electionMs;
  }

  /** Whether new writes are held back until the value store has caught up. */
  get isStoreBehind(): boolean {
    return this.#writes.isStoreBehind;
  }

  get revision(): number {
    return this.#deps.summary.revision;
  }

  get applied(): number {
    return this.#deps.applier.applied;
  }

  get committed(): number {
    return this.#loop.committed;
  }

  get pendingProposals(): number {
    return this.#proposals.count + this.#confChanges.count;
  }

  /** The requests that wait here, for the simulator's invariants. */
  get waiting() {
    return { writes: this.#writes, proposals: this.#proposals, reads: this.#reads.count + this.#appliedWaits.count };
  }

  get failedProposals(): number {
    return this.#proposals.failedTotal;
  }

  /** True while this leader transfers leadership. The voters then elect the new leader without a timeout. */
  get isTransferring(): boolean {
    return this.#node.leadTransferee !== noMember;
  }

  /** The request whose outcome is being delivered to its waiter right now. */
  get applying(): InternalRaftRequest | undefined {
    return this.#entries.delivering;
  }

  /** How long the request in `applying` took to apply, excluding replication. */
  get applyingMs(): number {
    return this.#entries.lastApplyMs;
  }

  /** When a turn must end, so that waiting requests and messages are sent. `Infinity` if there are none. */
  get turnDueMs(): number {
    if (this.#loop.isStopped) return Number.POSITIVE_INFINITY;
    return this.#hasNewRequests ? 0 : this.#loop.peerMessages.dueMs;
  }

  nowMs(): number {
    return this.#world.nowMs();
  }

  propose(field: RequestField, bytes: Bytes, start: number, end: number, waiter: ProposalWaiter): number {
    this.#hasNewRequests = true;
    return this.#proposer.propose(field, bytes, start, end, waiter);
  }

  /**
   * Proposes a request that only a leader may make. It fails if this member does not lead, or stops leading before raft
   * has taken the request. It is never forwarded, because the next leader makes its own decision.
   */
  proposeAsLeader(field: RequestField, bytes: Bytes, waiter: ProposalWaiter): void {
    this.#hasNewRequests = true;
    if (this.isLeader) this.#proposer.proposeAsLeader(field, bytes, waiter);
    else waiter.failed('notLeader');
  }

  /** Confirms once everything that is known to be committed now is applied. Fails after one second, as in etcd. */
  whenApplied(waiter: Omit<ReadWaiter, 'context'>): void {
    if (this.#loop.isStopped) waiter.failed('stopped');
    else this.#appliedWaits.whenApplied(waiter);
  }

  /** Whether a membership change is known but not yet applied. A new leader assumes one, as raft does. */
  get hasPendingConfChange(): boolean {
    const { role, pendingConfIndex, log } = this.#node.raft;
    if (this.#confChanges.count > 0) return true;
    if (role === 'leader') return log.applied < pendingConfIndex;
    const entries = log.slice(this.applied + 1, log.lastIndex() + 1, Number.POSITIVE_INFINITY);
    return typeof entries === 'string' || entries.some(({ type }) => type !== entryType.normal);
  }

  proposeConfChange(change: Omit<ConfChange, 'id'>, waiter: ProposalWaiter): void {
    this.#hasNewRequests = true;
    if (this.#loop.isStopped) waiter.failed('stopped');
    else this.#confChanges.add(change, waiter, this.#world.nowMs());
  }

  /**
   * True if this member can serve a linearizable read from its state right now. It must lead, be the only voter, and
   * have applied all entries of earlier terms.
   *
   * While committed entries still wait to be applied here, it must also have been the only member since before their
   * commit. Nobody else can then have applied them, so no client knows their outcome yet. Being the only member now is
   * not enough: one that was just removed may have applied those entries, and acknowledged its clients' writes.
   */
  get canReadLocally(): boolean {
    const { applier } = this.#deps;
    if (!this.#leader.hasOpened(this.term)) return false;
    if (this.#loop.committed === this.applied) return applier.isSoleVoter(this.memberId);
    return applier.isOnlyMember(this.memberId) && this.applied >= this.#commitAtConfChange;
  }

  /** Whether committed entries, or the rest of one, wait for `applyMore`. */
  get isApplying(): boolean {
    return !this.#entries.isIdle;
  }

  /** Applies one more slice. Returns true while there is more to do. */
  applyMore(): boolean {
    if (this.#loop.isStopped || this.#entries.isIdle) return false;
    return this.#loop.driveAfter(() => this.#entries.applySlice()) && this.isApplying;
  }

  readIndex(waiter: ReadWaiter): void {
    this.#hasNewRequests = true;
    if (this.#loop.isStopped) waiter.failed('stopped');
    else this.#reads.add(waiter, this.canReadLocally);
  }

  /** Called after the sockets have been read. Everything that they delivered goes to raft and to the log together. */
  endTurn(): void {
    this.turns++;
    if (this.#loop.isStopped) return;
    const { restorer } = this.#deps;
    if (restorer.wantsStep) restorer.step();
    this.#forwarding.releaseHeld();
    const { leader } = this;
    this.#submitToRaft();
    // Driving raft may have ended a read round, changed the leader, or settled the proposals of an earlier term. The
    // requests that waited for that go out in this turn too.
    const hasUnblockedRequests = this.#reads.isDue || this.leader !== leader || this.#forwarding.hasAppliedLaterTerm;
    if (hasUnblockedRequests) this.#submitToRaft();
    this.#loop.peerMessages.flush();
  }

  #submitToRaft(): void {
    if (this.#loop.isStopped) return;
    this.#hasNewRequests = false;
    // A message of this turn may have deposed this leader, and the loop has not handled that yet.
    if (this.#node.raft.role !== 'leader') this.#proposer.dropLeaderOnly();
    else this.#proposer.dropOutdated(this.findOutdated);
    if (this.leader !== noMember) {
      const taken = this.#writes.holdsBack(this.#deps.committer.durable) ? 0 : this.#forwarding.offer();
      if (taken > 0) this.#deps.counters.batchProposals.observe(taken);
      this.inbox.countIfBacklogged(taken);
      this.#confChanges.offer(this.#node, this.#world.nowMs());
      this.#reads.startRound();
    }
    this.#loop.drive();
  }

  /** Called once per heartbeat interval. */
  tick(): void {
    if (this.#loop.isStopped) return;
    this.#loop.tick();
    const now = this.#world.nowMs();
    this.#expire(now);
    this.#writes.tick(now);
    this.#writes.isStoreBehind = this.#deps.committer.lagsBy(this.#writes.bytesMax);
    this.#backlog.measure();
    this.#reads.tick(now, this.leader !== noMember);
    this.endTurn();
  }

  #expire(nowMs: number): void {
    const { members } = this.#deps;
    const inputs = {
      localId: this.memberId,
      leader: this.leader,
      electedMs: this.#leader.electedMs,
      electionMs: this.#config.electionMs,
      members,
      peers: this.#world.peers,
    };
    this.#proposer.expire(nowMs, this.leader !== noMember, (startedMs) => timeoutCause(startedMs, inputs));
    this.#confChanges.dropCanceled();
    // Give a new leader a full timeout, because it may still commit a change that its predecessor accepted.
    const beforeMs = nowMs - this.requestTimeoutMs;
    if (this.leader !== noMember && this.leaderSinceMs <= beforeMs) this.#confChanges.expire(beforeMs);
  }

  /** Rejects all requests from now on, and fails the pending ones. The log keeps its entries. */
  stop(): void {
    this.abandon();
    this.#entries.end();
  }

  /** Like `stop`, but leaves an entry that is partly applied as it is, because the values cannot be trusted. */
  abandon(): void {
    this.#loop.stop();
    this.#proposer.stop();
    this.#confChanges.failAll('stopped');
    this.#reads.failAll('stopped');
    this.#appliedWaits.failAll('stopped');
  }

  #confirmReads(): void {
    // A restore may have begun since these reads arrived. In that case, only check for timeouts.
    if (this.#deps.mode.current === 'restoring') return this.#appliedWaits.check(0);
    this.#reads.confirm(this.applied);
    this.#appliedWaits.check(this.applied);
  }

  #termStarted(term: number): void {
    if (term === this.term && this.isLeader) {
      this.#leader.openTerm(term);
      this.listener?.termOpened();
    }
    // A new leader serves no read index before its term's first commit, and the first request may have been lost.
    if (this.leader !== noMember) this.#reads.retry();
  }

  #leaderChanged(): void {
    if (this.leader !== noMember) this.#reads.leaderChanged();
    this.listener?.leaderChanged(this.leader, this.isLeader);
    if (!this.isLeader) this.#proposer.dropLeaderOnly();
  }
}
