/**
 * A response in pieces. Each piece is sent when the client has room for it, and released afterwards. The large ranges of
 * a read-only transaction are not even read before that.
 */

import { isDeferred, type Piece } from '../apply/answer-body.js';
import { answerBytesMax } from '../apply/outcome.js';
import type { CallPermission } from '../auth/call-permission.js';
import type { BackgroundTask, TaskQueue } from '../base/task-queue.js';
import type { Usage } from '../base/usage.js';
import type { Store } from '../mvcc/store.js';
import type { Call } from '../wire/grpc/service.js';
import { refuse, refuseTooLarge } from './answers.js';
import { DeferredRanges } from './deferred-ranges.js';

const piecesPerSlice = 2;

interface LargeAnswerParts {
  readonly store: Store;
  readonly taskQueue: TaskQueue;
}

export class LargeAnswer implements BackgroundTask {
  readonly usage: Usage | undefined;
  readonly #call: Call;
  readonly #pieces: Piece[];
  readonly #ranges: DeferredRanges | undefined;
  readonly #taskQueue: TaskQueue;
  readonly #permission: CallPermission | undefined;
  #next = 0;

  private constructor(
    call: Call,
    pieces: Piece[],
    { store, taskQueue }: LargeAnswerParts,
    permission?: CallPermission,
  ) {
    const deferred = pieces.filter(isDeferred);
    this.#ranges = deferred.length === 0 ? undefined : new DeferredRanges(store, deferred);
    this.#call = call;
    this.usage = call.usage;
    this.#pieces = pieces;
    this.#taskQueue = taskQueue;
    this.#permission = permission;
  }

  /** The answer to a write has no `permission`, because the client must learn that the write has happened. */
  static send(call: Call, pieces: Piece[], parts: LargeAnswerParts, permission?: CallPermission): void {
    let length = 0;
    for (const piece of pieces) length += piece.length;
    if (length > answerBytesMax) return refuseTooLarge(call, length);
    const answer = new LargeAnswer(call, pieces, parts, permission);
    call.state = answer;
    call.beginMessage(length);
    parts.taskQueue.wake(answer);
  }

  /** The client canceled the call. */
  drop(): void {
    this.#pieces.length = 0;
    this.#ranges?.close();
    this.#taskQueue.remove(this);
  }

  /** The client has room for more. */
  drained(): void {
    this.#taskQueue.wake(this);
  }

  step(): number {
    const call = this.#call;
    // For a write, `compacted` would mean that it was not applied.
    const lost = this.#permission === undefined ? 'responseExceedsMemory' : 'compacted';
    const refusal = this.#ranges?.isLost === true ? lost : this.#permission?.refusal;
    if (refusal !== undefined) refuse(call, refusal);
    for (let count = 0; count < piecesPerSlice && call.writable && !call.ended; count++) this.#sendPart();
    if (call.ended) this.drop();
    return call.writable && !call.ended ? 0 : Number.POSITIVE_INFINITY; // `drained` wakes it.
  }

  #sendPart(): void {
    const piece = this.#pieces[this.#next];
    if (piece === undefined) return this.#call.end();
    if (this.#ranges !== undefined) this.#ranges.progress++;
    const part = isDeferred(piece) ? this.#ranges?.next(piece) : piece;
    if (part === undefined || part === piece) delete this.#pieces[this.#next++];
    if (part !== undefined && part.length > 0) this.#call.sendPart(part);
  }
}
