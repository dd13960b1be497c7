/**
 * Repairs as a running member sees them. It stops the member when damage is found, sends its database to a damaged
 * peer, and ends its own repair once it has caught up.
 *
 * Rule: a repair ends when the member has applied its own publication. That entry was proposed after the damage, so
 * every committed entry that the member acknowledged before lies before it.
 */
import { idToHex, type MemberId, noMember } from '../../base/ids.js';
import type { Logger } from '../../base/logger.js';
import type { Member } from '../../cluster/member.js';
import type { MembershipStore } from '../../cluster/store.js';
import { newMessage } from '../../raft/message.js';
import { messageType } from '../../wire/raftpb/types.js';
import type { MemberOptions } from '../options.js';
import type { Replica } from '../replica.js';
import type { Restoring } from '../snapshot/restoring.js';
import type { SnapshotSends } from '../snapshot/snapshot-sends.js';
import type { StateCommitter } from '../snapshot/state-committer.js';
import type { World } from '../world.js';
import type { RepairDirectory } from './directory.js';
import type { Damage, RepairStatus } from './status.js';
import type { RepairReport } from './survey.js';

/** What the process around a member does for its repairs. A member in memory has none. */
export interface RepairHost {
  readonly directory: RepairDirectory;
  /** Returns the damage that an exception reports, or undefined if it is about something else. */
  damageOf(cause: unknown): Damage | undefined;
  /** The member has stopped, and must not be driven any more. The host runs a `Rebuild`, and assembles a new member. */
  halted(): void;
}

export interface RepairParts {
  readonly host: RepairHost | undefined;
  readonly world: Pick<World, 'send' | 'peers'>;
  readonly log: Logger;
  readonly member: Replica;
  readonly members: MembershipStore;
  readonly committer: StateCommitter;
  readonly restoring: Restoring;
  readonly snapshotSends: SnapshotSends;
}

export class Repair {
  /** Once this is set, no request may be answered from the member's data. */
  hasHalted = false;
  readonly #parts: RepairParts;
  readonly #electionTicks: number;
  #isPublished = false;
  #recorded: readonly Member[] | undefined;
  /** For how many ticks the leader has counted on entries that this member does not have. */
  #missingTicks = 0;
  #transfers = 0;

  constructor({ electionMs, heartbeatMs }: MemberOptions, parts: RepairParts) {
    this.#parts = parts;
    this.#electionTicks = Math.floor(electionMs / heartbeatMs);
    const directory = parts.host?.directory;
    if (directory === undefined) return;
    parts.member.node.abstains = directory.abstains;
    parts.member.onTick(() => this.#tick(directory));
    const detail = directory.abstains ? 'catching up with the leader, without voting' : 'catching up with the leader';
    if (directory.progress.isActive) directory.progress.advance('catching-up', detail);
  }

  /** The current repair, or the last one of this process. */
  get status(): RepairStatus | undefined {
    return this.#parts.host?.directory.progress.status;
  }

  get directory(): RepairDirectory | undefined {
    return this.#parts.host?.directory;
  }

  /** False if repairs are off, and for a member that is alone or in memory. */
  get isPossible(): boolean {
    return this.directory?.canRepair === true;
  }

  /** Stops this member, so that it is rebuilt from a peer. Returns false, and does nothing, unless `isPossible`. */
  report(damage: Damage): boolean {
    const { host, member, committer } = this.#parts;
    if (this.hasHalted) return true;
    if (host === undefined || !this.isPossible) return false;
    this.hasHalted = true;
    // An exception may have left half of an entry in the values.
    committer.pause(() => {});
    if (member.isLeader) this.#nameSuccessor();
    member.abandon();
    host.directory.beginDurably(damage);
    host.halted();
    return true;
  }

  /** Starts a repair if an exception reports damage. Throws it again otherwise, or if no repair is possible. */
  caught(cause: unknown): void {
    const damage = this.#parts.host?.damageOf(cause);
    if (damage === undefined || !this.report(damage)) throw cause;
  }

  /** Called when the member has applied the publication of this start. */
  published(): void {
    const { directory } = this;
    this.#isPublished = true;
    if (directory === undefined || this.hasHalted) return;
    this.#recordMembers(directory);
    directory.finish();
    this.#parts.member.node.abstains = false;
  }

  describe(): RepairReport {
    const { member, members } = this.#parts;
    const { memberId, clusterId, applied, isLeader } = member;
    const raft = { applied, hasLeader: member.leader !== noMember, isLeader, members: members.list() };
    return { memberId, clusterId, enabled: this.isPossible, ...raft, repair: this.status };
  }

  /** Sends this member's database to a damaged one. Returns false if that is not possible now. */
  sendDatabase(to: MemberId): boolean {
    const { member, members, restoring, snapshotSends } = this.#parts;
    if (this.hasHalted || restoring.active || to === member.memberId || members.member(to) === undefined) return false;
    // Without a term, the message cannot pass for one of a leader.
    if (!snapshotSends.isSending(to))
      snapshotSends.send({ ...newMessage(messageType.snap, to), from: member.memberId });
    return snapshotSends.isSending(to);
  }

  #tick(directory: RepairDirectory): void {
    const { member } = this.#parts;
    if (this.hasHalted) return;
    this.#recordMembers(directory);
    if (!member.node.missesAcknowledged) this.#missingTicks = 0;
    // A single stray heartbeat proves nothing.
    else if (member.silentTicks <= 1 && ++this.#missingTicks >= this.#electionTicks) this.#leaderIsAhead(directory);
  }

  /** While the member catches up, its store may be that of long ago. */
  #recordMembers(directory: RepairDirectory): void {
    const { member, members, restoring } = this.#parts;
    const list = members.list();
    if (list === this.#recorded || restoring.active || members.member(member.memberId) === undefined) return;
    if (!this.#isPublished && directory.identity?.members.length !== 0) return;
    this.#recorded = list;
    directory.recordMembers(list);
  }

  #leaderIsAhead(directory: RepairDirectory): void {
    const { member, members, world, log } = this.#parts;
    this.#missingTicks = -this.#electionTicks;
    if (!directory.abstains) {
      const error = 'the leader counts on entries that this member has acknowledged, but the log does not have them';
      this.report({ cause: 'log', path: directory.options.logFolder, error });
      return;
    }
    // A leader of etcd forgets what a follower has acknowledged only when its term ends.
    const others = (directory.identity?.members ?? members.list()).filter(
      ({ id, isLearner }) => !isLearner && id !== member.leader && world.peers.activeSinceMs(id) !== undefined,
    );
    const successor = others[this.#transfers++ % others.length];
    if (successor === undefined) return;
    log.info('asking the leader to hand over, because it does not send lost entries again', {
      'leader-member-id': idToHex(member.leader),
      'transferee-member-id': idToHex(successor.id),
    });
    member.transferLeader(successor.id);
  }

  /** Lets the follower with most entries campaign at once, so that the cluster does not wait for an election timeout. */
  #nameSuccessor(): void {
    const { member, world } = this.#parts;
    const followers = member.node.status().progress.filter(({ id, isLearner }) => id !== member.memberId && !isLearner);
    const [best] = followers.sort((a, b) => b.match - a.match);
    if (best === undefined) return;
    world.send(best.id, { ...newMessage(messageType.timeoutNow, best.id), from: member.memberId, term: member.term });
  }
}
