/**
 * Committed entries that wait to be applied, in the messages in which raft delivered them. They are applied in
 * slices, because there may be many and a single one may take long.
 */
import { check } from '../../base/check.js';
import type { Entry, Message } from '../../wire/raftpb/types.js';

export interface ApplyQueueParts {
  /** Applies an entry, or its first slice. Returns false if the entry needs more slices, which `resume` then applies. */
  readonly apply: (entry: Entry) => boolean;
  readonly resume: (entry: Entry) => boolean;
  /** Called when all entries of a message are applied. */
  readonly applied: (message: Message) => void;
  /** Whether the budget of the current slice is spent. */
  readonly isSpent: () => boolean;
}

export class ApplyQueue {
  readonly #parts: ApplyQueueParts;
  readonly #messages: Message[] = [];
  /** The next entry of the first message, and whether it is partly applied. */
  #next = 0;
  #isBegun = false;
  #waiting: (() => void)[] = [];

  constructor(parts: ApplyQueueParts) {
    this.#parts = parts;
  }

  get isIdle(): boolean {
    return this.#messages.length === 0;
  }

  add(message: Message): void {
    this.#messages.push(message);
  }

  /** Applies one slice. */
  run(): void {
    for (let message = this.#messages[0]; message !== undefined; message = this.#messages[0]) {
      for (; this.#next < message.entries.length; this.#next++) {
        if (!this.#isBegun && this.#parts.isSpent()) return;
        this.#isBegun = !this.#advance(message.entries[this.#next] as Entry);
        if (this.#isBegun) return;
      }
      this.#messages.shift();
      this.#next = 0;
      this.#parts.applied(message);
    }
    const waiting = this.#waiting;
    this.#waiting = [];
    for (const then of waiting) then();
  }

  #advance(entry: Entry): boolean {
    return this.#isBegun ? this.#parts.resume(entry) : this.#parts.apply(entry);
  }

  /** Finishes an entry that is partly applied, and drops all others. They are applied after the next start. */
  end(): void {
    const entry = this.#messages[0]?.entries[this.#next];
    while (this.#isBegun) {
      check(entry !== undefined, 'a partly applied entry is still in the queue');
      this.#isBegun = !this.#parts.resume(entry);
    }
    this.#messages.length = 0;
  }

  /** Runs `then` once all committed entries are applied: now, or at the end of a later slice. */
  whenIdle(then: () => void): void {
    if (this.isIdle) then();
    else this.#waiting.push(then);
  }
}
