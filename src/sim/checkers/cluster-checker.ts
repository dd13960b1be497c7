/**
 * The checker of a cluster. It reconstructs the members' common log from what they write and how far each of them has
 * applied it:
 *
 *     one log          all members apply the same entry at an index
 *     one state        an entry changes the same on every member, to the byte
 *     nothing lost     entries reported as durable are in the member's log after a restart
 *     nothing made up  every entry that a member recovers was written before
 *     terms rise       the terms in a member's log never fall, also after a restart
 *     in its window    a request's entry follows everything applied before the request was made, and occurs once
 *
 * `raft-checker.ts` adds election safety, log matching, leader completeness, and commits that a quorum has stored.
 * `raft-steps.ts`, `read-steps.ts` and `lease-steps.ts` check the steps on which these rules rest.
 */
import { crc32c } from '../../base/hashes/crc32c.js';
import { type MemberId, noMember } from '../../base/ids.js';
import type { RecoveredLog } from '../../member/log/recovered-log.js';
import type { WalBatch } from '../../member/ports/world.js';
import type { MemoryStorage } from '../../raft/index.js';
import { type Entry, entryType, type Message, messageType } from '../../wire/raftpb/types.js';
import type { SimCall } from '../clients/calls.js';
import type { SimHost } from '../machine/host.js';
import type { LogObserver } from '../machine/world.js';
import { Checker as RaftChecker, type ObservedNode as RaftObserved } from '../raft/raft-checker.js';
import { CanceledWrites } from './canceled-writes.js';
import { assert, assertEq, Checker } from './checker.js';
import { DeferredLearners } from './deferred-learners.js';
import { DurableLog } from './durable-log.js';
import { LeaseSteps } from './lease-steps.js';
import { checkVoters } from './member-state.js';
import { decodeRequest } from './model.js';
import { type Moment, RaftSteps } from './raft-steps.js';
import { ReadSteps } from './read-steps.js';
import { StateChecks } from './state-checks.js';
import { WriteHistoryChecks } from './write-history.js';

/** The speed of the fastest member clock, relative to simulated time. */
export const clockRateMax = 1.03;

/** Only every nth check verifies a node's internal invariants, because that is slow and a violation persists. */
const fullCheckInterval = 4;

const keyOf = ({ term, index }: Pick<Entry, 'term' | 'index'>): string => `${term}/${index}`;
const entryText = ({ type, data }: Entry): string => `${type} ${data.length} ${crc32c(data)}`;

export class MemberView implements LogObserver {
  /** By index: the last entry written there. */
  written: (Entry | undefined)[] = [];
  readonly durable = new DurableLog();
  /** The step checkers of the member's latest process. */
  steps: { readonly raft: RaftSteps; readonly reads: ReadSteps } | undefined;
  applied = 0;
  /** Up to this index, the member's state came from a leader's snapshot, not from entries. */
  received = 0;
  receivedTerm = 0;
  /** By index: a digest of what the entry changed. */
  digests = new Map<number, number>();
  readonly deferredLearners = new DeferredLearners();
  /** The last vote that the member has sent. */
  voted = { term: 0, vote: noMember };
  /** The durable log at the last check. */
  storage: MemoryStorage | undefined;
  /** Raft's configuration and the model's membership when they were last compared. */
  compared: readonly unknown[] = [];
  /** The logs that the member lost to damage. Its earlier acknowledgements may still count towards a quorum. */
  readonly lostLogs: MemoryStorage[] = [];

  constructor(
    readonly checker: ClusterChecker,
    readonly id: MemberId,
  ) {}

  appended(batch: WalBatch): void {
    const { entries, snapshot } = batch;
    this.durable.appended(batch);
    const [first] = entries;
    if (first !== undefined) this.written.length = Math.min(this.written.length, first.index);
    for (const entry of entries) {
      this.checker.onWrite(this.id, entry);
      if (entry.index > this.received + 1) this.#checkTermOrder(entry, this.written[entry.index - 1]);
      this.written[entry.index] = entry;
    }
    if (snapshot === undefined || snapshot.metadata.index <= this.applied) return;
    this.received = snapshot.metadata.index;
    this.receivedTerm = snapshot.metadata.term;
  }

  persisted(batches: number): void {
    this.durable.persisted(batches);
  }

  recovered(log: RecoveredLog, abstains = false): void {
    const { snapshot, entries, hardState } = log;
    this.durable.recovered(log);
    const { term = 0, vote = noMember } = hardState ?? {};
    const { voted } = this;
    const hasVote = term > voted.term || (term === voted.term && (voted.vote === noMember || vote === voted.vote));
    assert(hasVote, () => `member ${this.id.toString(16)} voted in term ${voted.term}, and knows nothing of it`);
    entries.forEach((entry, at) => {
      assertEq('index of an entry read', String(entry.index), String(snapshot.index + 1 + at));
      this.checker.checkWritten(this.id, entry);
      this.#checkTermOrder(entry, entries[at - 1] ?? snapshot);
    });
    // A peer's snapshot may show that the last entries can never be committed.
    const stored = this.storage?.term(snapshot.index);
    const isSuperseded = typeof stored === 'number' && stored !== snapshot.term;
    if (abstains && this.storage !== undefined) this.lostLogs.push(this.storage);
    else if (!isSuperseded) this.#checkNoneLost(snapshot.index, entries);
    const written: (Entry | undefined)[] = [];
    for (const entry of entries) written[entry.index] = entry;
    this.written = written;
    // A repair may roll back to before the received snapshot, and replay the entries instead.
    if (snapshot.index < this.received) this.received = 0;
    this.digests.clear();
    this.storage = undefined;
  }

  changed(index: number, digest: number): void {
    // Members may make the changes of an entry in different orders.
    this.digests.set(index, ((this.digests.get(index) ?? 0) + digest) >>> 0);
  }

  #checkTermOrder(entry: Entry, before: Pick<Entry, 'term' | 'index'> | undefined): void {
    if (before === undefined) return;
    const who = this.id.toString(16);
    assert(
      entry.term >= before.term,
      () => `the terms fall in the log of member ${who}: ${keyOf(before)}, ${keyOf(entry)}`,
    );
  }

  /** Checks that all durable entries are still there, up to the point where a newer one has replaced them. */
  #checkNoneLost(from: number, entries: readonly Entry[]): void {
    const { storage } = this;
    if (storage === undefined) return;
    for (let index = Math.max(from + 1, storage.firstIndex()); index <= storage.lastIndex(); index++) {
      const term = storage.term(index);
      const found = entries[index - from - 1];
      if (found?.term === term) continue;
      const overwrite = this.written[index];
      const replaced = found !== undefined && overwrite !== undefined && overwrite.term === found.term;
      assert(replaced, () => `member ${this.id.toString(16)} lost entry ${term}/${index}, which was durable`);
      return;
    }
  }
}

export class ClusterChecker extends Checker {
  readonly raft = new RaftChecker(0, 0);
  readonly #views = new Map<MemberId, MemberView>();
  readonly #nodes = new Map<MemberId, RaftObserved>();
  /** Entry i + 1 at position i: the entries that any member has applied. */
  readonly #log: Entry[] = [];
  /** By index: a digest of what the entry changed. */
  readonly #digests = new Map<number, number>();
  /** By term and index: the entry written there, and the time of its first write. */
  readonly #written = new Map<string, { readonly text: string; readonly atMs: number }>();
  readonly writeHistory = new WriteHistoryChecks(() => this.nowMs());
  readonly states = new StateChecks(this, (host) => this.writeHistory.check(host));
  readonly leaseSteps = new LeaseSteps(this);
  #bootstrapIndex = 0;
  #steps = 0;
  readonly #canceledWrites = new CanceledWrites();
  /** By revision: when the first member applied it. */
  readonly #appliedMs: number[] = [];
  #observedLogs: readonly RaftObserved[] = [];
  #checks = 0;
  #term = 0;
  /** The number of leader snapshots that members have installed. */
  received = 0;

  override get lastIndex(): number {
    return this.#log.length;
  }

  override leaseMs(seconds: number): number {
    return (seconds * 1000) / clockRateMax;
  }

  override get revisionMin(): number {
    return this.revision;
  }

  override get term(): number {
    return this.#term;
  }

  override isAuthoritative(term: number, requestTerm: number): boolean {
    return term === this.#term && requestTerm === this.#term;
  }

  override onCallOpened(number: number, host: SimHost, call: SimCall): void {
    this.#canceledWrites.onCallOpened(number, host, call);
  }

  get committed(): number {
    return this.raft.committed;
  }

  now(): Moment {
    return { step: ++this.#steps, atMs: this.nowMs() };
  }

  /** The term of an entry that has been applied. */
  termAt(index: number): number | undefined {
    return this.#log[index - 1]?.term;
  }

  leadersTermAt(leader: MemberId, term: number, index: number): number | undefined {
    const raft = this.#nodes.get(leader)?.node.raft;
    const found = raft?.term === term ? raft.log.term(index) : undefined;
    return typeof found === 'number' ? found : undefined;
  }

  writtenMsOf(index: number): number {
    return this.#written.get(keyOf({ term: this.termAt(index) ?? 0, index }))?.atMs ?? this.nowMs();
  }

  appliedMsOf(revision: number): number {
    return this.#appliedMs[revision] ?? 0;
  }

  viewOf(id: MemberId): MemberView {
    const view = this.#views.get(id) ?? new MemberView(this, id);
    this.#views.set(id, view);
    return view;
  }

  /** Records the entries that all initial members start with. */
  bootstrap(entries: readonly Entry[]): void {
    this.raft.bootstrap(entries);
    this.#bootstrapIndex ||= entries.length;
  }

  /** Records a forced start that has replaced these entries with a snapshot, and raised the revision by `amount`. */
  onRaised(entries: readonly Entry[], amount: number): void {
    this.raft.bootstrap(entries.filter(({ index }) => index > this.raft.committed));
    for (const entry of entries) if (entry.index > this.#log.length) this.#commit(entry);
    this.model.raiseRevision(amount);
  }

  onStart(host: SimHost): void {
    const { member, storage, node } = host.assembled;
    const view = this.viewOf(host.id);
    view.applied = member.applied;
    view.storage = storage;
    assert(member.applied <= this.#log.length, () => `a member begins at ${member.applied}, and nobody has been there`);
    this.raft.restarted(host.id);
    this.states.onStart(host);
    this.#checkConfig(host);
    this.#installStepChecks(host, view);
    this.#nodes.set(host.id, { id: host.id, node: node, storage });
    this.#observedLogs = [...this.#nodes.values()].flatMap((observed) => [
      observed,
      ...this.viewOf(observed.id).lostLogs.map((lost) => ({ ...observed, storage: lost })),
    ]);
  }

  #installStepChecks(host: SimHost, view: MemberView): void {
    const raft = new RaftSteps(host.assembled.node.raft, view.durable, this);
    view.steps = { raft, reads: new ReadSteps(host, raft, this) };
    this.leaseSteps.attach(host, raft);
    const { received } = host;
    host.received = (message) => {
      raft.onReceive(message);
      received.call(host, message);
    };
  }

  /** Runs the checks after each step of `host`. */
  check(host: SimHost): void {
    const observed = this.#nodes.get(host.id);
    if (observed === undefined) return;
    const [{ committed }, { steps }] = [this.raft, this.viewOf(host.id)];
    this.raft.check(observed, this.#observedLogs, this.#checks++ % fullCheckInterval === 0);
    steps?.raft.check(committed);
    const { raft } = observed.node;
    if (raft.role === 'leader') this.#term = Math.max(this.#term, raft.term);
    this.catchUp(host);
    steps?.reads.check();
    this.writeHistory.noteClock(host);
    this.states.poll(host);
    this.#canceledWrites.check(host);
  }

  onWrite(id: MemberId, entry: Entry): void {
    const key = keyOf(entry);
    const text = entryText(entry);
    const before = this.#written.get(key);
    if (before !== undefined) return assertEq(`entry ${key} as member ${id.toString(16)} writes it`, text, before.text);
    this.#written.set(key, { text, atMs: this.nowMs() });
    this.#canceledWrites.onProposed(entry);
  }

  /** Lets these entries replace others of the same term and index, as etcd's `--force-new-cluster` does. */
  allowRewrite(entries: readonly Entry[]): void {
    for (const entry of entries) this.#written.delete(keyOf(entry));
  }

  checkWritten(id: MemberId, entry: Entry): void {
    const found = this.#written.get(keyOf(entry))?.text;
    assertEq(`entry ${keyOf(entry)} as member ${id.toString(16)} finds it`, entryText(entry), found ?? 'nothing');
  }

  onSend(from: MemberId, message: Message): void {
    const observed = this.#nodes.get(from);
    if (observed === undefined) return;
    this.raft.checkSend(observed, message);
    this.viewOf(from).steps?.raft.onSend(message);
    const { type, reject, term, to } = message;
    if (type === messageType.prop) for (const entry of message.entries) this.#canceledWrites.onProposed(entry);
    if (type === messageType.voteResp && !reject) this.viewOf(from).voted = { term, vote: to };
    if (type === messageType.vote || (type === messageType.voteResp && !reject)) this.#checkCaughtUp(observed);
  }

  /** Checks that a member that votes has recovered all the committed entries that it lost to log damage. */
  #checkCaughtUp({ id, node }: RaftObserved): void {
    const { log } = node.raft;
    for (const lost of this.viewOf(id).lostLogs) {
      let index = Math.min(lost.lastIndex(), this.#log.length);
      while (index >= lost.firstIndex() && lost.term(index) !== this.#log[index - 1]?.term) index--;
      assert(
        index < log.firstIndex() || log.matches(index, this.#log[index - 1]?.term ?? 0),
        () => `member ${id.toString(16)} takes part in an election without the committed entry ${index}`,
      );
    }
  }

  override catchUp(host: SimHost): void {
    this.#catchUpApplied(host);
    this.#catchUpPartial(host);
  }

  /** Adds a halted member's partly applied entry to the model, because watchers may have seen its revision. */
  #catchUpPartial({ id, assembled: { member, mode, store } }: SimHost): void {
    if (mode.current !== 'halted' || member.applied !== this.#log.length || store.revision <= this.revision) return;
    const entry = this.viewOf(id).written[member.applied + 1];
    if (entry !== undefined && entry.index <= this.raft.committed) this.#commit(entry);
  }

  #catchUpApplied(host: SimHost): void {
    const view = this.viewOf(host.id);
    const { applied } = host.assembled.member;
    if (applied === view.applied) return;
    if (view.received > view.applied && applied >= view.received) {
      this.received++;
      assert(
        this.#log[view.received - 1]?.term === view.receivedTerm,
        () => `a snapshot at ${view.received} holds what nobody has applied`,
      );
      view.applied = view.received;
      view.deferredLearners.clear();
      // The entries after the snapshot may have been applied in the same turn, the last one in part.
      const last = host.assembled.member.isApplying ? applied + 1 : applied;
      for (const index of view.digests.keys()) if (index <= view.received || index > last) view.digests.delete(index);
    }
    for (let index = view.applied + 1; index <= applied; index++) this.#checkApply(view, index);
    view.applied = applied;
    this.#checkConfig(host);
  }

  #checkApply(view: MemberView, index: number): void {
    const who = view.id.toString(16);
    const entry = view.written[index];
    assert(entry !== undefined, () => `member ${who} applies ${index}, which it never wrote`);
    if (entry === undefined) return;
    const { lastIndex, hardState } = view.durable;
    const stored = entry.type === entryType.normal ? lastIndex : hardState.commit;
    assert(index <= stored, () => `member ${who} applies entry ${index}, and its log is durable only up to ${stored}`);
    const known = this.#log[index - 1];
    if (known === undefined) this.#commit(entry);
    else
      assertEq(
        `entry ${index} as member ${who} applies it`,
        `${entry.term} ${entryText(entry)}`,
        `${known.term} ${entryText(known)}`,
      );
    const digest = view.digests.get(index) ?? 0;
    view.digests.delete(index);
    const expected = this.#digests.get(index);
    if (expected === undefined) return void this.#digests.set(index, digest);
    if (digest === expected) return;
    const isBeforeJoin = !this.model.members.at(index).members.some(({ id }) => id === view.id);
    if (!view.deferredLearners.explain(entry, { found: digest, expected }, isBeforeJoin))
      assertEq(`what entry ${index} changes on member ${who}`, String(digest), String(expected));
  }

  #commit(entry: Entry): void {
    const { index } = entry;
    assertEq('index of an entry applied', String(index), String(this.#log.length + 1));
    this.#log.push(entry);
    const request = decodeRequest(entry);
    if (request !== undefined) this.recordEntry(index, request, this.writtenMsOf(index));
    this.model.apply(entry);
    this.#appliedMs[this.revision] ??= this.nowMs();
    this.writeHistory.onCommit(this.revision, request);
  }

  /** Checks that Raft's configuration matches the model's membership. */
  #checkConfig({ id, assembled }: SimHost): void {
    const { member, node } = assembled;
    // Raft has a snapshot's configuration before the member has installed its state.
    const position = Math.max(member.applied, node.raft.log.firstIndex() - 1);
    const [view, { configuration }] = [this.viewOf(id), node.raft.tracker];
    const membership = this.model.members.at(position);
    // An initial member starts with the full configuration.
    if (position < this.#bootstrapIndex || (view.compared[0] === configuration && view.compared[1] === membership))
      return;
    view.compared = [configuration, membership];
    // Once the member has published itself, nothing is deferred any more.
    const isJoining = !assembled.members.hasPublished(id);
    const members = membership.members.filter((each) => !(isJoining && view.deferredLearners.has(each.id)));
    checkVoters(`configuration of member ${id.toString(16)} at ${position}`, configuration, { ...membership, members });
  }
}
