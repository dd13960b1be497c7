/**
 * The input of one connection, which is handled in its own order when the `InputPacer` has time for it.
 *
 * Only a read tells that a socket has input, and whether that is small. So what has been read is held here. Once that
 * is no longer small, the socket is stopped, and the rest stays in the kernel. Large input then advances by one read
 * each time that its turn comes.
 */
import type { Account } from './budget.js';
import { type InputKind, type InputPacer, resumeMs, type WaitingInput } from './input-pacer.js';

/** Less than this is small input. The limit on connections accounts for holding this much. */
export const smallInputBytes = 4096;

/** What it counts as to resume a socket whose last read could not be held. Its next one may be handled at once too. */
const unheldReadMs = 5 * resumeMs;

export interface InputSource<Chunk> {
  /** Processes a chunk. With `isLatest`, nothing has been read since, so the source may append what follows. */
  handle(chunk: Chunk, isLatest: boolean): void;
  /** Returns a copy that outlasts the next read. */
  retain(chunk: Chunk): Chunk;
  stop(): void;
  start(): void;
}

export class PacedInput<Chunk extends { readonly length: number }> implements WaitingInput {
  /** How often the input has been served after waiting. */
  servedCount = 0;
  readonly #pacer: InputPacer;
  readonly #source: InputSource<Chunk>;
  readonly #account: Account;
  #waitsAs: InputKind | undefined = undefined;
  #isStopped = false;
  #isOutputWaiting = false;
  #held: Chunk[] = [];
  #heldBytes = 0;

  constructor(pacer: InputPacer, source: InputSource<Chunk>, account: Account) {
    this.#pacer = pacer;
    this.#source = source;
    this.#account = account;
  }

  /** While this is true, the connection waits for the server, and not for its client. */
  get isWaiting(): boolean {
    return this.#waitsAs !== undefined || this.#isOutputWaiting;
  }

  /**
   * Calls `write` in the connection's turn, after its socket has drained. TLS reports that without a poll in between, so
   * fast readers would otherwise keep the thread until they have everything.
   */
  drained(write: () => void): void {
    if (this.#isOutputWaiting) return;
    const kind = this.#account.renewsLeases ? 'renewingBulk' : 'output';
    if (this.#pacer.admits(kind)) return write();
    this.#isOutputWaiting = true;
    const serve = (): undefined => {
      this.#isOutputWaiting = false;
      this.servedCount++;
      write();
    };
    this.#pacer.enqueue(kind, { serve });
  }

  received(chunk: Chunk): void {
    const bytes = this.#heldBytes + chunk.length;
    const isLarge = bytes >= smallInputBytes || this.#isStopped;
    const { renewsLeases } = this.#account;
    const kind = isLarge ? (renewsLeases ? 'renewingBulk' : 'large') : renewsLeases ? 'renewing' : 'small';
    if (this.#waitsAs === undefined && this.#pacer.admits(kind)) return this.#source.handle(chunk, true);
    // A TLS read cannot be kept small. Without memory to hold it, it makes this turn longer, but is the socket's last.
    const mayHold = bytes <= smallInputBytes || !this.#account.budget.isTight;
    if (isLarge) this.#source.stop();
    this.#isStopped = isLarge;
    this.#wait(kind);
    if (mayHold) return this.#hold(chunk);
    this.#handleHeld(false);
    this.#source.handle(chunk, false);
  }

  #wait(kind: InputKind): void {
    if (this.#waitsAs !== undefined && this.#waitsAs !== kind) this.#pacer.remove(this.#waitsAs, this);
    this.#waitsAs = kind;
    this.#pacer.enqueue(kind, this);
  }

  #hold(chunk: Chunk): void {
    this.#held.push(this.#source.retain(chunk));
    this.#setHeld(this.#heldBytes + chunk.length);
  }

  #setHeld(bytes: number): void {
    this.#account.add(Math.max(bytes, smallInputBytes) - Math.max(this.#heldBytes, smallInputBytes));
    this.#heldBytes = bytes;
  }

  #handleHeld(isLatest: boolean): void {
    const held = this.#held;
    this.#held = [];
    this.#setHeld(0);
    for (const [i, chunk] of held.entries()) this.#source.handle(chunk, isLatest && i === held.length - 1);
  }

  /** Also called when the client has closed its side, because its last bytes must come before that news. */
  serve(): number {
    const kind = this.#waitsAs;
    if (kind === undefined) return 0;
    this.#pacer.remove(kind, this);
    this.#waitsAs = undefined;
    this.servedCount++;
    const wasStopped = this.#isStopped;
    this.#isStopped = false;
    if (wasStopped) this.#source.start();
    const countedMs = this.#held.length === 0 ? unheldReadMs : wasStopped ? resumeMs : 0;
    this.#handleHeld(true);
    return countedMs;
  }
}
