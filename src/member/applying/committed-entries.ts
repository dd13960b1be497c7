/**
 * Applies committed entries in slices, measures how long they take, and delivers their outcomes to the waiters. There
 * may be many entries, and a single one may take long.
 *
 *     raft's apply message -> queue, in slices -> `Applier` -> outcome -> waiter
 *
 * Rule: a waiter gets its outcome as soon as its entry is applied on this member, before the next entry is applied.
 */
import type { Outcome } from '../../apply/outcome.js';
import { requestField } from '../../apply/request-field.js';
import { check } from '../../base/check.js';
import { Unservable } from '../../base/storage/unservable.js';
import type { ThreadTime } from '../../base/tasks/thread-time.js';
import type { RawNode } from '../../raft/raw-node.js';
import type { InternalRaftRequest } from '../../wire/messages/raft-request.js';
import { type Entry, entryType, type Message } from '../../wire/raftpb/types.js';
import type { ConfChangeProposals } from '../proposals/conf-change-proposals.js';
import type { Proposals } from '../proposals/proposals.js';
import type { RequestIds } from '../proposals/request-ids.js';
import type { Applier } from './applier.js';
import type { ApplyTimes } from './apply-times.js';

export interface CommittedEntriesDeps {
  readonly applier: Applier;
  readonly thread: ThreadTime;
  readonly hub: { readonly isLiveBehind: boolean };
  readonly node: RawNode;
  readonly ids: RequestIds;
  readonly proposals: Proposals;
  readonly confChanges: ConfChangeProposals;
  readonly times: ApplyTimes;
  /** The first entry of a leader's term was applied. */
  readonly onTermStarted: (term: number) => void;
  /** A request was rejected when it was applied, because no space was left. */
  readonly onNoSpace: () => void;
  /** A membership change was applied. */
  readonly onMembersChanged: () => void;
  /** An auth request was applied. The client's next call, to any member, may depend on it. */
  readonly onAuthChanged: () => void;
  /** All entries of one of raft's messages are applied, and raft has been notified. */
  readonly applied: () => void;
  /** An entry that took several slices is complete, and the next one has not started. */
  readonly onLongEntryApplied: () => void;
  /** The entries contain something that this server version must not serve. */
  readonly onUnservable: (cause: Unservable) => void;
}

export class CommittedEntries {
  readonly #deps: CommittedEntriesDeps;
  /** Raft's apply messages whose entries are not all applied yet. */
  readonly #messages: Message[] = [];
  /** The offset of the next entry to apply in the first message. */
  #entryOffset = 0;
  #isPartlyApplied = false;
  #idleCallbacks: (() => void)[] = [];
  #isDelivering = false;

  readonly #hasWaiter = (idHi: number, idLo: number) => {
    const id = this.#deps.ids.suffixOf(idHi, idLo);
    return id >= 0 && this.#deps.proposals.has(id);
  };

  constructor(deps: CommittedEntriesDeps) {
    this.#deps = deps;
  }

  /** True if all entries that were added are applied. */
  get isIdle(): boolean {
    return this.#messages.length === 0;
  }

  /** The request whose outcome is being delivered to its waiter right now. */
  get delivering(): InternalRaftRequest | undefined {
    return this.#isDelivering ? this.#deps.applier.request : undefined;
  }

  /** How long the last request took to apply. */
  get lastApplyMs(): number {
    return this.#deps.times.tookMs;
  }

  /** Queues entries. Applies the first slice at once, unless watchers are lagging. The scheduler runs the rest. */
  add(message: Message): void {
    const isNext = this.isIdle;
    this.#messages.push(message);
    if (isNext && !this.#deps.hub.isLiveBehind) this.applySlice();
  }

  applySlice(): void {
    const { applier, times, thread, onUnservable } = this.#deps;
    const outer = thread.enter('apply');
    if (!applier.isPartlyApplied) times.start();
    applier.budget.renew();
    try {
      this.#run();
    } catch (cause) {
      if (!(cause instanceof Unservable)) throw cause;
      onUnservable(cause);
    }
    thread.enter(outer);
  }

  /** Runs `callback` once all committed entries are applied: now, or in a later turn. */
  whenIdle(callback: () => void): void {
    if (this.isIdle) callback();
    else this.#idleCallbacks.push(callback);
  }

  /** Finishes an entry that is partly applied. All others are applied after the next start. */
  end(): void {
    this.#deps.applier.budget.left = Number.POSITIVE_INFINITY;
    const entry = this.#messages[0]?.entries[this.#entryOffset];
    while (this.#isPartlyApplied) {
      check(entry !== undefined, 'a partly applied entry is still in the queue');
      this.#isPartlyApplied = !this.#resume(entry);
    }
    this.#messages.length = 0;
  }

  #run(): void {
    const { applier, node, applied } = this.#deps;
    for (let message = this.#messages[0]; message !== undefined; message = this.#messages[0]) {
      for (; this.#entryOffset < message.entries.length; this.#entryOffset++) {
        if (!this.#isPartlyApplied && applier.budget.left <= 0) return;
        const entry = message.entries[this.#entryOffset] as Entry;
        this.#isPartlyApplied = !(this.#isPartlyApplied ? this.#resume(entry) : this.#apply(entry));
        if (this.#isPartlyApplied) return;
      }
      this.#messages.shift();
      this.#entryOffset = 0;
      for (const response of message.responses) node.step(response);
      applied();
    }
    const waiting = this.#idleCallbacks;
    this.#idleCallbacks = [];
    for (const callback of waiting) callback();
  }

  /** Applies the next slice of a partly applied entry. Returns true if the entry is complete. */
  #resume(entry: Entry): boolean {
    const isComplete = this.#settle(entry, this.#deps.applier.resume());
    if (isComplete) this.#deps.onLongEntryApplied();
    return isComplete;
  }

  /** Returns false if the entry needs more slices. */
  #apply(entry: Entry): boolean {
    const { applier, node, onTermStarted } = this.#deps;
    if (entry.data.length > 0 || entry.type !== entryType.normal) {
      return this.#settle(entry, applier.apply(entry, node, this.#hasWaiter));
    }
    applier.skip(entry);
    onTermStarted(entry.term);
    return true;
  }

  #settle(entry: Entry, outcome: Outcome | undefined): boolean {
    if (outcome === undefined) return false;
    const { applier, ids, times, confChanges, onNoSpace } = this.#deps;
    const id = ids.suffixOf(applier.idHi, applier.idLo);
    const success = outcome.kind !== 'rejected' || outcome.error === 'compacted';
    if (applier.field !== 0) times.applied(applier.field, success, applier.request, outcome);
    const isAuthRequest = applier.field >= requestField.authEnable && applier.field < requestField.clusterVersionSet;
    if (isAuthRequest) this.#deps.onAuthChanged();
    if (entry.type !== entryType.normal) {
      this.#deps.onMembersChanged();
      confChanges.applied(id, outcome);
    } else if (id >= 0) this.#deliver(id, outcome, success);
    if (outcome.kind === 'rejected' && outcome.error === 'noSpace') onNoSpace();
    return true;
  }

  #deliver(id: number, outcome: Outcome, success: boolean): void {
    const { applier, proposals, times } = this.#deps;
    this.#isDelivering = true;
    const startedMs = proposals.applied(id, outcome);
    this.#isDelivering = false;
    if (startedMs >= 0) times.responded(applier.field, success, startedMs);
  }
}
