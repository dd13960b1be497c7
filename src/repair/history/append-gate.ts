/**
 * Holds a leader's appends and read confirmations until its history has been compared with this member's. Raft compares
 * only terms and indexes, so it would add another history's entries to this member's, and then serve the mixture.
 *
 * Contract: after `close`, nothing passes until the leader has responded to the history check, or has shown the last
 * request that this member has committed. It is asked for that request if it runs etcd, or does not respond in time.
 * That needs only Raft's messages, so it works wherever replication does. If the log has no request, the gate opens then.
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
  #isAsking = false;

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
    this.#isAsking = false;
  }

  open(): void {
    const held = this.#held;
    this.#held = undefined;
    for (const message of held?.values() ?? []) this.#deps.deliver(message);
  }

  /** Makes the leader send its own entry for comparison. */
  askForEntry(): void {
    if (this.#held === undefined || this.#isAsking) return;
    if (this.#wantedIndex === 0) return this.open();
    this.#isAsking = true;
    const append = this.#held.get(messageType.app);
    if (append !== undefined && this.admits(append)) this.#deps.deliver(append);
  }

  /** Returns whether a message passes. An append must have been checked against the committed entries. */
  admits(message: Message): boolean {
    if (this.#held === undefined) return true;
    const { type, commit, snapshot } = message;
    if (type === messageType.heartbeat) {
      // A leader announces a commit index only to a follower that has accepted its appends, which had to pass here.
      if (this.#isAsking && commit > 0) this.open();
      return true;
    }
    // Raft would respond to an older snapshot or append with its commit index, which the leader takes as a match.
    if (type === messageType.snap) return (snapshot?.metadata.index ?? 0) >= this.#wantedIndex;
    if (type === messageType.app && this.#isAsking) {
      this.#held.delete(type);
      return this.#opensWith(message);
    }
    this.#held.set(type, message);
    return false;
  }

  #opensWith({ from, to, term, index, entries }: Message): boolean {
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
