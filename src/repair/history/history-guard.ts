/**
 * Prevents a leader with a different history from changing this member, or from confirming its reads. Such a leader can
 * exist if the disks of a quorum were rolled back, or if empty members bootstrapped the cluster again. This member may
 * then have the only copy of acknowledged writes.
 *
 * - Every append and snapshot is checked against the entries that this member has committed.
 * - After an election, after a reconnect and before each snapshot, a history check asks the leader whether it has this
 *   member's last committed entry. Appends and read confirmations wait for the response in an `AppendGate`.
 * - If the leader cannot tell, its snapshot is compared with this member's values before it is installed.
 *
 * Invariant: raft accepts a snapshot only if its database has been stored.
 */

import { idToHex, type MemberId, noMember } from '../../base/ids.js';
import type { Logger } from '../../base/logger.js';
import type { DroppedRequest } from '../../formats/wal/replay.js';
import type { Inbox } from '../../member/local/inbox.js';
import type { LocalMember } from '../../member/local/local-member.js';
import type { ErrorBoundary } from '../../member/ports/error-boundary.js';
import type { Mode } from '../../member/ports/mode.js';
import type { World } from '../../member/ports/world.js';
import type { Store } from '../../mvcc/store.js';
import type { RawNode } from '../../raft/raw-node.js';
import { type Message, messageType } from '../../wire/raftpb/types.js';
import type { RepairDirectory } from '../damage/directory.js';
import type { Conflict } from '../damage/history.js';
import { findContradiction, type HistoryMark, historyMarkOf, type LocalHistory } from '../damage/history.js';
import { AppendGate } from './append-gate.js';
import { surveyHistory } from './history-survey.js';
import { contradictedRevision } from './snapshot-history.js';

const timeoutMs = 2000;
/** After this long, an undecided history check ends, and a held snapshot is compared by its content. */
const unverifiedMsMax = 30_000;

export interface HistoryGuardDeps {
  readonly member: Pick<LocalMember, 'memberId' | 'clusterId' | 'applied' | 'nowMs'>;
  readonly inbox: Pick<Inbox, 'received'>;
  readonly node: Pick<RawNode, 'raft'>;
  readonly store: Store;
  readonly mode: Mode;
  readonly log: Logger;
  readonly world: Pick<World, 'send' | 'peers' | 'sampleReceivedSnapshot' | 'hasReceivedSnapshot'>;
  /** Catches storage errors in the callbacks that read values. */
  readonly boundary: Pick<ErrorBoundary, 'run'>;
  /** The repair state on disk. Undefined for a member without a data directory, which starts no history checks. */
  readonly directory: RepairDirectory | undefined;
  readonly lastDroppedRequest?: DroppedRequest | undefined;
  /** Whether this member's hash differed from a quorum's. If so, its values are not used in history checks. */
  hadHashMismatch(): boolean;
  onConflict(conflict: Conflict): void;
}

export function localHistory(deps: Pick<HistoryGuardDeps, 'member' | 'node' | 'store' | 'mode'>): LocalHistory {
  const { member, node, store, mode } = deps;
  const { log, term, role } = node.raft;
  const valueAt = (revision: number) => store.values.get(revision, 0);
  // Raft's messages arrive during a restore too, and then only the log can be compared.
  const state =
    mode.current === 'restoring' ? undefined : { applied: member.applied, revision: store.revision, valueAt };
  return { log, term, isLeader: role === 'leader', store: state };
}

interface HistoryCheck {
  /** The end of this member's committed history, which the leader must have. */
  readonly mark: HistoryMark;
  readonly sinceMs: number;
  isInFlight: boolean;
  /** A snapshot message that waits for the response, because installing it would erase the history to compare. */
  heldSnapshot: Message | undefined;
}

export class HistoryGuard {
  readonly #deps: HistoryGuardDeps;
  #leader = noMember;
  #term = 0;
  #wasConnected = true;
  #checkedMs = 0;
  /** The leader has shown that it knows this member's log to reach this index. */
  #leaderMatchIndex = 0;
  readonly #gate: AppendGate;
  #check: HistoryCheck | undefined;
  /** The snapshot whose check has just ended. It passes through `admits` again, and must not start another check. */
  #checkedSnapshot: Message | undefined;

  constructor(deps: HistoryGuardDeps) {
    this.#deps = deps;
    this.#gate = new AppendGate({
      send: (message) => deps.world.send(message.to, message),
      deliver: (message) => deps.boundary.run(() => deps.inbox.received(message)),
      onUnverified: (leader, index) =>
        deps.log.warn('the leader may have another history, so this member does not follow it', {
          'leader-id': idToHex(leader),
          'committed-index': index,
          'what-to-do': 'keep its data, which may be the only copy; see docs/how-to/recovery.md#conflicting-histories',
        }),
    });
  }

  get heldIndex(): number | undefined {
    return this.#check?.heldSnapshot?.snapshot?.metadata.index;
  }

  /** Returns whether to pass a validated message to raft. May start a history check, or report a conflict. */
  admits(message: Message): boolean {
    const { type, term, from } = message;
    const { raft } = this.#deps.node;
    const { log } = raft;
    if (term < raft.term) return true;
    const isRead = type === messageType.readIndexResp;
    const isReplication = type === messageType.app || type === messageType.heartbeat || type === messageType.snap;
    if (!isRead && !isReplication) return true;
    if (this.#mayBeAnotherLeader(message)) this.#startCheck(from, term);
    if (isRead) return this.#gate.admits(message) && this.#isSafeReadIndex(message);
    // Within one history, a term has only one leader. So a second one belongs to another history. Ignore it, because
    // our response to its heartbeat would count towards the quorum that confirms its reads.
    const followsOtherLeader = raft.lead !== noMember && raft.lead !== from;
    if (term === raft.term && followsOtherLeader) return false;
    if (type === messageType.heartbeat) return this.#gate.admits(message);
    const index = findContradiction(message, log);
    if (index !== undefined) {
      const error = `entry ${index} of leader ${idToHex(from)} contradicts what this member has committed`;
      this.#report(error, this.#ownHistoryMark());
      return false;
    }
    if (type === messageType.snap) return this.#admitsSnapshot(message);
    // Drop appends while a snapshot is held. Raft would reject them, and the leader would resend the database.
    return this.#check?.heldSnapshot === undefined && this.#gate.admits(message);
  }

  /**
   * A leader confirms reads at an entry of its own term. If we have committed that index, but no entry of that term, our
   * log is not the leader's, and the read would return data that the leader never had. Drop the confirmation, and the
   * read retries. A higher index is safe, because the read then waits for appends, which `admits` checks.
   */
  #isSafeReadIndex({ index, term }: Message): boolean {
    const { log } = this.#deps.node.raft;
    return index > log.committed || log.termOrZero(log.committed) === term;
  }

  /**
   * Whether the sender may differ from the leader that was checked last, even if it has the same ID and term.
   *
   * A leader may return with another disk, and lead the same term again. Two things give it away: it has a new
   * connection, and it no longer knows how much of its log this member has. Both are checked on each message. A member
   * that was paused can get the returned leader's appends before its next tick, and may not have seen the old connection
   * end.
   */
  #mayBeAnotherLeader({ type, from, term, index, commit }: Message): boolean {
    const sinceMs = this.#deps.world.peers.activeSinceMs(from);
    const assumedIndex =
      type === messageType.heartbeat ? commit : type === messageType.app ? index : this.#leaderMatchIndex;
    const isSameConnection =
      sinceMs === undefined ? !this.#wasConnected : this.#wasConnected && sinceMs <= this.#checkedMs;
    const isSameLeaderAndTerm = term === this.#term && from === this.#leader;
    const remembersOurLog = assumedIndex >= this.#leaderMatchIndex;
    const isSame = isSameLeaderAndTerm && isSameConnection && remembersOurLog;
    this.#wasConnected = sinceMs !== undefined;
    // Raise the index only while the gate is open. A held append comes through here again when it is delivered. If a
    // heartbeat had raised the index meanwhile, that append would look like one from a returned leader, and start
    // another check.
    if (!isSame) this.#leaderMatchIndex = 0;
    else if (type === messageType.heartbeat && this.#gate.isOpen) this.#leaderMatchIndex = commit;
    return !isSame;
  }

  #admitsSnapshot(message: Message): boolean {
    const index = message.snapshot?.metadata.index ?? 0;
    const isAhead = index > this.#deps.node.raft.log.committed;
    // The database may have been removed to make space since it arrived. The leader then sends another snapshot.
    if (isAhead && this.#deps.world.hasReceivedSnapshot?.(index) === false) return false;
    if (message !== this.#checkedSnapshot && this.#check === undefined) this.#startCheck(message.from, message.term);
    if (this.#check !== undefined) this.#check.heldSnapshot = message;
    if (this.#check !== undefined || !this.#gate.admits(message)) return false;
    this.#deps.directory?.recordIsCopy(true);
    return true;
  }

  #startCheck(leader: MemberId, term: number): void {
    const { directory, member, node } = this.#deps;
    this.#leader = leader;
    this.#term = term;
    this.#checkedMs = member.nowMs();
    if (directory === undefined || node.raft.log.committed === 0) return;
    const current = this.#ownHistoryMark();
    // A pending check keeps its mark. The gate may have opened while the leader could not tell yet, so the entries
    // since then may be the leader's own, and a new mark would match whatever its history is.
    const mark = this.#check?.mark ?? current;
    const heldSnapshot = this.#check?.heldSnapshot?.term === term ? this.#check.heldSnapshot : undefined;
    this.#check = { mark, sinceMs: member.nowMs(), isInFlight: false, heldSnapshot };
    // An append can be compared only with an entry that is still in the log.
    this.#gate.close(current.entryIndex < node.raft.log.firstIndex() ? 0 : current.entryIndex);
    this.#send(this.#check);
  }

  tick(): void {
    this.#gate.tick();
    if (this.#check?.isInFlight === false) this.#send(this.#check);
  }

  #send(check: HistoryCheck): void {
    const { world, member, inbox, boundary } = this.#deps;
    const { mark } = check;
    const leader = this.#leader;
    check.isInFlight = true;
    const send: typeof world.peers.request = (id, request, onResponse) =>
      world.peers.request(id, { ...request, triesAnnouncedUrls: true }, onResponse);
    surveyHistory({ peers: { request: send }, own: member, timeoutMs, mark }, leader, ({ state, history }) => {
      if (history === 'conflict')
        return this.#report(`leader ${idToHex(leader)} lacks what this member has committed`, mark);
      check.isInFlight = false;
      if (check !== this.#check) return;
      // Any response opens the gate, even `behind`. A new leader may have to commit and apply an entry before it can
      // tell, and may need this member's acknowledgement for that. If we kept holding its appends, each would wait for
      // the other.
      if (state.kind === 'etcd') this.#gate.askForEntry();
      else if (state.kind !== 'unresponsive') this.#gate.open();
      const isUndecided = history === 'behind' || state.kind === 'unresponsive' || state.kind === 'repairing';
      // Opening the gate delivers messages, which may have started another check.
      if (check !== this.#check) return;
      if (isUndecided && member.nowMs() - check.sinceMs < unverifiedMsMax) return;
      const { heldSnapshot } = check;
      this.#check = undefined;
      this.#checkedSnapshot = heldSnapshot;
      if (heldSnapshot === undefined) return;
      boundary.run(() => {
        if (history === 'same' || this.#continuesHistory(heldSnapshot)) inbox.received(heldSnapshot);
      });
    });
  }

  /** Whether the snapshot extends this member's history. False if it is unreadable, so the leader sends another. */
  #continuesHistory({ snapshot, from, term }: Message): boolean {
    const { world, node, store, mode } = this.#deps;
    const { raft } = node;
    const index = snapshot?.metadata.index ?? 0;
    // There is nothing to compare if another snapshot has begun to replace the values while this one was held, or if
    // they are known to be wrong.
    const hasNoUsableValues = mode.current === 'restoring' || this.#deps.hadHashMismatch();
    const isIgnoredByRaft = term < raft.term || index <= raft.log.committed;
    if (hasNoUsableValues || isIgnoredByRaft) return true;
    const sample = world.sampleReceivedSnapshot?.(index, store.revision);
    const revision = sample && contradictedRevision(sample, store);
    if (revision === undefined) return sample !== undefined;
    const error = `the snapshot of leader ${idToHex(from)} contradicts revision ${revision} of this member`;
    this.#report(error, this.#ownHistoryMark());
    return false;
  }

  #ownHistoryMark(): HistoryMark {
    const own = localHistory(this.#deps);
    return historyMarkOf(
      this.#deps.hadHashMismatch() ? { ...own, store: undefined } : own,
      this.#deps.lastDroppedRequest,
    );
  }

  #report(error: string, mark: HistoryMark): void {
    this.#deps.onConflict({ error, mark });
  }
}
