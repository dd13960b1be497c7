/**
 * A range that is too large for one turn. It is planned in slices and then sent in parts, as fast as the client reads,
 * at the revision where it began.
 *
 * The response starts with its length, so the length is computed before the first value is read. Only one part is in
 * memory at a time.
 */

import { answerBytesMax } from '../apply/outcome.js';
import type { CallPermission } from '../auth/call-permission.js';
import type { Bytes } from '../base/bytes.js';
import type { BackgroundTask, TaskQueue } from '../base/task-queue.js';
import type { Usage } from '../base/usage.js';
import type { RangeCursor } from '../mvcc/range-cursor.js';
import type { ErrorName } from '../wire/errors.js';
import type { Call } from '../wire/grpc/service.js';
import { type Answers, refuse, refuseTooLarge } from './answers.js';

/** A range is answered within its turn if it exceeds neither of these limits. */
export const wholeKeysMax = 4000;
export const wholeBytesMax = 1 << 17;

const planKeys = 8000;
/** Parts of 64 KiB that one slice may send: half a millisecond of copying out of the value store. */
const partsPerSlice = 2;

export class LargeRange implements BackgroundTask {
  readonly usage: Usage | undefined;
  readonly #call: Call;
  readonly #cursor: RangeCursor;
  readonly #answers: Answers;
  readonly #taskQueue: TaskQueue;
  readonly #revision: number;
  readonly #permission: CallPermission;
  /** The client's request. Log lines about slow calls are made from it. */
  readonly request: Bytes;
  #begun = false;
  /** The part that is being filled, and the number of bytes filled so far. */
  #part: Bytes | undefined;
  #filled = 0;

  /** The response's header has `revision`. */
  constructor(
    call: Call,
    cursor: RangeCursor,
    parts: { readonly answers: Answers; readonly taskQueue: TaskQueue; readonly permission: CallPermission },
    { revision, request }: { readonly revision: number; readonly request: Bytes },
  ) {
    this.#call = call;
    this.usage = call.usage;
    this.#cursor = cursor;
    this.#answers = parts.answers;
    this.#taskQueue = parts.taskQueue;
    this.#permission = parts.permission;
    this.#revision = revision;
    this.request = request;
    call.state = this;
    cursor.hold();
  }

  /** Number of keys in the range, once it has been planned. */
  get count(): number {
    return this.#cursor.count;
  }

  /** The client canceled the call. */
  drop(): void {
    this.#cursor.close();
    this.#taskQueue.remove(this);
  }

  /** The client has room for more. */
  drained(): void {
    this.#taskQueue.wake(this);
  }

  step(): number {
    if (this.#call.ended) {
      this.#cursor.close();
      return Number.POSITIVE_INFINITY;
    }
    if (this.#cursor.lost) return this.#end('compacted');
    const { refusal } = this.#permission;
    if (refusal !== undefined) return this.#end(refusal);
    if (!this.#cursor.planned) return this.#cursor.plan(planKeys) ? this.#begin() : 0;
    if (!this.#begun) return this.#begin();
    return this.#send();
  }

  /** The client has lost its revision (`pins.ts`) or its permission. */
  #end(error: ErrorName): number {
    this.#cursor.close();
    refuse(this.#call, error);
    return Number.POSITIVE_INFINITY;
  }

  #begin(): number {
    const writer = this.#answers.begin(this.#revision);
    this.#answers.header.write(writer);
    const length = writer.at + this.#cursor.bodyBytes;
    if (length > answerBytesMax) {
      this.#cursor.close();
      refuseTooLarge(this.#call, length);
      return Number.POSITIVE_INFINITY;
    }
    this.#begun = true;
    this.#call.beginMessage(length);
    this.#call.sendPart(writer.bytes.slice(0, writer.at));
    return 0;
  }

  #send(): number {
    for (let parts = 0; parts < partsPerSlice; parts++) {
      if (!this.#call.writable) return Number.POSITIVE_INFINITY; // `drained` wakes it.
      this.#part ??= this.#call.takePart();
      const part = this.#part;
      this.#filled = this.#cursor.fill(part, this.#filled, part.length);
      if (this.#cursor.lost) return this.#end('compacted');
      // Values may lie so far apart that one part takes several slices.
      if (this.#filled < part.length && !this.#cursor.done) return 0;
      if (this.#filled > 0) this.#call.sendPart(this.#filled === part.length ? part : part.subarray(0, this.#filled));
      this.#part = undefined;
      this.#filled = 0;
      if (this.#cursor.done) {
        this.#call.end();
        return Number.POSITIVE_INFINITY;
      }
    }
    return 0;
  }
}
