/**
 * Applies committed entries in order, and tracks the applied index. An entry may take many turns, and counts as applied
 * when it is complete.
 *
 * No entry is applied twice. The applied index is committed together with the values, so after a restart raft delivers
 * only the entries after it.
 */

import { recordMembership } from '../../apply/cluster-requests.js';
import type { Outcome } from '../../apply/outcome.js';
import { requestField } from '../../apply/request-field.js';
import { entryText } from '../../apply/request-text.js';
import type { StateMachine } from '../../apply/state-machine.js';
import { type Bytes, uint64Bytes } from '../../base/bytes.js';
import { check, isBug } from '../../base/check.js';
import { type MemberId, noMember } from '../../base/ids.js';
import type { Logger } from '../../base/logger.js';
import type { Budget } from '../../base/tasks/work.js';
import { encodeSnapshotImage } from '../../cluster/snapshot-image.js';
import type { MembershipStore } from '../../cluster/store.js';
import { compareVersions, parseVersion } from '../../cluster/version.js';
import { appliedKey, buckets, confStateKey, termKey } from '../../mvcc/buckets.js';
import type { ValueStore } from '../../mvcc/value-store.js';
import { asV2, isV2 } from '../../raft/conf-change.js';
import { decodeConfChange } from '../../raft/conf-change-codec.js';
import { confStateAfter } from '../../raft/membership.js';
import type { RawNode } from '../../raft/raw-node.js';
import { errors } from '../../wire/errors.js';
import { InternalRaftRequest } from '../../wire/messages/raft-request.js';
import { decodeFailure } from '../../wire/proto/failure.js';
import { type ConfChange, type ConfState, type Entry, entryType } from '../../wire/raftpb/types.js';
import { leaseEnded } from '../history/run-codecs.js';
import { WriteHistory } from '../history/write-history.js';
import type { AppliedPosition } from '../log/recovered-log.js';
import { encodeConfState } from '../records/conf-state-record.js';
import type { ClusterEvents } from '../state/cluster-events.js';
import type { CommittedState } from '../state/state-committer.js';
import { recordAppliedRevision } from './applied-revision.js';
import { entryRef } from './entry-ref.js';
import type { PastLearners } from './past-learners.js';
import type { SkippedEntries } from './skipped-entries.js';

/** How many entries `revisionAt` remembers: more than a busy member applies within two heartbeats. */
const revisionHistorySize = 8192;

export class Applier implements CommittedState {
  readonly #revisions = new Float64Array(revisionHistorySize);
  readonly #machine: StateMachine;
  readonly #members: MembershipStore;
  readonly #values: ValueStore;
  readonly #events: ClusterEvents;
  readonly #log: Logger;
  readonly #skipped: SkippedEntries;
  readonly #pastLearners: PastLearners;
  readonly history: WriteHistory;
  /** The last request that was applied. */
  readonly request = new InternalRaftRequest();
  applied: number;
  appliedTerm: number;
  confState: ConfState;
  versionLoweredAt = 0;
  #recordedConfState: ConfState | undefined;
  /** The entry that is being applied over several turns. */
  #partialEntry: Entry | undefined;
  /** The request id of the last applied entry, in two halves. Both are 0 if the entry has no waiter. */
  idHi = 0;
  idLo = 0;
  /** The type of the last applied request, as its `InternalRaftRequest` field number; 0 for a membership change. */
  field = 0;

  constructor(
    deps: {
      readonly machine: StateMachine;
      readonly members: MembershipStore;
      readonly values: ValueStore;
      /** Notified of changes to the membership store. */
      readonly events: ClusterEvents;
      readonly log: Logger;
      readonly skipped: SkippedEntries;
      readonly pastLearners: PastLearners;
    },
    from: AppliedPosition,
  ) {
    this.#machine = deps.machine;
    this.#members = deps.members;
    this.#values = deps.values;
    this.#events = deps.events;
    this.#log = deps.log;
    this.#skipped = deps.skipped;
    this.#pastLearners = deps.pastLearners;
    this.history = new WriteHistory(deps.values, deps.machine.revision);
    this.applied = from.index;
    this.appliedTerm = from.term;
    this.confState = from.confState;
  }

  get position(): AppliedPosition {
    return { index: this.applied, term: this.appliedTerm, confState: this.confState };
  }

  get changes(): number {
    return this.applied + this.#machine.compactionSlices;
  }

  get revision(): number {
    return this.#machine.revision;
  }

  /** Returns the revision after the entry at `index`, or undefined unless that entry was applied recently. */
  revisionAt(index: number): number | undefined {
    const isRecent = index <= this.applied && index > this.applied - revisionHistorySize;
    return (isRecent && this.#revisions[index % revisionHistorySize]) || undefined;
  }

  /** True if `id` is the only member, so that no other member can have applied an entry before it. */
  isOnlyMember(id: MemberId): boolean {
    const { learners, learnersNext } = this.confState;
    return this.isSoleVoter(id) && learners.length === 0 && learnersNext.length === 0;
  }

  /** True if `id` alone is a quorum. */
  isSoleVoter(id: MemberId): boolean {
    const { voters, votersOutgoing } = this.confState;
    return voters.length === 1 && voters[0] === id && votersOutgoing.length === 0;
  }

  /** Continues from the position of a snapshot that has replaced the state. */
  restored({ index, term, confState }: AppliedPosition): void {
    this.applied = index;
    this.history.restored(this.revision);
    this.#revisions.fill(0)[index % revisionHistorySize] = this.revision;
    this.appliedTerm = term;
    this.confState = confState;
    this.#recordedConfState = undefined;
  }

  /** Skips the empty entry that opens a leader's term. */
  skip(entry: Entry): void {
    this.#advance(entry);
  }

  /**
   * Applies an entry, or returns undefined if it needs more turns. Then call `resume` until it returns an outcome,
   * before any other entry. `hasWaiter` says whether a local waiter expects a request's outcome.
   */
  apply(entry: Entry, node: RawNode, hasWaiter: (idHi: number, idLo: number) => boolean): Outcome | undefined {
    check(this.#partialEntry === undefined, 'an entry is finished before the next one is begun');
    check(entry.index === this.applied + 1, 'entries are applied in order, exactly once');
    this.field = 0;
    const addition = this.#pastLearners.takeConfirmed(entry);
    if (addition !== undefined) this.#changeMembers(addition, entry.index, node);
    if (entry.type !== entryType.normal) return this.#recordOutcome(entry, this.#applyConfChange(entry, node));
    try {
      if (this.#skipped.shouldSkip(entry)) return this.#recordOutcome(entry, this.#skipRequest(entry));
      return this.#recordOutcome(entry, this.#applyRequest(entry, hasWaiter));
    } catch (cause) {
      this.#logBug(entry, cause);
      throw cause;
    }
  }

  /** Applies one more slice of the unfinished entry. */
  resume(): Outcome | undefined {
    const entry = this.#partialEntry;
    check(entry !== undefined, 'there is an unfinished entry');
    try {
      return this.#recordOutcome(entry, this.#machine.resume());
    } catch (cause) {
      this.#logBug(entry, cause);
      throw cause;
    }
  }

  /** True while an entry is partly applied. The state is then inconsistent, and must not be committed to disk. */
  get isPartlyApplied(): boolean {
    return this.#partialEntry !== undefined;
  }

  /** The remaining cost budget of the current slice. */
  get budget(): Budget {
    return this.#machine.budget;
  }

  #recordOutcome(entry: Entry, outcome: Outcome | undefined): Outcome | undefined {
    this.#partialEntry = outcome === undefined ? entry : undefined;
    if (outcome !== undefined) this.#advance(entry);
    return outcome;
  }

  #applyRequest(entry: Entry, hasWaiter: (idHi: number, idLo: number) => boolean): Outcome | undefined {
    const request = this.request;
    const failure = request.decode(entry.data, 0, entry.data.length);
    check(failure === decodeFailure.none, 'a committed entry holds a valid request');
    this.field = request.field;
    this.idHi = request.idHi;
    this.idLo = request.idLo;
    if (request.field === requestField.clusterVersionSet) return this.#setVersion(request, entry.index);
    // Build the outcome only if a waiter needs it, because that can cost as much as applying the request. A put's
    // outcome is free.
    const needsOutcome = request.field === requestField.put || hasWaiter(this.idHi, this.idLo);
    const version = this.#members.version;
    const outcome = this.#machine.apply(request, needsOutcome, entry.index);
    // etcd 3.5 sets the cluster version with a v2 request.
    if (this.#members.version !== version) this.#events.onVersionSet(version);
    return outcome;
  }

  #skipRequest(entry: Entry): Outcome {
    this.#skipped.record(entry);
    this.idHi = 0;
    this.idLo = 0;
    return { kind: 'done', revision: this.revision };
  }

  /** Logs a bug in applying `entry`, with recovery steps, because the process will crash on it at every restart. */
  #logBug(entry: Entry, cause: unknown): void {
    if (!isBug(cause)) return;
    const { field, bytes, start, end } = this.request;
    this.#log.error('a committed request cannot be applied: this is a fault of the server', {
      entry: entryRef(entry),
      request: entryText(field, bytes, start, end),
      error: cause.message,
      'what-to-do': `start with --plain-index; if that does not help, replace this member if the others have a quorum; only if no member has applied this request, start all members with ${this.#skipped.flagWith(entry)}; see docs/how-to/recovery.md`,
    });
  }

  #setVersion(request: InternalRaftRequest, index: number): Outcome | undefined {
    const before = this.#members.version;
    const outcome = this.#machine.apply(request);
    const [from, to] = [parseVersion(before ?? ''), parseVersion(this.#members.version ?? '')];
    const isLowered = from !== undefined && to !== undefined && compareVersions(to, from) < 0;
    if (isLowered) this.versionLoweredAt = index;
    this.#events.onVersionSet(before);
    return outcome;
  }

  #advance(entry: Entry): void {
    check(entry.index === this.applied + 1, 'entries are applied in order, exactly once');
    this.applied = entry.index;
    const { revision, history } = this;
    this.#revisions[entry.index % revisionHistorySize] = revision;
    if (revision !== history.revision)
      history.wrote(revision, this.field === requestField.leaseRevoke ? leaseEnded : this.request.username);
    this.appliedTerm = entry.term;
  }

  #applyConfChange(entry: Entry, node: RawNode): Outcome {
    const change = decodeConfChange(entry);
    check(change !== undefined && !isV2(change), 'etcd changes one member at a time');
    this.idHi = Number((change.id >> 32n) & 0xffffffffn);
    this.idLo = Number(change.id & 0xffffffffn);
    const { revision } = this;
    const error = this.#pastLearners.validate(change);
    if (error !== undefined) {
      this.#events.onConfChangeRejected(errors[error].text);
      // Raft must see every membership change. A change without a node id has no effect.
      node.applyConfChange({ ...change, nodeId: noMember });
      return { kind: 'rejected', error, revision };
    }
    this.#changeMembers(change, entry.index, node);
    return { kind: 'done', revision };
  }

  #changeMembers(change: ConfChange, index: number, node: RawNode): void {
    // Raft adopts a snapshot's configuration as soon as it accepts the snapshot, while this member first applies the
    // entries that it has queued. If we passed Raft an older change from that queue, it would apply it on top of the
    // newer configuration, and could take a voter for a learner, or count a removed member.
    const isInSnapshot = index < node.raft.log.firstIndex();
    this.confState = isInSnapshot ? confStateAfter(this.confState, asV2(change)) : node.applyConfChange(change);
    const before = this.#members.member(change.nodeId);
    recordMembership(this.#values, this.#members.apply(change));
    this.#events.onConfChange(change, before);
  }

  record(): void {
    this.#machine.record();
    this.history.save();
    this.#values.setRecord(buckets.meta, appliedKey, uint64Bytes(this.applied));
    recordAppliedRevision(this.#values, this.applied, this.revision);
    this.#values.setRecord(buckets.meta, termKey, uint64Bytes(this.appliedTerm));
    if (this.confState === this.#recordedConfState) return;
    this.#recordedConfState = this.confState;
    this.#values.setRecord(buckets.meta, confStateKey, encodeConfState(this.confState));
  }

  image(): Bytes {
    return encodeSnapshotImage(this.#members);
  }
}
