/**
 * Merges the messages that raft sends in one turn. A follower gets its entries in one message, and the leader gets one
 * acknowledgement.
 *
 * Raft creates a message for each event, such as a proposed batch or a new commit index. Merging them does not change
 * their meaning: consecutive entries can share a message, the newest commit index includes the earlier ones, and an
 * acknowledged entry implies all entries before it.
 */
import { payloadSizeOf } from '../../raft/entry-size.js';
import { type Message, messageType } from '../../wire/raftpb/types.js';

/** Approximate size limit of an append message. Raft's own messages have the same limit. */
const appendBytesMax = 1 << 20;

export class Outbox {
  readonly #send: (message: Message) => void;
  #appends: Message[] = [];
  #acknowledgements: Message[] = [];

  constructor(send: (message: Message) => void) {
    this.#send = send;
  }

  add(message: Message): void {
    if (message.type === messageType.app) this.#addAppend(message);
    else if (message.type === messageType.appResp && !message.reject) this.#addAcknowledgement(message);
    else this.#send(message);
  }

  /** Sends the messages that were held back. */
  flush(): void {
    if (this.#appends.length > 0) {
      const appends = this.#appends;
      this.#appends = [];
      for (const message of appends) this.#send(message);
    }
    if (this.#acknowledgements.length > 0) {
      const acknowledgements = this.#acknowledgements;
      this.#acknowledgements = [];
      for (const message of acknowledgements) this.#send(message);
    }
  }

  #addAppend(message: Message): void {
    const before = this.#appends.findLast(({ to }) => to === message.to);
    if (before === undefined || !canMerge(message, before)) {
      this.#appends.push(message);
      return;
    }
    if (before.entries.length === 0) before.entries = message.entries;
    else if (message.entries.length > 0) before.entries = before.entries.concat(message.entries);
    before.commit = Math.max(before.commit, message.commit);
  }

  #addAcknowledgement(message: Message): void {
    const before = this.#acknowledgements.find(({ to, term }) => to === message.to && term === message.term);
    if (before === undefined) this.#acknowledgements.push(message);
    else before.index = Math.max(before.index, message.index);
  }
}

function canMerge(message: Message, before: Message): boolean {
  if (message.term !== before.term || message.index !== before.index + before.entries.length) return false;
  if (message.entries.length === 0 || before.entries.length === 0) return true;
  return payloadSizeOf(before.entries) + payloadSizeOf(message.entries) <= appendBytesMax;
}
