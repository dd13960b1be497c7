/** Passes the messages of peers to raft, except those that are invalid or that this member has no capacity for. */
import { noMember } from '../../base/ids.js';
import { isTransfer } from '../../raft/election.js';
import { type Message, messageType } from '../../wire/raftpb/types.js';
import type { World } from '../ports/world.js';
import type { AdmissionDecisions } from '../proposals/admission.js';
import type { ProposalForwarding } from '../proposals/proposal-forwarding.js';
import type { AppendBacklog } from './append-backlog.js';
import type { RaftLoop } from './raft-loop.js';

export interface InboxDeps {
  readonly world: Pick<World, 'nowMs'>;
  readonly loop: RaftLoop;
  readonly backlog: AppendBacklog;
  readonly forwarding: Pick<ProposalForwarding, 'received'>;
  readonly decisions: Pick<AdmissionDecisions, 'record'>;
  readonly writes: { readonly isStoreBehind: boolean };
  readonly committer: { readonly durable: number };
}

export class Inbox {
  /** Blocks the messages of a leader with a different history. */
  historyGuard: { readonly heldIndex: number | undefined; admits(message: Message): boolean; tick(): void } | undefined;
  readonly #deps: InboxDeps;

  constructor(deps: InboxDeps) {
    this.#deps = deps;
  }

  /** About how many bytes of committed entries this follower has no memory for. */
  get missedBytes(): number {
    return this.#deps.backlog.missedBytes;
  }

  /** Passes a peer's message to raft. Raft's reaction is carried out at the end of the turn. */
  received(message: Message): void {
    const { loop, backlog, forwarding, world } = this.#deps;
    // A snapshot without a term was requested for a repair that has ended since.
    const isRepairSnapshot = message.type === messageType.snap && message.term === 0;
    if (loop.isStopped || isRepairSnapshot) return;
    if (!loop.peerMessages.receive(message) || this.historyGuard?.admits(message) === false) return;
    if (message.type === messageType.app && !backlog.admit(message)) return;
    const isAcknowledgement = message.type === messageType.appResp && !message.reject;
    if (isAcknowledgement && this.#isBacklogged) return;
    if (message.type === messageType.prop) {
      this.countIfBacklogged(message.entries.length);
      return forwarding.received(message);
    }
    const isTransferVote = message.type === messageType.vote && isTransfer(message);
    if (message.type === messageType.timeoutNow || isTransferVote) loop.leader.transferMs = world.nowMs();
    if (message.type === messageType.timeoutNow && loop.peerMessages.mayBeManual(message))
      loop.leader.manualMove = { term: message.term + 1, atMs: world.nowMs() };
    loop.node.step(message);
  }

  /** Counts accepted proposals in the admission metrics, if they must wait for this leader's disk. */
  countIfBacklogged(proposals: number): void {
    if (!this.#isBacklogged || !this.#deps.loop.leader.isSelf) return;
    for (let i = 0; i < proposals; i++) this.#deps.decisions.record('leaderBacklog');
  }

  /**
   * Whether this leader ignores acknowledgements, because its followers have committed far more than its own disk has
   * stored. Otherwise they would go on committing without it, and the entries that wait for its disk would fill its
   * memory.
   *
   * It still accepts acknowledgements until the followers have committed one entry that it has not stored, because that
   * is how `StalledLeader` learns that they can do without it. It also accepts all of them during the transfer that
   * follows.
   */
  get #isBacklogged(): boolean {
    const { loop, backlog, writes, committer } = this.#deps;
    if (!backlog.isFull || loop.node.leadTransferee !== noMember) return false;
    const { committed, unstable } = loop.node.raft.log;
    const isLogBehindCommit = committed >= unstable.offset;
    const isStoreBehindCommit = writes.isStoreBehind && committed > committer.durable;
    return isLogBehindCommit || isStoreBehindCommit;
  }
}
