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
import type { ThreadTime } from '../../base/thread-time.js';
import { Unservable } from '../../base/unservable.js';
import type { RawNode } from '../../raft/raw-node.js';
import type { InternalRaftRequest } from '../../wire/messages/raft-request.js';
import { type Entry, entryType, type Message } from '../../wire/raftpb/types.js';
import type { ConfChangeProposals } from '../proposals/conf-change-proposals.js';
import type { Proposals } from '../proposals/proposals.js';
import type { RequestIds } from '../proposals/request-ids.js';
import type { Applier } from './applier.js';
import type { ApplyTimes } from './apply-times.js';

export interface CommittedEntriesParts {
  readonly applier: Applier;
  readonly thread: ThreadTime;
  readonly hub: { readonly isLiveBehind: boolean };
  readonly node: RawNode;
  readonly ids: RequestIds;
  readonly proposals: Proposals;
  readonly confChanges: ConfChangeProposals;
  readonly times: ApplyTimes;
  /** The first entry of a leader's term was applied. */
  readonly termBegan: (term: number) => void;
  /** A request was refused when it was applied, because no space was left. */
  readonly appliedWithoutRoom: () => void;
  /** A membership change was applied. */
  readonly membersChanged: () => void;
  /** A request about users, roles or tokens was applied. Its client's next call may depend on it, at any member. */
  readonly usersChanged: () => void;
  /** All entries of one of raft's messages are applied, and raft has been told. */
  readonly applied: () => void;
  /** An entry that took several slices is complete, and the next one has not begun. */
  readonly longEntryApplied: () => void;
  /** The entries contain something that this server version must not serve. */
  readonly refused: (cause: Unservable) => void;
}

export class CommittedEntries {
  readonly #parts: CommittedEntriesParts;
  /** The entries that wait to be applied, in the messages in which raft delivered them. */
  readonly #messages: Message[] = [];
  /** The next entry of the first message, and whether it is partly applied. */
  #next = 0;
  #isBegun = false;
  #waiting: (() => void)[] = [];
  #isDelivering = false;

  readonly #awaited = (idHi: number, idLo: number) => {
    const id = this.#parts.ids.suffixOf(idHi, idLo);
    return id >= 0 && this.#parts.proposals.has(id);
  };

  constructor(parts: CommittedEntriesParts) {
    this.#parts = parts;
  }

  /** True if all entries that were added are applied. */
  get isIdle(): boolean {
    return this.#messages.length === 0;
  }

  /** The request whose outcome is being delivered to its waiter right now. */
  get delivering(): InternalRaftRequest | undefined {
    return this.#isDelivering ? this.#parts.applier.request : undefined;
  }

  /** How long that request took to apply. */
  get deliveringMs(): number {
    return this.#parts.times.tookMs;
  }

  /** The first slice is applied at once, unless writes could then outrun their watchers. The scheduler runs the rest. */
  add(message: Message): void {
    const isNext = this.isIdle;
    this.#messages.push(message);
    if (isNext && !this.#parts.hub.isLiveBehind) this.applySome();
  }

  /** Applies one slice. */
  applySome(): void {
    const { applier, times, thread, refused } = this.#parts;
    const outer = thread.enter('apply');
    if (!applier.isPartlyApplied) times.begin();
    applier.budget.renew();
    try {
      this.#run();
    } catch (cause) {
      if (!(cause instanceof Unservable)) throw cause;
      refused(cause);
    }
    thread.enter(outer);
  }

  /** Runs `then` once all committed entries are applied: now, or in a later turn. */
  whenIdle(then: () => void): void {
    if (this.isIdle) then();
    else this.#waiting.push(then);
  }

  /** Finishes an entry that is partly applied. All others are applied after the next start. */
  end(): void {
    this.#parts.applier.budget.left = Number.POSITIVE_INFINITY;
    const entry = this.#messages[0]?.entries[this.#next];
    while (this.#isBegun) {
      check(entry !== undefined, 'a partly applied entry is still in the queue');
      this.#isBegun = !this.#resume(entry);
    }
    this.#messages.length = 0;
  }

  #run(): void {
    const { applier, node, applied } = this.#parts;
    for (let message = this.#messages[0]; message !== undefined; message = this.#messages[0]) {
      for (; this.#next < message.entries.length; this.#next++) {
        if (!this.#isBegun && applier.budget.left <= 0) return;
        const entry = message.entries[this.#next] as Entry;
        this.#isBegun = !(this.#isBegun ? this.#resume(entry) : this.#apply(entry));
        if (this.#isBegun) return;
      }
      this.#messages.shift();
      this.#next = 0;
      for (const response of message.responses) node.step(response);
      applied();
    }
    const waiting = this.#waiting;
    this.#waiting = [];
    for (const then of waiting) then();
  }

  /** Applies the next slice of a partly applied entry. Returns true if that was its last. */
  #resume(entry: Entry): boolean {
    const isComplete = this.#settle(entry, this.#parts.applier.resume());
    if (isComplete) this.#parts.longEntryApplied();
    return isComplete;
  }

  /** Returns false if the entry needs more slices. */
  #apply(entry: Entry): boolean {
    const { applier, node, termBegan } = this.#parts;
    if (entry.data.length > 0 || entry.type !== entryType.normal) {
      return this.#settle(entry, applier.apply(entry, node, this.#awaited));
    }
    applier.skip(entry);
    termBegan(entry.term);
    return true;
  }

  #settle(entry: Entry, outcome: Outcome | undefined): boolean {
    if (outcome === undefined) return false;
    const { applier, ids, times, confChanges, appliedWithoutRoom } = this.#parts;
    const id = ids.suffixOf(applier.idHi, applier.idLo);
    const success = outcome.kind !== 'refused' || outcome.error === 'compacted';
    if (applier.field !== 0) times.applied(applier.field, success, applier.request, outcome);
    if (applier.field >= requestField.authEnable && applier.field < requestField.clusterVersionSet)
      this.#parts.usersChanged();
    if (entry.type !== entryType.normal) {
      this.#parts.membersChanged();
      confChanges.applied(id, outcome);
    } else if (id >= 0) this.#deliver(id, outcome, success);
    if (outcome.kind === 'refused' && outcome.error === 'noSpace') appliedWithoutRoom();
    return true;
  }

  #deliver(id: number, outcome: Outcome, success: boolean): void {
    const { applier, proposals, times } = this.#parts;
    this.#isDelivering = true;
    const startedMs = proposals.applied(id, outcome);
    this.#isDelivering = false;
    if (startedMs >= 0) times.answered(applier.field, success, startedMs);
  }
}
