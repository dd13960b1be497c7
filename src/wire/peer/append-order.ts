/**
 * Restores the order of a leader's appends.
 *
 * etcd 3.7 sends the messages of one turn in reverse (`processMessages` in its raft loop): of appends 10, 11 and 12,
 * the last arrives first. Raft would reject it, and the leader would go back to probing where the logs diverge and
 * resend everything. So an append that leaves a gap waits briefly for the ones that belong before it.
 */
import type { Message } from '../raftpb/types.js';

/** Flush beyond this many buffered appends. It exceeds a leader's in-flight limit, so an append was lost. */
const waitingMax = 512;

export class AppendOrder {
  /** Appends after a gap, in order of their index. */
  #waiting: Message[] = [];
  /** Index of the last entry of this term that was delivered. */
  #lastIndex = 0;
  #term = -1;
  readonly #deliver: (message: Message) => void;

  constructor(deliver: (message: Message) => void) {
    this.#deliver = deliver;
  }

  get waiting(): number {
    return this.#waiting.length;
  }

  add(message: Message): void {
    const isNewTerm = message.term !== this.#term;
    if (isNewTerm && this.#waiting.length > 0) this.flush();
    if (!isNewTerm && message.index > this.#lastIndex) this.#enqueue(message);
    else {
      this.#deliverOne(message);
      this.#deliverContiguous();
    }
  }

  /** Gives up on the missing appends, and delivers all buffered ones. */
  flush(): void {
    const waiting = this.#waiting;
    this.#waiting = [];
    for (const message of waiting) this.#deliverOne(message);
  }

  #deliverOne(message: Message): void {
    const end = message.index + message.entries.length;
    this.#lastIndex = message.term === this.#term ? Math.max(this.#lastIndex, end) : end;
    this.#term = message.term;
    this.#deliver(message);
  }

  #deliverContiguous(): void {
    let delivered = 0;
    for (const message of this.#waiting) {
      if (message.index > this.#lastIndex) break;
      delivered++;
      this.#deliverOne(message);
    }
    if (delivered > 0) this.#waiting.splice(0, delivered);
  }

  /**
   * Inserts by index. The scan starts at the front, where reversed appends belong. On a tie, the append with fewer
   * entries goes first, because it was sent earlier.
   */
  #enqueue(message: Message): void {
    const waiting = this.#waiting;
    let at = 0;
    while (at < waiting.length && comesBefore(waiting[at] as Message, message)) at++;
    waiting.splice(at, 0, message);
    if (waiting.length > waitingMax) this.flush();
  }
}

function comesBefore(a: Message, b: Message): boolean {
  return a.index < b.index || (a.index === b.index && a.entries.length < b.entries.length);
}
