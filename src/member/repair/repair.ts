/**
 * A running server's part in repairs. It tells the lifecycle what it finds, helps damaged peers, and catches up after
 * its own repair.
 *
 * Rule: a repair ends when the member has applied its own publication. That entry was proposed after the damage, so
 * every committed entry that the member acknowledged before lies before it.
 */

import { idToHex, type MemberId, noMember } from '../../base/ids.js';
import type { Logger } from '../../base/logger.js';
import type { Member } from '../../cluster/member.js';
import { newMessage } from '../../raft/message.js';
import type { RawNode } from '../../raft/raw-node.js';
import { messageType } from '../../wire/raftpb/types.js';
import type { MemberOptions } from '../config/options.js';
import type { RepairDirectory } from '../damage/directory.js';
import { type HistoryMark, judgeHistory } from '../damage/history.js';
import type { RepairStatus } from '../damage/status.js';
import type { Boundary, LifecycleLink } from '../lifecycle/boundary.js';
import type { LogWriter } from '../log/log-writer.js';
import type { MemberApi } from '../ports/member-api.js';
import type { Mode } from '../ports/mode.js';
import type { World } from '../ports/world.js';
import type { Inbox } from '../replica/inbox.js';
import type { RaftLoop } from '../replica/raft-loop.js';
import type { Replica } from '../replica/replica.js';
import type { ResourceMonitor } from '../resources/resource-monitor.js';
import type { SnapshotSends } from '../snapshot/snapshot-sends.js';
import type { ReplicatedState } from '../state/replicated-state.js';
import type { StateCommitter } from '../state/state-committer.js';
import type { StateSummary } from '../state/state-summary.js';
import { HistoryGuard, type HistoryGuardParts, ownHistory } from './history-guard.js';
import { isSpared } from './plan.js';
import { type RevisionRange, type Revisions, readRevisions } from './revisions.js';
import { askPeers, type RepairReport, reportJson, type Survey, surveyedOf, withPressure } from './survey.js';

const surveyTimeoutMs = 2000;
/** A single stray heartbeat proves nothing. After many more, the leader may have lost its quorum. */
const lostTicks = 3;

export interface RepairParts extends Pick<ReplicatedState, 'store' | 'alarms' | 'members'> {
  readonly link: LifecycleLink | undefined;
  readonly boundary: Boundary;
  readonly world: Pick<World, 'send'> & HistoryGuardParts['world'];
  readonly log: Logger;
  readonly member: MemberApi & Pick<Replica, 'applied' | 'isStalled' | 'abandon'>;
  readonly inbox: Pick<Inbox, 'received' | 'historyGuard'>;
  readonly node: Pick<RawNode, 'raft' | 'status' | 'abstains' | 'missesAcknowledged' | 'silentTicks'>;
  readonly loop: Pick<RaftLoop, 'needsSnapshot' | 'transferLeader'>;
  readonly logWriter: Pick<LogWriter, 'isReceiving'>;
  readonly summary: StateSummary;
  readonly committer: StateCommitter;
  readonly mode: Mode;
  readonly snapshotSends: SnapshotSends;
}

export class Repair {
  /** Set once it exists, for the member's report. */
  resources: Pick<ResourceMonitor, 'isFull' | 'reportedBy'> | undefined;
  readonly directory: RepairDirectory | undefined;
  readonly #parts: RepairParts;
  readonly #options: MemberOptions;
  #isPublished = false;
  #recorded: readonly Member[] | undefined;
  /** For how many ticks the leader has counted on entries that this member does not have. */
  #missingTicks = 0;
  #transfers = 0;
  #nextSurveyMs = 0;

  constructor(options: MemberOptions, parts: RepairParts) {
    const { link, member, inbox, node, store, mode, world, boundary } = parts;
    const directory = link?.directory;
    this.#parts = parts;
    this.#options = options;
    this.directory = directory;
    boundary.listeners.add(() => this.#abandon());
    const hasDiffered = () => this.hasDiffered;
    const guarded = { member, inbox, node, store, mode, world, boundary, directory, hasDiffered };
    if (link !== undefined) inbox.historyGuard = new HistoryGuard(guarded);
    this.catchUp();
  }

  /** The current repair, or the last one of this process. */
  get status(): RepairStatus | undefined {
    return this.directory?.progress.status;
  }

  get isActive(): boolean {
    return this.directory?.progress.isActive === true;
  }

  /** False if repairs are off, and for a member that is alone or in memory. */
  get isPossible(): boolean {
    return this.directory?.canRepair === true;
  }

  get isCopy(): boolean {
    return this.directory?.identity?.isCopy === true;
  }

  /** Whether an earlier process has found this member's hash to differ. */
  get hasDiffered(): boolean {
    const now = this.#parts.link?.lifecycle;
    return now?.state === 'starting' && now.isSuspect === true;
  }

  /** Follows the leader, without a vote if the directory says so. */
  catchUp(): void {
    const progress = this.directory?.progress;
    const abstains = this.directory?.abstains === true || this.hasDiffered;
    progress?.update({ votes: !abstains });
    this.#parts.node.abstains = abstains;
    const detail = abstains ? 'catching up with the leader, without voting' : 'catching up with the leader';
    if (progress?.isActive === true) progress.advance('catching-up', detail);
  }

  /** Called when the member has applied the publication of this start. */
  finish(): void {
    const { directory } = this;
    this.#isPublished = true;
    if (directory === undefined) return;
    this.recordMembers();
    directory.finish();
    this.#parts.node.abstains = false;
  }

  /** This member's hash is that of a majority. `isConfirmed`: independent witnesses have all of its data. */
  hashMatched(isConfirmed: boolean): void {
    const isReplaced = this.#parts.node.raft.log.unstable.snapshot !== undefined;
    // The member may have halted while it waited for the hashes of its peers.
    if (isConfirmed && !isReplaced && this.#parts.mode.current !== 'halted') this.directory?.recordCopy(false);
    this.#parts.boundary.report({ kind: 'hashMatched' });
  }

  hashDiffers(error: string): void {
    this.#parts.boundary.report({ kind: 'damaged', damage: { cause: 'hash', path: '', error } });
  }

  /** Asks the other members for their state. A member in memory has nothing to repair, and asks nobody. */
  survey(done: (survey: Survey) => void): void {
    this.#ask(this.directory === undefined ? [] : this.#parts.members.list(), done);
  }

  /**
   * Asks the connected members for their state, and adds this member's own. A member of 0.4.0 tells of a shortage only in
   * its reports of pressure, so these count too.
   */
  surveyAll(done: (survey: Survey) => void): void {
    const { member, members } = this.#parts;
    this.#ask(members.list(), (survey) => {
      const all = new Map([[member.memberId, surveyedOf(reportJson(this.describe()), member)]]);
      for (const id of this.#connected) all.set(id, withPressure(survey.get(id), this.resources?.reportedBy(id)));
      done(all);
    });
  }

  /** A member that is not connected is silent. */
  #ask(asked: readonly Member[], done: (survey: Survey) => void): void {
    const { member, world } = this.#parts;
    const { peers } = world;
    const ask: typeof peers.ask = (id, request, answered) =>
      peers.activeSinceMs(id) === undefined ? answered(undefined) : peers.ask(id, request, answered);
    askPeers({ peers: { ask }, own: member, timeoutMs: surveyTimeoutMs }, asked, done);
  }

  get #connected(): MemberId[] {
    const { members, world } = this.#parts;
    return members.list().flatMap(({ id }) => (world.peers.activeSinceMs(id) === undefined ? [] : id));
  }

  askToBeSpared(): void {
    const { member, members } = this.#parts;
    if (member.nowMs() < this.#nextSurveyMs) return;
    this.#nextSurveyMs = Number.POSITIVE_INFINITY;
    this.survey((survey) => {
      this.#nextSurveyMs = member.nowMs() + this.#options.electionMs;
      if (isSpared({ own: member.memberId, members: members.list(), survey }))
        this.#parts.boundary.report({ kind: 'spared' });
    });
  }

  describe(mark?: HistoryMark): RepairReport {
    const { member, loop, logWriter, members, store, alarms, summary, mode, link } = this.#parts;
    const { memberId, clusterId, applied, isLeader } = member;
    // Peers must get this report during a restore too.
    const revision = mode.current !== 'running' || store.isChanging ? 0 : store.revision;
    const raft = { applied, revision, hasLeader: member.leader !== noMember, isLeader, members: members.list() };
    return {
      memberId,
      clusterId,
      enabled: this.isPossible,
      ...raft,
      repair: this.status,
      isCopy: this.isCopy,
      hasLatentDamage: link?.lifecycle.state === 'serving' && link.lifecycle.latent !== undefined,
      isCorrupt: alarms.corrupt,
      lacksV2: summary.figures.lacksV2,
      isStalled: member.isStalled,
      isFull: this.resources?.isFull === true,
      isStarting: link?.lifecycle.state === 'starting' || logWriter.isReceiving,
      needingSnapshot: raft.members.flatMap(({ id }) => (loop.needsSnapshot(id) ? id : [])),
      connected: this.#connected,
      learnersMax: this.#options.learnersMax,
      ...(mark && { history: judgeHistory(mark, ownHistory(this.#parts)) }),
    };
  }

  revisions(range: RevisionRange): Revisions | undefined {
    return this.hasDiffered ? undefined : readRevisions(this.#parts.store, range);
  }

  /** Sends this member's database to a damaged one. Returns false if that is not possible now. */
  sendDatabase(to: MemberId): boolean {
    const { member, members, snapshotSends } = this.#parts;
    if (to === member.memberId || members.member(to) === undefined) return false;
    // Without a term, the message cannot pass for one of a leader.
    if (!snapshotSends.isSending(to))
      snapshotSends.send({ ...newMessage(messageType.snap, to), from: member.memberId });
    return snapshotSends.isSending(to);
  }

  #abandon(): void {
    const { member, committer } = this.#parts;
    // An exception may have left half of an entry in the values.
    committer.pause(() => {});
    if (member.isLeader) this.#nameSuccessor();
    member.abandon();
  }

  tick(): void {
    const { directory } = this;
    if (directory === undefined) return;
    const { node } = this.#parts;
    const { electionMs, heartbeatMs } = this.#options;
    if (!node.missesAcknowledged) this.#missingTicks = 0;
    else if (node.silentTicks <= 1) this.#missingTicks++;
    if (!directory.abstains && this.#missingTicks >= lostTicks) {
      const error = 'the leader counts on entries that this member has acknowledged, but the log does not have them';
      this.#parts.boundary.report({
        kind: 'entriesLost',
        damage: { cause: 'log', path: directory.options.logFolder, error },
      });
    } else if (this.#missingTicks * heartbeatMs >= electionMs) {
      this.#missingTicks = -this.#missingTicks;
      this.#askToHandOver(directory);
    }
  }

  /** While the member catches up, its membership may be stale, and is recorded only if none is known yet. */
  recordMembers(): void {
    const { directory } = this;
    const { member, members } = this.#parts;
    const list = members.list();
    if (directory === undefined || list === this.#recorded || members.member(member.memberId) === undefined) return;
    if (!this.#isPublished && directory.identity?.members.length !== 0) return;
    this.#recorded = list;
    directory.recordMembers(list);
  }

  /** A leader of etcd forgets what a follower has acknowledged only when its term ends. */
  #askToHandOver(directory: RepairDirectory): void {
    const { member, loop, members, world, log } = this.#parts;
    const known = directory.identity?.members ?? members.list();
    // Our own leaders send them again, unless this member cannot store them. That must not cost the voters their leader.
    const isVoter = known.some(({ id, isLearner }) => id === member.memberId && !isLearner);
    if (!isVoter && world.peers.supports(member.leader, 'lease-batches')) return;
    const others = known.filter(
      ({ id, isLearner }) => !isLearner && id !== member.leader && world.peers.activeSinceMs(id) !== undefined,
    );
    const successor = others[this.#transfers++ % others.length];
    if (successor === undefined) return;
    log.info('asking the leader to hand over, because it does not send lost entries again', {
      'leader-member-id': idToHex(member.leader),
      'transferee-member-id': idToHex(successor.id),
    });
    loop.transferLeader(successor.id);
  }

  /** Lets the follower with most entries campaign at once, so that the cluster does not wait for an election timeout. */
  #nameSuccessor(): void {
    const { member, node, world } = this.#parts;
    const followers = node.status().progress.filter(({ id, isLearner }) => id !== member.memberId && !isLearner);
    const [best] = followers.sort((a, b) => b.match - a.match);
    if (best === undefined) return;
    world.send(best.id, { ...newMessage(messageType.timeoutNow, best.id), from: member.memberId, term: member.term });
  }
}
