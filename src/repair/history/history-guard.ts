/**
 * Prevents a leader with a different history from changing this member, or from confirming its reads. Each message is
 * checked against the committed entries, and the leader is asked whether it has the last committed entry: after an
 * election, after a reconnect, and before each snapshot. If it cannot tell, the snapshot itself is compared. Appends and
 * read confirmations wait for the response in an `AppendGate`.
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
  readonly world: Pick<World, 'send' | 'peers' | 'sampleReceived' | 'hasReceived'>;
  readonly boundary: Pick<ErrorBoundary, 'run'>;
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
  readonly mark: HistoryMark;
  readonly sinceMs: number;
  isInFlight: boolean;
  /** A snapshot message that waits for the response, because installing it would erase the history to compare. */
  held: Message | undefined;
}

export class HistoryGuard {
  readonly #deps: HistoryGuardDeps;
  #leader = noMember;
  #term = 0;
  #wasConnected = true;
  #checkedMs = 0;
  /** The leader has shown that it knows this member's log to reach this index. */
  #matched = 0;
  readonly #gate: AppendGate;
  #check: HistoryCheck | undefined;
  #released: Message | undefined;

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
    return this.#check?.held?.snapshot?.metadata.index;
  }

  /** Returns whether to pass a validated message to raft. May start a history check, or report a conflict. */
  admits(message: Message): boolean {
    const { type, term, from } = message;
    const { raft } = this.#deps.node;
    const { log } = raft;
    if (term < raft.term) return true;
    const isRead = type === messageType.readIndexResp;
    if (!isRead && type !== messageType.app && type !== messageType.heartbeat && type !== messageType.snap) return true;
    if (this.#mayBeAnotherLeader(message)) this.#startCheck(from, term);
    // Drop a read index that is already committed here, unless an entry of the leader's term is too. The read retries.
    if (isRead)
      return this.#gate.admits(message) && (message.index > log.committed || log.termOrZero(log.committed) === term);
    // A second leader in one term has a divergent history. Ignore it, because a response would confirm its reads.
    if (term === raft.term && raft.lead !== noMember && raft.lead !== from) return false;
    if (type === messageType.heartbeat) return this.#gate.admits(message);
    const index = findContradiction(message, log);
    if (index !== undefined) {
      const error = `entry ${index} of leader ${idToHex(from)} contradicts what this member has committed`;
      this.#report(error, this.#mark());
      return false;
    }
    if (type === messageType.snap) return this.#admitsSnapshot(message);
    // Drop appends while a snapshot is held. Raft would reject them, and the leader would resend the database.
    return this.#check?.held === undefined && this.#gate.admits(message);
  }

  /**
   * A leader may return with another disk, and lead the same term again. It then has new connections, and no longer
   * knows how much of its log this member has. Both are checked on each message, because a member that was paused can
   * get the first one before its next tick, and may not have seen the old connections end.
   */
  #mayBeAnotherLeader({ type, from, term, index, commit }: Message): boolean {
    const sinceMs = this.#deps.world.peers.activeSinceMs(from);
    const position = type === messageType.heartbeat ? commit : type === messageType.app ? index : this.#matched;
    const isSameConnection =
      sinceMs === undefined ? !this.#wasConnected : this.#wasConnected && sinceMs <= this.#checkedMs;
    const isSame = term === this.#term && from === this.#leader && isSameConnection && position >= this.#matched;
    this.#wasConnected = sinceMs !== undefined;
    // Not while the gate is closed, or a held append could start one check after another.
    if (!isSame) this.#matched = 0;
    else if (type === messageType.heartbeat && this.#gate.isOpen) this.#matched = commit;
    return !isSame;
  }

  #admitsSnapshot(message: Message): boolean {
    const index = message.snapshot?.metadata.index ?? 0;
    const isAhead = index > this.#deps.node.raft.log.committed;
    if (isAhead && this.#deps.world.hasReceived?.(index) === false) return false;
    if (message !== this.#released && this.#check === undefined) this.#startCheck(message.from, message.term);
    if (this.#check !== undefined) this.#check.held = message;
    if (this.#check !== undefined || !this.#gate.admits(message)) return false;
    this.#deps.directory?.recordCopy(true);
    return true;
  }

  #startCheck(leader: MemberId, term: number): void {
    const { directory, member, node } = this.#deps;
    this.#leader = leader;
    this.#term = term;
    this.#checkedMs = member.nowMs();
    if (directory === undefined || node.raft.log.committed === 0) return;
    const current = this.#mark();
    // A pending check keeps its mark, because later entries may already be those of another history.
    const mark = this.#check?.mark ?? current;
    const held = this.#check?.held?.term === term ? this.#check.held : undefined;
    this.#check = { mark, sinceMs: member.nowMs(), isInFlight: false, held };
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
      // A leader that cannot tell yet may first need this member's help to commit an entry, so any response opens the gate.
      if (state.kind === 'etcd') this.#gate.askForEntry();
      else if (state.kind !== 'unresponsive') this.#gate.open();
      const isUndecided = history === 'behind' || state.kind === 'unresponsive' || state.kind === 'repairing';
      if (check !== this.#check || (isUndecided && member.nowMs() - check.sinceMs < unverifiedMsMax)) return;
      const { held } = check;
      this.#check = undefined;
      this.#released = held;
      if (held === undefined) return;
      boundary.run(() => {
        if (history === 'same' || this.#continuesHistory(held)) inbox.received(held);
      });
    });
  }

  /** Whether the snapshot extends this member's history. False if it is unreadable, so the leader sends another. */
  #continuesHistory({ snapshot, from, term }: Message): boolean {
    const { world, node, store, mode } = this.#deps;
    const { raft } = node;
    const index = snapshot?.metadata.index ?? 0;
    // Another snapshot's restore may have begun while this one was held.
    if (mode.current === 'restoring' || this.#deps.hadHashMismatch() || term < raft.term || index <= raft.log.committed)
      return true;
    const sample = world.sampleReceived?.(index, store.revision);
    const revision = sample && contradictedRevision(sample, store);
    if (revision === undefined) return sample !== undefined;
    const error = `the snapshot of leader ${idToHex(from)} contradicts revision ${revision} of this member`;
    this.#report(error, this.#mark());
    return false;
  }

  #mark(): HistoryMark {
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
