/**
 * Holds a leader's appends and read confirmations until its history has been compared with this member's.
 *
 * Raft compares only terms and indexes. If empty members bootstrap the cluster a second time, their log can have the
 * same term at the same index as ours, with other requests before it. Raft would append their entries to ours, and this
 * member would serve the mixture.
 *
 * After `close`, the gate opens in one of two ways:
 *
 * - The leader responds to the history check.
 * - The leader runs etcd, or does not respond in time. The gate then rejects appends until one includes the last
 *   request that this member has committed, so that the two can be compared. That needs only Raft's messages, so it
 *   works wherever replication does.
 *
 * In the second case, a member whose log has no request has nothing to compare, and opens the gate at once.
 */
import type { MemberId } from '../../base/ids.js';
import { newMessage } from '../../raft/message.js';
import { type Message, messageType } from '../../wire/raftpb/types.js';

/** 2 s by default. The limit is in ticks, so that the time in which this member is paused does not count. */
const responseTicksMax = 20;
const reportEveryTicks = 100;

export interface AppendGateDeps {
  send(message: Message): void;
  /** Receives a held message again. */
  deliver(message: Message): void;
  /** Called now and then while a leader keeps sending appends that end before the wanted entry. */
  onUnverified(leader: MemberId, wantedIndex: number): void;
}

export class AppendGate {
  readonly #deps: AppendGateDeps;
  /** The newest message of each type. The leader sends older appends again. Undefined while the gate is open. */
  #held: Map<Message['type'], Message> | undefined;
  #closedTicks = 0;
  #reportedTicks = 0;
  /** The index of the last committed request, or 0 if the log has none. */
  #wantedIndex = 0;
  /** True if the leader cannot compare histories, so that its append must include that request. */
  #requiresWantedEntry = false;

  constructor(deps: AppendGateDeps) {
    this.#deps = deps;
  }

  get isOpen(): boolean {
    return this.#held === undefined;
  }

  /** Closing again does not extend the limit, so that a link that keeps failing cannot stop replication. */
  close(wantedIndex: number): void {
    if (this.#held === undefined) this.#closedTicks = this.#reportedTicks = 0;
    this.#held = new Map();
    this.#wantedIndex = wantedIndex;
    this.#requiresWantedEntry = false;
  }

  open(): void {
    const held = this.#held;
    this.#held = undefined;
    for (const message of held?.values() ?? []) this.#deps.deliver(message);
  }

  /** Makes the leader send its own entry for comparison. */
  askForEntry(): void {
    if (this.#held === undefined || this.#requiresWantedEntry) return;
    if (this.#wantedIndex === 0) return this.open();
    this.#requiresWantedEntry = true;
    const append = this.#held.get(messageType.app);
    if (append !== undefined && this.admits(append)) this.#deps.deliver(append);
  }

  /** Returns whether a message passes. An append must have been checked against the committed entries. */
  admits(message: Message): boolean {
    if (this.#held === undefined) return true;
    const { type, commit, snapshot } = message;
    if (type === messageType.heartbeat) {
      // A leader announces a commit index only to a follower that has accepted its appends, which had to pass here.
      if (this.#requiresWantedEntry && commit > 0) this.open();
      return true;
    }
    // Drop a snapshot that ends before the wanted entry. Raft would respond with its own commit index, and the leader
    // would take that as proof that the logs match up to there. The same goes for an append that ends too early.
    if (type === messageType.snap) return (snapshot?.metadata.index ?? 0) >= this.#wantedIndex;
    if (type === messageType.app && this.#requiresWantedEntry) {
      this.#held.delete(type);
      return this.#admitsAppend(message);
    }
    this.#held.set(type, message);
    return false;
  }

  /**
   * Opens the gate if the append includes the wanted entry. If it starts after that entry, rejects it with a hint that
   * makes the leader go back. If it ends before that entry, as one that is cut at 1 MB may, it gets no response.
   */
  #admitsAppend({ from, to, term, index, entries }: Message): boolean {
    const wanted = this.#wantedIndex;
    if (index >= wanted) {
      const response = newMessage(messageType.appResp, from);
      this.#deps.send({ ...response, from: to, term, index, reject: true, rejectHint: wanted - 1 });
    } else if (index + entries.length >= wanted) this.open();
    else if (this.#closedTicks >= this.#reportedTicks + reportEveryTicks) {
      this.#reportedTicks = this.#closedTicks;
      this.#deps.onUnverified(from, wanted);
    }
    return this.isOpen;
  }

  tick(): void {
    if (this.#held !== undefined && ++this.#closedTicks >= responseTicksMax) this.askForEntry();
  }
}
