/**
 * Keeps a leader with another history from changing this member, or from confirming its reads. Each message is checked
 * against the committed entries, and the leader is asked whether it has the last of them: when it is new,
 * when it reconnects, and before each snapshot. If it cannot tell, the snapshot itself is compared.
 *
 * Invariant: raft accepts a snapshot only if its database is there.
 */

import { idToHex, type MemberId, noMember } from '../../base/ids.js';
import type { Store } from '../../mvcc/store.js';
import type { RawNode } from '../../raft/raw-node.js';
import { type Message, messageType } from '../../wire/raftpb/types.js';
import type { RepairDirectory } from '../damage/directory.js';
import { contradictionIn, type HistoryMark, markOf, type OwnHistory } from '../damage/history.js';
import type { Boundary } from '../lifecycle/boundary.js';
import type { Mode } from '../ports/mode.js';
import type { World } from '../ports/world.js';
import type { Inbox } from '../replica/inbox.js';
import type { Replica } from '../replica/replica.js';
import { contradictedRevision } from './snapshot-history.js';
import { askPeer } from './survey.js';

const timeoutMs = 2000;
/** A leader that sends messages but answers no request is followed all the same, as in etcd. */
const silentMsMax = 30_000;

export interface HistoryGuardParts {
  readonly member: Pick<Replica, 'memberId' | 'clusterId' | 'applied' | 'nowMs'>;
  readonly inbox: Pick<Inbox, 'received'>;
  readonly node: Pick<RawNode, 'raft'>;
  readonly store: Store;
  readonly mode: Mode;
  readonly world: Pick<World, 'peers' | 'sampleReceived' | 'hasReceived'>;
  readonly boundary: Boundary;
  readonly directory: RepairDirectory | undefined;
  /** Data that a quorum has found to differ says nothing about the history. */
  hasDiffered(): boolean;
}

export function ownHistory(parts: Pick<HistoryGuardParts, 'member' | 'node' | 'store' | 'mode'>): OwnHistory {
  const { member, node, store, mode } = parts;
  const { log, term, role } = node.raft;
  const valueAt = (revision: number) => store.values.get(revision, 0);
  // Raft's messages arrive during a restore too, and then only the log can be compared.
  const state =
    mode.current === 'restoring' ? undefined : { applied: member.applied, revision: store.revision, valueAt };
  return { log, term, isLeader: role === 'leader', store: state };
}

interface Question {
  readonly mark: HistoryMark;
  readonly sinceMs: number;
  isAsked: boolean;
  /** A snapshot would replace all that could be compared, so it waits for the answer. */
  held: Message | undefined;
}

export class HistoryGuard {
  readonly #parts: HistoryGuardParts;
  #leader = noMember;
  #term = 0;
  #wasConnected = true;
  #question: Question | undefined;
  #released: Message | undefined;

  constructor(parts: HistoryGuardParts) {
    this.#parts = parts;
  }

  get heldIndex(): number | undefined {
    return this.#question?.held?.snapshot?.metadata.index;
  }

  /** Whether raft may see a well-formed message now. */
  admits(message: Message): boolean {
    const { type, term, from } = message;
    const { raft } = this.#parts.node;
    const { log } = raft;
    if (term < raft.term) return true;
    // A leader confirms reads at an entry of its own term. The read is asked for again once this member has one.
    if (type === messageType.readIndexResp)
      return message.index > log.committed || log.termOrZero(log.committed) === term;
    if (type !== messageType.app && type !== messageType.heartbeat && type !== messageType.snap) return true;
    if (this.#term !== term || this.#leader !== from) this.#meet(from, term);
    // A term has one leader in each history. A response would confirm the other's reads.
    if (term === raft.term && raft.lead !== noMember && raft.lead !== from) return false;
    if (type === messageType.heartbeat) return true;
    const index = contradictionIn(message, log);
    if (index !== undefined) {
      const error = `entry ${index} of leader ${idToHex(from)} contradicts what this member has committed`;
      this.#report(error, this.#mark());
      return false;
    }
    // Raft would reject an append that follows the held snapshot, and the leader would send the database again.
    return type === messageType.snap ? this.#admitsSnapshot(message) : this.#question?.held === undefined;
  }

  #admitsSnapshot(message: Message): boolean {
    const index = message.snapshot?.metadata.index ?? 0;
    const isAhead = index > this.#parts.node.raft.log.committed;
    if (isAhead && this.#parts.world.hasReceived?.(index) === false) return false;
    if (message !== this.#released && this.#question === undefined) this.#meet(message.from, message.term);
    if (this.#question !== undefined) this.#question.held = message;
    else this.#parts.directory?.recordCopy(true);
    return this.#question === undefined;
  }

  #meet(leader: MemberId, term: number): void {
    const { directory, member, node } = this.#parts;
    this.#leader = leader;
    this.#term = term;
    if (directory === undefined || node.raft.log.committed === 0) return;
    // An unanswered question stays, because later entries may already be those of another history.
    const mark = this.#question?.mark ?? this.#mark();
    const held = this.#question?.held?.term === term ? this.#question.held : undefined;
    this.#question = { mark, sinceMs: member.nowMs(), isAsked: false, held };
    this.#ask(this.#question);
  }

  tick(): void {
    const isConnected = this.#parts.world.peers.activeSinceMs(this.#leader) !== undefined;
    // It may come back with another disk, and lead the same term again.
    if (this.#wasConnected && !isConnected) this.#term = 0;
    this.#wasConnected = isConnected;
    if (this.#question?.isAsked === false) this.#ask(this.#question);
  }

  #ask(question: Question): void {
    const { world, member, inbox, boundary } = this.#parts;
    const { mark } = question;
    const leader = this.#leader;
    question.isAsked = true;
    const ask: typeof world.peers.ask = (id, request, answered) =>
      world.peers.ask(id, { ...request, triesAnnouncedUrls: true }, answered);
    askPeer({ peers: { ask }, own: member, timeoutMs, mark }, leader, ({ state, history }) => {
      if (history === 'conflict')
        return this.#report(`leader ${idToHex(leader)} lacks what this member has committed`, mark);
      question.isAsked = false;
      const isOpen = history === 'behind' || state.kind === 'silent' || state.kind === 'repairing';
      if (question !== this.#question || (isOpen && member.nowMs() - question.sinceMs < silentMsMax)) return;
      const { held } = question;
      this.#question = undefined;
      this.#released = held;
      if (held === undefined) return;
      boundary.run(() => {
        if (history === 'same' || this.#continuesHistory(held)) inbox.received(held);
      });
    });
  }

  /** A snapshot that cannot be read is dropped, and the leader sends another. */
  #continuesHistory({ snapshot, from, term }: Message): boolean {
    const { world, node, store, mode } = this.#parts;
    const { raft } = node;
    const index = snapshot?.metadata.index ?? 0;
    // Another snapshot's restore may have begun while this one was held.
    if (mode.current === 'restoring' || this.#parts.hasDiffered() || term < raft.term || index <= raft.log.committed)
      return true;
    const sample = world.sampleReceived?.(index, store.revision);
    const revision = sample && contradictedRevision(sample, store);
    if (revision === undefined) return sample !== undefined;
    const error = `the snapshot of leader ${idToHex(from)} contradicts revision ${revision} of this member`;
    this.#report(error, this.#mark());
    return false;
  }

  #mark(): HistoryMark {
    const own = ownHistory(this.#parts);
    return markOf(this.#parts.hasDiffered() ? { ...own, store: undefined } : own);
  }

  #report(error: string, mark: HistoryMark): void {
    this.#parts.boundary.report({ kind: 'conflict', conflict: { error, mark } });
  }
}
