/**
 * Asks raft for read indexes at the end of a turn, and again if no answer arrives. `reads.ts` tracks which reads wait
 * for which round.
 */
import { type Bytes, readUint32, writeUint32 } from '../../base/bytes.js';
import type { ServerCounters } from '../../base/counters.js';
import { printDuration } from '../../base/go-text.js';
import type { Logger } from '../../base/logger.js';
import type { RawNode } from '../../raft/raw-node.js';
import type { ReadState } from '../../raft/read-only.js';
import type { ErrorName } from '../../wire/errors.js';
import type { ReadWaiter } from '../ports/member-api.js';
import type { RequestIds } from '../proposals/request-ids.js';
import { confirmRead, Reads, retryMs } from './reads.js';

export interface ReadIndexingParts {
  readonly node: RawNode;
  readonly ids: RequestIds;
  readonly log: Logger;
  readonly counters: ServerCounters;
  readonly nowMs: () => number;
  readonly timeoutMs: number;
}

export class ReadIndexing {
  readonly #parts: ReadIndexingParts;
  readonly #reads = new Reads();
  /** The last question to raft. */
  #asked = 0;

  constructor(parts: ReadIndexingParts) {
    this.#parts = parts;
  }

  /** `isCurrent`: this member needs no round to know that its state is current. */
  add(waiter: ReadWaiter, isCurrent: boolean): void {
    if (isCurrent) confirmRead(waiter, this.#parts.nowMs());
    else this.#reads.add(waiter, this.#parts.nowMs());
  }

  get count(): number {
    return this.#reads.count;
  }

  /** Whether reads wait although no round is in flight. */
  get isDue(): boolean {
    return this.#reads.waiting && !this.#reads.unanswered;
  }

  /** Called at the end of a turn in which a leader is known. */
  begin(): void {
    if (!this.#reads.waiting) return;
    const nowMs = this.#parts.nowMs();
    if (!this.#reads.mayBegin(nowMs)) return;
    const id = this.#parts.ids.next();
    this.#reads.begin(id, nowMs, this.#parts.node.raft.log.committed);
    this.#ask(id);
  }

  /**
   * Repeats the question for all unanswered reads. A message may have been lost, or the leader could not answer yet.
   */
  askAgain(): void {
    if (!this.#reads.unanswered) return;
    const id = this.#parts.ids.next();
    this.#reads.askAgain(id, this.#parts.nowMs());
    this.#ask(id);
  }

  #ask(id: number): void {
    this.#asked = id;
    this.#parts.node.readIndex(this.#nameOf(id));
  }

  tick(nowMs: number, hasLeader: boolean): void {
    const { counters, log, timeoutMs } = this.#parts;
    const slow = this.#reads.expire(nowMs, timeoutMs);
    counters.slowReadIndexes += slow;
    if (slow > 0) {
      const timeout = printDuration(timeoutMs);
      log.warn('timed out waiting for read index response (local node might have slow network)', { timeout });
    }
    if (!hasLeader || !this.#reads.shouldAskAgain(nowMs)) return;
    log.warn('waiting for ReadIndex response took too long, retrying', {
      'sent-request-id': new DataView(this.#nameOf(this.#asked).buffer).getBigUint64(0),
      'retry-timeout': printDuration(retryMs),
    });
    this.askAgain();
  }

  answered({ context, index }: ReadState): void {
    const { ids, log, counters } = this.#parts;
    const id = ids.suffixOf(readUint32(context, 0), readUint32(context, 4));
    if (this.#reads.answered(id, index)) return;
    log.warn(
      'ignored out-of-date read index response; local node read indexes queueing up and waiting to be in sync with leader',
    );
    counters.slowReadIndexes++;
  }

  confirm(applied: number): void {
    this.#reads.confirm(applied, this.#parts.nowMs);
  }

  /** The leader that was asked no longer leads. etcd fails the reads then, but the new leader can answer them too. */
  leaderChanged(): void {
    if (this.#reads.unanswered) this.#parts.counters.readIndexesFailed++;
    this.askAgain();
  }

  failAll(error: ErrorName): void {
    this.#reads.failAll(error);
  }

  /**
   * Encodes a question's id as raft carries it: 8 bytes, big-endian. The leader tells the questions of all members
   * apart by it.
   */
  #nameOf(id: number): Bytes {
    const name = new Uint8Array(8);
    writeUint32(name, 0, this.#parts.ids.high(id));
    writeUint32(name, 4, id % 0x1_0000_0000);
    return name;
  }
}
