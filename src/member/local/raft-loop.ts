/**
 * Drives raft, and carries out what it asks for:
 *
 *     raft's `Ready`  ->  entries and hard state    LogWriter  ->  `persisted`  ->  responses, to raft or to a peer
 *                     ->  messages                  PeerMessages
 *                     ->  committed entries, confirmed reads, a new leader      the listener, which is `LocalMember`
 *
 * It knows nothing of requests.
 */
import { check } from '../../base/check.js';
import { idToHex, type MemberId, noMember } from '../../base/ids.js';
import type { MemoryStorage } from '../../raft/memory-storage.js';
import { localAppendThread, localApplyThread, newMessage } from '../../raft/message.js';
import type { RawNode } from '../../raft/raw-node.js';
import type { ReadState } from '../../raft/read-only.js';
import { entryType, type Message, messageType, type Snapshot } from '../../wire/raftpb/types.js';
import type { Applier } from '../applying/applier.js';
import { deferVoteRequests, type InstallListener, LogWriter } from '../log/log-writer.js';
import { PeerMessages, type PeerMessagesDeps, type PeerOptions } from '../peers/peer-messages.js';
import type { LogReaders } from '../state/state-committer.js';
import { KnownLeader } from './known-leader.js';

/** How long the log is retained for an unreachable replica: enough for a reboot or a pod move. */
const absentReplicaMsMax = 15 * 60_000;

export interface RaftLoopDeps extends PeerMessagesDeps {
  readonly node: RawNode;
  readonly storage: MemoryStorage;
  readonly applier: Pick<Applier, 'applied' | 'isSoleVoter'>;
  /** Persists a second copy of term and vote, synchronously. */
  readonly votes: { recordVote(term: number, vote: MemberId): void } | undefined;
}

export interface RaftListener {
  /** Receives raft's message with the entries to apply. */
  committed(message: Message): void;
  readConfirmed(state: ReadState): void;
  leaderChanged(): void;
  /** The log is about to begin at a snapshot from the leader. */
  snapshotReceived(): void;
  /** Replaces the state with that of this snapshot. */
  install(snapshot: Snapshot, listener: InstallListener): void;
  /** Whether this member has no memory for more entries. */
  dropsAppends(): boolean;
  /** Raft has no more `Ready` to handle. */
  settled(): void;
}

export class RaftLoop {
  readonly node: RawNode;
  readonly leader: KnownLeader;
  readonly logWriter: LogWriter;
  readonly peerMessages: PeerMessages;
  /** Set once, after construction, because the listener depends on this loop. */
  listener: RaftListener | undefined;
  term: number;
  committed: number;
  isStopped = false;
  readonly #memberId: MemberId;
  readonly #deps: RaftLoopDeps;
  readonly #absentReplicas = new Map<MemberId, { readonly match: number; readonly sinceMs: number }>();
  /** Committed entries that wait until the log has stored `commit`, oldest first. */
  readonly #waitingForCommit: { readonly message: Message; readonly commit: number }[] = [];
  #isDriving = false;
  #hasCampaigned = false;

  constructor(options: PeerOptions, deps: RaftLoopDeps) {
    const { memberId } = options;
    const { node, applier } = deps;
    this.#memberId = memberId;
    this.#deps = deps;
    this.node = node;
    this.leader = new KnownLeader(memberId);
    this.logWriter = new LogWriter({
      world: deps.world,
      storage: deps.storage,
      hasPeers: () => !applier.isSoleVoter(memberId),
      stored: ({ term, vote }) => deps.votes?.recordVote(term, vote),
      deliver: (response) => (response.to === memberId ? node.step(response) : this.peerMessages.add(response)),
      install: (snapshot, listener) => this.listener?.install(snapshot, listener),
    });
    const { logWriter } = this;
    const ignoresAppends = () =>
      logWriter.isHolding || (logWriter.isReceiving && this.listener?.dropsAppends() === true);
    this.peerMessages = new PeerMessages(options, deps, ignoresAppends);
    const { term, commit } = node.basicStatus().hardState;
    this.term = term;
    this.committed = Math.max(commit, applier.applied);
  }

  /** When an operator chose this member to lead the present term, or `-Infinity`. */
  get manualMoveMs(): number {
    const { term, atMs } = this.leader.manualMove;
    return term === this.term ? atMs : Number.NEGATIVE_INFINITY;
  }

  /** Resumes the work left in the log. A sole voter then campaigns at once, because it needs no other votes. */
  start(): void {
    this.drive();
    this.#campaignIfSole();
    this.drive();
  }

  /**
   * Carries out what raft asks for until it asks for nothing more. It never runs recursively, because raft may ask for
   * more when it receives a response.
   */
  drive(): void {
    if (this.#isDriving) return;
    this.#isDriving = true;
    if (this.#waitingForCommit.length > 0) this.#applyStored();
    while (this.node.hasReady()) {
      const ready = this.node.ready();
      if (ready.hardState !== undefined) {
        this.term = ready.hardState.term;
        this.committed = ready.hardState.commit;
        this.peerMessages.appendTimes.committed(this.committed);
      }
      if (ready.softState !== undefined) this.#setLeader(ready.softState.lead);
      for (const readState of ready.readStates) this.listener?.readConfirmed(readState);
      for (const message of deferVoteRequests(ready.messages)) this.#route(message);
      this.#campaignIfSole();
    }
    this.listener?.settled();
    this.#isDriving = false;
  }

  /** Runs `apply`, which may step raft, and drives raft afterwards. Returns false if raft is being driven already. */
  driveAfter(apply: () => void): boolean {
    if (this.#isDriving) return false;
    this.#isDriving = true;
    apply();
    this.#isDriving = false;
    this.#campaignIfSole();
    this.drive();
    return true;
  }

  #route(message: Message): void {
    if (message.to === localAppendThread) {
      const newest = message.entries.at(-1);
      if (newest !== undefined && this.leader.isSelf) this.peerMessages.appendTimes.appended(newest.index);
      if (message.snapshot !== undefined) this.listener?.snapshotReceived();
      this.logWriter.write(message);
    } else if (message.to !== localApplyThread) this.peerMessages.add(message);
    else if (!this.isStopped) this.#applyWhenStored(message);
  }

  /**
   * Applies only stored entries, because a value store that is ahead of the log could not be opened after a crash.
   *
   * A membership change also waits until its commit index is stored. Suppose that one of two voters is removed, and the
   * other is killed just after it has responded. Without the stored commit index, it would restart with two voters, and
   * wait forever for the one that was removed.
   */
  #applyWhenStored(message: Message): void {
    const newest = message.entries.at(-1)?.index ?? 0;
    check(newest <= this.#deps.storage.lastIndex(), 'only entries that this member has stored are applied');
    let commit = 0;
    for (const entry of message.entries) if (entry.type !== entryType.normal) commit = entry.index;
    if (commit === 0 && this.#waitingForCommit.length === 0) return this.listener?.committed(message);
    this.#waitingForCommit.push({ message, commit });
    // Flush now, because a removed member gets no more messages once the change is applied.
    this.peerMessages.flushAll();
    if (commit > this.logWriter.storedCommit) this.logWriter.storeCommit();
    this.#applyStored();
  }

  #applyStored(): void {
    for (let [next] = this.#waitingForCommit; next !== undefined; [next] = this.#waitingForCommit) {
      if (next.commit > this.logWriter.storedCommit || this.isStopped) return;
      this.#waitingForCommit.shift();
      this.listener?.committed(next.message);
    }
    this.#campaignIfSole();
  }

  #setLeader(leader: MemberId): void {
    if (leader === this.leader.id) return;
    const { log, world, snapshotSends } = this.#deps;
    const change = this.leader.describeChange(leader);
    log.named('raft').info(`raft.node: ${idToHex(this.#memberId)} ${change} at term ${this.term}`);
    this.leader.set(leader, world.nowMs());
    this.peerMessages.leaderChanged();
    this.listener?.leaderChanged();
    if (!this.leader.isSelf) snapshotSends.cancel();
  }

  /** Campaigns if this is the only voter, once all committed entries (and so membership changes) are applied. */
  #campaignIfSole(): void {
    const { applier } = this.#deps;
    if (this.#hasCampaigned) return;
    const hasAppliedAll = this.committed <= applier.applied;
    if (!hasAppliedAll || !applier.isSoleVoter(this.#memberId)) return;
    this.#hasCampaigned = true;
    this.node.campaign();
  }

  /** The oldest batch given to `World.persist` is durable. */
  persisted(): void {
    this.logWriter.persisted();
    if (!this.isStopped) this.drive();
  }

  /** Records a snapshot's position in the log, in order with the other writes. Calls `durable` once on disk. */
  persistSnapshot(snapshot: Snapshot, durable: () => void): void {
    if (!this.isStopped) this.logWriter.recordSnapshot(snapshot, durable);
  }

  /** Reports that the last message to `id` was probably lost. */
  unreachable(id: MemberId): void {
    this.peerMessages.appendTimes.lost(id);
    if (!this.isStopped) this.node.reportUnreachable(id);
  }

  /**
   * Returns the index after which entries must be retained: the slowest reachable follower's match or snapshot index,
   * or `Infinity` if there is none. `readers` selects the read replicas or the other followers. A replica still counts
   * for a while after it becomes unreachable.
   */
  neededAfter(readers: LogReaders): number {
    const { snapshotSends, members, world } = this.#deps;
    const isReplica = (id: MemberId) => members.member(id)?.isLearner === true && world.peers.supports(id, 'replica');
    const includes = (id: MemberId) => id !== this.#memberId && isReplica(id) === (readers === 'replicas');
    let lowest = snapshotSends.neededAfter(includes);
    for (const { id, match, state, recentActive } of this.leader.isSelf ? this.node.status().progress : []) {
      if (!includes(id) || match === 0) continue;
      const isReachable = recentActive || state === 'replicate';
      const needsLog = isReachable || (isReplica(id) && this.#retainsLogFor(id, match));
      if (needsLog) lowest = Math.min(lowest, match);
    }
    return lowest;
  }

  /** Whether the log is still kept for an unreachable replica. The time counts from the first snapshot that it misses. */
  #retainsLogFor(id: MemberId, match: number): boolean {
    const nowMs = this.#deps.world.nowMs();
    const known = this.#absentReplicas.get(id);
    const absence = known?.match === match ? known : { match, sinceMs: nowMs };
    this.#absentReplicas.set(id, absence);
    return nowMs - absence.sinceMs < absentReplicaMsMax && !this.needsSnapshot(id);
  }

  /** Whether this member leads, and the follower is still being probed or is receiving a snapshot. */
  isCatchingUp(id: MemberId): boolean {
    return this.leader.isSelf && this.node.raft.tracker.get(id)?.state !== 'replicate';
  }

  /** Whether this member leads, and has compacted entries that the follower needs. */
  needsSnapshot(id: MemberId): boolean {
    const { tracker, log } = this.node.raft;
    const progress = this.leader.isSelf ? tracker.get(id) : undefined;
    return progress !== undefined && (progress.state === 'snapshot' || progress.next < log.firstIndex());
  }

  /** Called once per heartbeat interval. */
  tick(): void {
    this.node.tick();
    this.#resendTimeoutNow();
    this.logWriter.tick();
  }

  /** Makes raft's clock advance by this many heartbeat intervals at once. */
  advance(ticks: number): void {
    if (this.isStopped) return;
    for (let i = 0; i < ticks; i++) this.node.tick();
    this.drive();
  }

  /** Campaigns now, even if the election timeout has not passed yet. */
  campaign(): void {
    if (this.isStopped) return;
    this.node.campaign();
    this.drive();
  }

  /** Makes this follower forget its leader until it hears from one again. */
  forgetLeader(): void {
    if (this.isStopped) return;
    this.node.forgetLeader();
    this.drive();
  }

  /** Transfers leadership to `to`. `isManual`: an operator requested it, so priorities do not undo it at once. */
  transferLeader(to: MemberId, isManual = false): void {
    if (isManual && to === this.#memberId) this.leader.manualMove = { term: this.term, atMs: this.#deps.world.nowMs() };
    this.peerMessages.manualTransferee = isManual ? to : noMember;
    if (this.isStopped) return;
    this.node.transferLeader(to);
    this.drive();
  }

  /**
   * Resends `MsgTimeoutNow`. Raft sends it only once, and the transferee ignores it while a membership change is
   * waiting for its commit index to be stored. After the transferee has campaigned, the duplicate is stale.
   */
  #resendTimeoutNow(): void {
    const { leadTransferee, tracker, log, term } = this.node.raft;
    if (tracker.get(leadTransferee)?.match !== log.lastIndex()) return;
    this.peerMessages.add({ ...newMessage(messageType.timeoutNow, leadTransferee), from: this.#memberId, term });
  }

  /** Sends and applies nothing from now on. */
  stop(): void {
    this.isStopped = true;
    this.peerMessages.stop();
  }
}
