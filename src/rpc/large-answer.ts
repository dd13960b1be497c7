/**
 * A response that is held in memory in pieces. Each piece is sent when the client has room for it, and released
 * afterwards.
 */

import { answerBytesMax } from '../apply/outcome.js';
import type { LastingPermission } from '../auth/lasting-permission.js';
import type { Bytes } from '../base/bytes.js';
import type { Chore, Chores } from '../base/chores.js';
import type { Call } from '../wire/grpc/service.js';
import { refuse, refuseTooLarge } from './answers.js';

const piecesPerSlice = 2;

export class LargeAnswer implements Chore {
  readonly #call: Call;
  readonly #pieces: Bytes[];
  readonly #chores: Chores;
  readonly #permission: LastingPermission | undefined;
  #next = 0;

  private constructor(call: Call, pieces: Bytes[], chores: Chores, permission?: LastingPermission) {
    this.#call = call;
    this.#pieces = pieces;
    this.#chores = chores;
    this.#permission = permission;
  }

  /** The answer to a write has no `permission`, because the client must learn that the write has happened. */
  static send(call: Call, pieces: Bytes[], chores: Chores, permission?: LastingPermission): void {
    let length = 0;
    for (const piece of pieces) length += piece.length;
    if (length > answerBytesMax) return refuseTooLarge(call, length);
    const answer = new LargeAnswer(call, pieces, chores, permission);
    call.state = answer;
    call.beginMessage(length);
    chores.wake(answer);
  }

  /** The client canceled the call. */
  drop(): void {
    this.#pieces.length = 0;
    this.#chores.remove(this);
  }

  /** The client has room for more. */
  drained(): void {
    this.#chores.wake(this);
  }

  step(): number {
    const refusal = this.#permission?.refusal;
    if (refusal !== undefined) {
      this.#pieces.length = 0;
      refuse(this.#call, refusal);
      return Number.POSITIVE_INFINITY;
    }
    for (let count = 0; count < piecesPerSlice; count++) {
      if (this.#call.ended || !this.#call.writable) return Number.POSITIVE_INFINITY; // `drained` wakes it.
      const piece = this.#pieces[this.#next];
      if (piece === undefined) {
        this.#call.end();
        return Number.POSITIVE_INFINITY;
      }
      delete this.#pieces[this.#next++];
      if (piece.length > 0) this.#call.sendPart(piece);
    }
    return 0;
  }
}
