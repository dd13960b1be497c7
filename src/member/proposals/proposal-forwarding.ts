/**
 * Gets proposals into the leader's log, also across a change of leader, and never twice.
 *
 * A member binds each proposal to the current term: the leader appends it in that term or not at all. Terms never
 * decrease within a log. So once this member has applied an entry of a later term, a proposal that it has not applied
 * can never be committed, and is sent again. Newer proposals wait until that is decided, which keeps their order.
 *
 *     applied:  ... | term 4: a | term 4: b | term 5 |      c was bound to term 4, so it is lost
 *
 * There is no such proof if a snapshot has replaced some of these entries, or if the leader has not announced that it
 * takes bound proposals. They then time out, as in etcd.
 *
 * Raft drops the proposals of other members during a leadership transfer. This class holds them until it ends, and
 * holds a membership change until the leader has applied the previous one.
 */

import type { Bytes } from '../../base/bytes.js';
import { noMember } from '../../base/ids.js';
import { payloadSizeOf } from '../../raft/entry-size.js';
import { newMessage } from '../../raft/message.js';
import type { RawNode } from '../../raft/raw-node.js';
import { entryType, type Message, messageType } from '../../wire/raftpb/types.js';
import type { World } from '../ports/world.js';
import type { AdmissionDecisions } from './admission.js';
import type { ProposalBatch } from './proposal-batch.js';
import type { Proposals } from './proposals.js';

/** The memory of a held entry, apart from its data. */
const overheadBytes = 256;
const heldBytesOf = ({ entries }: Message): number => payloadSizeOf(entries) + overheadBytes * (1 + entries.length);

export interface ProposalForwardingDeps {
  readonly node: RawNode;
  readonly batch: ProposalBatch;
  readonly proposals: Proposals;
  readonly applier: { readonly appliedTerm: number };
  readonly world: Pick<World, 'peers' | 'nowMs'>;
  readonly decisions: AdmissionDecisions;
  readonly heldBytesMax: number;
  readonly heldMsMax: number;
  send(message: Message): void;
}

export class ProposalForwarding {
  readonly #deps: ProposalForwardingDeps;
  /** The term of all bound proposals in flight. */
  #term = 0;
  /** Proposals up to this id are never sent again. */
  #resendOnlyAfterId = -1;
  /** The highest id counted as delayed by Raft's limit on uncommitted entries, so that none is counted twice. */
  #lastCountedId = -1;
  #held: Message[] = [];
  #heldBytes = 0;
  #heldSinceMs = 0;

  constructor(deps: ProposalForwardingDeps) {
    this.#deps = deps;
  }

  /** Whether an entry of a term after `#term` has been applied. Bound proposals still in flight are then lost. */
  get hasAppliedLaterTerm(): boolean {
    return this.#deps.applier.appliedTerm > this.#term;
  }

  /** Passes the batch to the leader, without the requests whose clients have given up. Returns how many entries were taken. */
  offer(): number {
    const { node, batch, proposals, world } = this.#deps;
    const { lead, role, term } = node.raft;
    if (lead === noMember) return 0;
    // Entering a term can put lost proposals back into the batch, so this comes before the check for an empty one.
    const isInCurrentTerm = term === this.#term || this.#tryEnterTerm(term);
    if (!isInCurrentTerm || batch.isEmpty) return 0;
    const nowMs = world.nowMs();
    batch.drop((id) => proposals.dropIfAbandoned(id, nowMs));
    if (role === 'leader') return this.#offerAsLeader();
    if (world.peers.supports(lead, 'bound-proposals')) return batch.offer(this, false);
    const taken = batch.offer(node, false);
    this.disableResendInFlight();
    return taken;
  }

  #offerAsLeader(): number {
    const { node, batch, decisions } = this.#deps;
    const taken = batch.offer(node, true);
    if (batch.isEmpty || this.#isBetweenLeaders) return taken;
    for (const id of batch.idsAfter(this.#lastCountedId)) {
      decisions.record('uncommittedEntries');
      this.#lastCountedId = id;
    }
    return taken;
  }

  /**
   * Stands in for `RawNode.propose` in `batch.offer`. Raft forwards a proposal with term 0. This sets the current term,
   * which binds the proposal to it.
   */
  propose(payloads: readonly Bytes[]): undefined {
    const { id, lead, term } = this.#deps.node.raft;
    const message = newMessage(messageType.prop, lead);
    message.from = id;
    message.term = term;
    message.entries = payloads.map((data) => ({ type: entryType.normal, term: 0, index: 0, data }));
    this.#deps.send(message);
  }

  /**
   * Called when a snapshot replaces entries, and after sending unbound proposals. The proposals in flight may then be
   * in the snapshot, or be committed in a later term, so resending them could apply them twice.
   */
  disableResendInFlight(): void {
    this.#resendOnlyAfterId = this.#deps.batch.highestTakenId;
  }

  /** Switches to `term`, and requeues lost proposals. Returns false while those of an earlier term are undecided. */
  #tryEnterTerm(term: number): boolean {
    const { batch, proposals } = this.#deps;
    const inFlight = proposals.resendable(this.#resendOnlyAfterId, batch.firstId);
    if (this.hasAppliedLaterTerm) batch.requeue([...inFlight]);
    else if (inFlight.next().done !== true) return false;
    this.#term = term;
    return true;
  }

  /** Takes a proposal that another member has forwarded. */
  received(message: Message): void {
    const { world, heldBytesMax } = this.#deps;
    this.releaseHeld();
    if (!this.#mustWait(message)) return this.#step(message);
    if (this.#heldBytes > heldBytesMax) return;
    if (this.#held.push(message) === 1) this.#heldSinceMs = world.nowMs();
    this.#heldBytes += heldBytesOf(message);
  }

  /** Passes held proposals to raft once they are unblocked. Drops them all after `heldMsMax`. */
  releaseHeld(): void {
    const held = this.#held;
    if (held.length === 0) return;
    const isStale = this.#deps.world.nowMs() - this.#heldSinceMs > this.#deps.heldMsMax;
    if (this.#isBetweenLeaders && !isStale) return;
    this.#held = [];
    this.#heldBytes = 0;
    for (const message of isStale ? [] : held) {
      if (!this.#mustWait(message)) this.#step(message);
      else {
        this.#held.push(message);
        this.#heldBytes += heldBytesOf(message);
      }
    }
  }

  #mustWait({ entries }: Message): boolean {
    if (this.#isBetweenLeaders) return true;
    // Followers may apply a committed change before a leader with a slow disk does, and tell their client. If that
    // client sends its next change at once, Raft would drop it silently, because the first still counts as pending
    // here.
    const { role, pendingConfIndex, log } = this.#deps.node.raft;
    const isApplyingChange = role === 'leader' && log.applied < pendingConfIndex && pendingConfIndex <= log.committed;
    return isApplyingChange && entries.some(({ type }) => type !== entryType.normal);
  }

  get #isBetweenLeaders(): boolean {
    const { lead, leadTransferee } = this.#deps.node.raft;
    return lead === noMember || leadTransferee !== noMember;
  }

  #step(message: Message): void {
    const { node, decisions } = this.#deps;
    const { role, term } = node.raft;
    // The sender resends a bound proposal once a later term has begun. If we passed it on to another term's leader, it
    // could be applied twice.
    const isBound = message.term !== 0;
    const leadsItsTerm = message.term === term && role === 'leader';
    if (isBound && !leadsItsTerm) return;
    if (node.step(message) !== undefined && role === 'leader')
      for (const _ of message.entries) decisions.record('uncommittedEntries');
  }
}
