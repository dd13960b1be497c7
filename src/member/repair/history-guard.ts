/**
 * Keeps a leader with another history from changing this member, or from confirming its reads. Each message is checked
 * against the committed entries, and each new leader is asked whether it has the last of them.
 */
import { idToHex, type MemberId, noMember } from '../../base/ids.js';
import type { Store } from '../../mvcc/store.js';
import { type Message, messageType } from '../../wire/raftpb/types.js';
import type { Boundary } from '../lifecycle/boundary.js';
import type { Peers } from '../peers.js';
import type { Replica } from '../replica.js';
import type { Restoring } from '../snapshot/restoring.js';
import type { RepairDirectory } from './directory.js';
import { contradictionIn, type HistoryMark, markOf, type OwnHistory } from './history.js';
import { askPeer } from './survey.js';

const timeoutMs = 2000;
/** A leader that sends messages but answers no request is followed all the same, as in etcd. */
const attemptsMax = 3;

export interface HistoryGuardParts {
  readonly member: Replica;
  readonly store: Store;
  readonly restoring: Restoring;
  readonly peers: Peers;
  readonly boundary: Boundary;
  readonly directory: RepairDirectory | undefined;
}

export function ownHistory({
  member,
  store,
  restoring,
}: Pick<HistoryGuardParts, 'member' | 'store' | 'restoring'>): OwnHistory {
  const { log, term, role } = member.node.raft;
  const valueAt = (revision: number) => store.values.get(revision, 0);
  const state = restoring.active ? undefined : { applied: member.applied, revision: store.revision, valueAt };
  return { log, term, isLeader: role === 'leader', store: state };
}

interface Question {
  readonly leader: MemberId;
  readonly term: number;
  isOpen: boolean;
  /** A snapshot would replace all that could be compared, so it waits for the answer. */
  held?: Message;
}

export class HistoryGuard {
  readonly #parts: HistoryGuardParts;
  #question: Question = { leader: noMember, term: 0, isOpen: false };

  constructor(parts: HistoryGuardParts) {
    this.#parts = parts;
  }

  /** Whether raft may see a well-formed message now. */
  admits(message: Message): boolean {
    const { type, term, from } = message;
    const { raft } = this.#parts.member.node;
    const { log } = raft;
    if (term < raft.term) return true;
    // A leader confirms reads at an entry of its own term. The read is asked for again once this member has one.
    if (type === messageType.readIndexResp)
      return message.index > log.committed || log.termOrZero(log.committed) === term;
    if (type !== messageType.app && type !== messageType.heartbeat && type !== messageType.snap) return true;
    if (this.#question.term !== term || this.#question.leader !== from) this.#meet(from, term);
    if (type === messageType.heartbeat) return true;
    const index = contradictionIn(message, log);
    if (index !== undefined) {
      const error = `entry ${index} of leader ${idToHex(from)} contradicts what this member has committed`;
      this.#report(error, markOf(ownHistory(this.#parts)));
      return false;
    }
    return type !== messageType.snap || this.#admitsSnapshot(message);
  }

  #admitsSnapshot(message: Message): boolean {
    if (this.#question.isOpen) this.#question.held = message;
    else this.#parts.directory?.recordCopy(true);
    return !this.#question.isOpen;
  }

  #meet(leader: MemberId, term: number): void {
    const { directory, member } = this.#parts;
    this.#question = { leader, term, isOpen: directory !== undefined && member.node.raft.log.committed > 0 };
    if (this.#question.isOpen) this.#ask(this.#question, markOf(ownHistory(this.#parts)), 1);
  }

  #ask(question: Question, mark: HistoryMark, attempt: number): void {
    const { peers, member, boundary } = this.#parts;
    askPeer({ peers, own: member, timeoutMs, mark }, question.leader, ({ state, history }) => {
      if (history === 'conflict')
        return this.#report(`leader ${idToHex(question.leader)} lacks what this member has committed`, mark);
      if (question !== this.#question || boundary.isHalted) return;
      if (state.kind === 'silent' && attempt < attemptsMax) return this.#ask(question, mark, attempt + 1);
      question.isOpen = false;
      const { held } = question;
      if (held !== undefined) boundary.run(() => member.received(held));
    });
  }

  #report(error: string, mark: HistoryMark): void {
    this.#parts.boundary.report({ kind: 'conflict', conflict: { error, mark } });
  }
}
