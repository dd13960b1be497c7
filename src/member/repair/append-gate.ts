/**
 * Holds a leader's appends and read confirmations until its history has been compared with this member's. Raft compares
 * only terms and indexes, so it would add another history's entries to this member's, and then serve the mixture.
 *
 * Contract: after `close`, nothing passes until the leader has responded to the history check, or has shown the entries
 * that this member has committed. A leader that does neither within `closedTicksMax` is followed anyway, as in etcd.
 */
import { newMessage } from '../../raft/message.js';
import { type Message, messageType } from '../../wire/raftpb/types.js';

/** 2 s by default. The limit is in ticks, so that the time in which this member is paused does not count. */
const closedTicksMax = 20;

export interface AppendGateDeps {
  send(message: Message): void;
  /** Receives a held message again. */
  deliver(message: Message): void;
}

export class AppendGate {
  readonly #deps: AppendGateDeps;
  /** The newest message of each type. The leader sends older appends again. Undefined while the gate is open. */
  #held: Map<Message['type'], Message> | undefined;
  #closedTicks = 0;
  /** Set if the leader cannot compare histories: the committed entry that its append must include. */
  #wantedIndex: number | undefined;

  constructor(deps: AppendGateDeps) {
    this.#deps = deps;
  }

  get isOpen(): boolean {
    return this.#held === undefined;
  }

  /** Closing again does not extend the limit, so that a link that keeps failing cannot stop replication. */
  close(): void {
    if (this.#held === undefined) this.#closedTicks = 0;
    this.#held = new Map();
    this.#wantedIndex = undefined;
  }

  open(): void {
    const held = this.#held;
    this.#held = undefined;
    for (const message of held?.values() ?? []) this.#deps.deliver(message);
  }

  /** Makes an etcd leader, which knows no history check, send its own entry at `index` for comparison. */
  askForEntry(index: number): void {
    if (this.#held === undefined) return;
    if (index === 0) return this.open();
    this.#wantedIndex = index;
    const append = this.#held.get(messageType.app);
    if (append !== undefined && this.admits(append)) this.#deps.deliver(append);
  }

  /** Returns whether a message passes. An append must have been checked against the committed entries. */
  admits(message: Message): boolean {
    if (this.#held === undefined) return true;
    const { type, from, to, term, index, commit } = message;
    const wanted = this.#wantedIndex;
    if (type === messageType.heartbeat) {
      // A leader announces a commit index only to a follower that has accepted its appends, which had to pass here.
      if (wanted !== undefined && commit > 0) this.open();
      return true;
    }
    if (type === messageType.app && wanted !== undefined) {
      this.#held.delete(type);
      if (index < wanted) this.open();
      else
        this.#deps.send({
          ...newMessage(messageType.appResp, from),
          from: to,
          term,
          index,
          reject: true,
          rejectHint: wanted - 1,
        });
      return index < wanted;
    }
    this.#held.set(type, message);
    return false;
  }

  tick(): void {
    if (this.#held !== undefined && ++this.#closedTicks >= closedTicksMax) this.open();
  }
}
