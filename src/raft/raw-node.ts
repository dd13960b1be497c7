/**
 * One member of a raft group, as its application drives it. The application reports every event by calling a method,
 * and `ready` returns the work to be done. See `Ready` for the two ways to handle storage.
 *
 *   node.propose([data])            node.step(message)            node.tick()
 *                 \                        |                        /
 *                  +------------> while (node.hasReady()) <--------+
 *                                   ready = node.ready()
 *                                   store, send, apply
 *                                   node.advance()         (synchronous storage only)
 */
import { check } from '../base/check.js';
import { idToHex, type MemberId, noMember } from '../base/ids.js';
import {
  type ConfState,
  confChangeType,
  type Entry,
  entryType,
  type HardState,
  type Message,
  messageType,
} from '../wire/raftpb/types.js';
import { type AnyConfChange, asV2 } from './conf-change.js';
import { encodeConfChange } from './conf-change-codec.js';
import { type Config, configFault } from './config.js';
import { allVoters } from './configuration.js';
import { tickElection } from './election.js';
import { proposeAtLeader, tickLeader } from './leader.js';
import { applyConfChange, restoreConfState } from './membership.js';
import { isLocalMessage, isLocalTarget, isResponse, newMessage } from './message.js';
import { Raft, type Role } from './raft.js';
import { type Ready, storageAppend, storageAppendResponse, storageApply, storageApplyResponse } from './ready.js';
import type { Refusal } from './refusal.js';
import { sendAppend } from './replication.js';
import { type BasicStatus, basicStatus, type SoftState, type Status, status } from './status.js';
import { step } from './step.js';

export interface Peer {
  readonly id: MemberId;
  readonly context: Uint8Array | undefined;
}

export class RawNode {
  /** The internal state, for reading only. It may change between versions. */
  readonly raft: Raft;
  readonly #isAsync: boolean;
  #lead: MemberId;
  #role: Role;
  #term: number;
  #vote: MemberId;
  #commit: number;
  /** Messages that `advance` will step: the responses that asynchronous storage would send. */
  #stepsOnAdvance: Message[] = [];

  /**
   * Starts a new node, or restarts one from the state in storage. The first members come from `bootstrap`, unless
   * storage already has them.
   */
  constructor(config: Config) {
    const error = configFault(config);
    check(error === undefined, error ?? '');
    this.raft = start(config);
    this.#isAsync = config.asyncStorageWrites;
    this.#lead = this.raft.lead;
    this.#role = this.raft.role;
    this.#term = this.raft.term;
    this.#vote = this.raft.vote;
    this.#commit = this.raft.log.committed;
  }

  tick(): void {
    if (this.raft.role === 'leader') tickLeader(this.raft);
    else tickElection(this.raft);
  }

  /** Ticks since a follower last heard from its leader, or since a candidate's campaign began. */
  get silentTicks(): number {
    return this.raft.electionElapsed;
  }

  /**
   * Set this before the first tick if the log may lack entries that this node has acknowledged, but term and vote are
   * intact. The node then neither votes nor campaigns. Clear it once an entry proposed after startup has been applied.
   */
  set abstains(abstains: boolean) {
    this.raft.abstains = abstains;
  }

  get abstains(): boolean {
    return this.raft.abstains;
  }

  /** Whether this node has lost entries that it acknowledged and that the leader has committed. */
  get missesAcknowledged(): boolean {
    return this.raft.missesAcknowledged;
  }

  /** Campaigns now, without waiting for the election timeout. */
  campaign(): Refusal | undefined {
    return step(this.raft, newMessage(messageType.hup, noMember));
  }

  /**
   * Proposes one entry per payload, in order. Either all of them enter the log or none. The caller must not change the
   * arrays afterwards.
   */
  propose(payloads: readonly Uint8Array[]): Refusal | undefined {
    const entries: Entry[] = [];
    for (const data of payloads) entries.push({ type: entryType.normal, term: 0, index: 0, data });
    if (this.raft.role === 'leader') return proposeAtLeader(this.raft, entries);
    return this.#stepProposal(entries);
  }

  /** Proposes a membership change. Undefined proposes to leave the joint configuration. */
  proposeConfChange(change: AnyConfChange | undefined): Refusal | undefined {
    return this.#stepProposal([{ ...encodeConfChange(change), term: 0, index: 0 }]);
  }

  #stepProposal(entries: readonly Entry[]): Refusal | undefined {
    const proposal = newMessage(messageType.prop, noMember);
    proposal.from = this.raft.id;
    proposal.entries = entries;
    return step(this.raft, proposal);
  }

  /**
   * Must be called for each membership change that is applied. If the application rejects a change, it passes the
   * change with all ids set to 0.
   */
  applyConfChange(change: AnyConfChange): ConfState {
    return applyConfChange(this.raft, asV2(change));
  }

  /** Handles a message from a peer, or a response from storage. */
  step(message: Message): Refusal | undefined {
    const fromStorage = isLocalTarget(message.from);
    if (!fromStorage) {
      if (isLocalMessage(message.type)) return 'localMessage';
      if (isResponse(message.type) && this.raft.tracker.get(message.from) === undefined) return 'peerNotFound';
    }
    return step(this.raft, message);
  }

  /**
   * Requests an index at which a read is linearizable. The result arrives in `Ready.readStates` with the same
   * `context`, but may never come.
   */
  readIndex(context: Uint8Array): void {
    const request = newMessage(messageType.readIndex, noMember);
    request.entries = [{ type: entryType.normal, term: 0, index: 0, data: context }];
    step(this.raft, request);
  }

  transferLeader(to: MemberId): void {
    const request = newMessage(messageType.transferLeader, noMember);
    request.from = to;
    step(this.raft, request);
  }

  /** Makes a follower forget its leader. It may then vote at once, and still campaigns after its usual timeout. */
  forgetLeader(): Refusal | undefined {
    return step(this.raft, newMessage(messageType.forgetLeader, noMember));
  }

  /** Reports that the last messages to `id` were probably lost. */
  reportUnreachable(id: MemberId): void {
    const report = newMessage(messageType.unreachable, noMember);
    report.from = id;
    step(this.raft, report);
  }

  /** Reports whether a snapshot has arrived. Must be called for each snapshot sent. */
  reportSnapshot(id: MemberId, outcome: 'finished' | 'failed'): void {
    const report = newMessage(messageType.snapStatus, noMember);
    report.from = id;
    report.reject = outcome === 'failed';
    step(this.raft, report);
  }

  /** Resumes replication once storage has loaded entries that it could not return before. */
  resumeAppends(): void {
    const { raft } = this;
    if (raft.role !== 'leader') return;
    for (const to of raft.tracker.progresses) while (to.id !== raft.id && sendAppend(raft, to, false)) {}
  }

  hasReady(): boolean {
    const { raft } = this;
    const { log } = raft;
    return (
      raft.messages.length > 0 ||
      raft.messagesAfterAppend.length > 0 ||
      raft.readStates.length > 0 ||
      log.unstable.hasNext() ||
      log.hasNextCommitted(!this.#isAsync) ||
      log.unstable.nextSnapshot() !== undefined ||
      raft.lead !== this.#lead ||
      raft.role !== this.#role ||
      this.#hardStateChanged()
    );
  }

  /** Returns the work to be done now. The caller must do all of it, because nothing is handed out twice. */
  ready(): Ready {
    const { raft } = this;
    const { log } = raft;
    check(this.#stepsOnAdvance.length === 0, 'each ready is followed by advance before the next');
    const softState: SoftState | undefined =
      raft.lead !== this.#lead || raft.role !== this.#role ? { lead: raft.lead, role: raft.role } : undefined;
    const hardState: HardState | undefined = this.#hardStateChanged() ? raft.hardState() : undefined;
    const entries = log.unstable.nextEntries();
    const ready: Ready = {
      softState,
      hardState,
      readStates: raft.readStates,
      entries,
      snapshot: log.unstable.nextSnapshot(),
      committedEntries: log.nextCommitted(!this.#isAsync),
      messages: raft.messages,
      mustSync: entries.length > 0 || raft.term !== this.#term || raft.vote !== this.#vote,
    };
    if (this.#isAsync) this.#addStorageMessages(ready);
    else this.#expectAdvance(ready);
    this.#accept(ready);
    return ready;
  }

  #addStorageMessages(ready: Ready): void {
    const append = storageAppend(this.raft, ready);
    if (append !== undefined) ready.messages.push(append);
    if (ready.committedEntries.length > 0) ready.messages.push(storageApply(this.raft, ready.committedEntries));
  }

  /**
   * With synchronous storage, votes and acknowledgements for other members are sent after the write anyway, so they
   * join the other messages. Those for this node wait for `advance`.
   */
  #expectAdvance(ready: Ready): void {
    const { raft } = this;
    for (const message of raft.messagesAfterAppend) {
      if (message.to === raft.id) this.#stepsOnAdvance.push(message);
      else ready.messages.push(message);
    }
    const response = storageAppendResponse(raft, ready);
    if (response !== undefined) this.#stepsOnAdvance.push(response);
    if (ready.committedEntries.length > 0)
      this.#stepsOnAdvance.push(storageApplyResponse(raft, ready.committedEntries));
  }

  #accept(ready: Ready): void {
    const { raft } = this;
    this.#lead = raft.lead;
    this.#role = raft.role;
    this.#term = raft.term;
    this.#vote = raft.vote;
    this.#commit = raft.log.committed;
    raft.readStates = [];
    raft.messages = [];
    raft.messagesAfterAppend = [];
    raft.log.unstable.acceptInProgress();
    if (ready.committedEntries.length > 0) raft.log.acceptApplying(ready.committedEntries, !this.#isAsync);
  }

  #hardStateChanged(): boolean {
    const { raft } = this;
    return raft.term !== this.#term || raft.log.committed !== this.#commit || raft.vote !== this.#vote;
  }

  /** Reports that all work of the last `ready` is done. Synchronous storage only. */
  advance(): void {
    check(!this.#isAsync, 'asynchronous storage answers with messages');
    const steps = this.#stepsOnAdvance;
    this.#stepsOnAdvance = [];
    for (const message of steps) step(this.raft, message);
  }

  /** The member that this leader is transferring leadership to, or `noMember`. */
  get leadTransferee(): MemberId {
    return this.raft.leadTransferee;
  }

  basicStatus(): BasicStatus {
    return basicStatus(this.raft);
  }

  status(): Status {
    return status(this.raft);
  }

  /**
   * Gives a new group its first members. It writes one committed entry for each, as if they had been added one by one.
   * Every member must be bootstrapped with the same list. Returns an error text if the list is empty or the log is not.
   */
  bootstrap(peers: readonly Peer[]): string | undefined {
    if (peers.length === 0) return 'must provide at least one peer to Bootstrap';
    const { raft } = this;
    if (raft.log.storage.lastIndex() !== 0) return "can't bootstrap a nonempty Storage";
    this.#term = 0;
    this.#vote = noMember;
    this.#commit = 0;
    raft.becomeFollower(1, noMember);
    const changes = peers.map((peer) => ({
      id: 0n,
      type: confChangeType.addNode,
      nodeId: peer.id,
      context: peer.context,
    }));
    raft.log.append(changes.map((change, at) => ({ ...encodeConfChange(change), term: 1, index: at + 1 })));
    raft.log.committed = peers.length;
    // Applying the changes here lets the node campaign at once. The entries are applied again later, which has no
    // effect.
    for (const change of changes) this.applyConfChange(change);
    return undefined;
  }
}

function start(config: Config): Raft {
  const raft = new Raft(config);
  const { log, logger, name } = raft;
  const { hardState, confState } = config.storage.initialState();
  restoreConfState(raft, confState);
  if (hardState !== undefined && (hardState.term !== 0 || hardState.vote !== noMember || hardState.commit !== 0)) {
    check(
      hardState.commit >= log.committed && hardState.commit <= log.lastIndex(),
      'the stored commit index lies within the stored log',
    );
    log.committed = hardState.commit;
    raft.term = hardState.term;
    raft.vote = hardState.vote;
  }
  if (config.applied > 0) log.appliedTo(config.applied, 0);
  raft.becomeFollower(raft.term, noMember);
  const voters = allVoters(raft.tracker.configuration).map(idToHex).join(',');
  logger.info(
    `newRaft ${name} [peers: [${voters}], term: ${raft.term}, commit: ${log.committed}, applied: ${log.applied}, lastindex: ${log.lastIndex()}, lastterm: ${log.lastTerm()}]`,
  );
  return raft;
}
