/**
 * The permission of a call that goes on for many turns, such as a stream or a large read. It is judged again after every
 * change of users, roles or permissions, so the call loses what its user lost.
 */
import type { Caller } from './caller.js';
import type { Guard, Refusal } from './guard.js';

export class LastingPermission {
  readonly #guard: Guard;
  readonly #caller: Caller;
  readonly #judge: (caller: Caller) => Refusal;
  #judgedRevision: number;
  #refusal: Refusal;

  /** `judge` asks the guard what the call needs. `judgedRevision` is the auth revision for which it has agreed. */
  constructor(guard: Guard, caller: Caller, judge: (caller: Caller) => Refusal, judgedRevision = -1) {
    this.#guard = guard;
    this.#caller = caller;
    this.#judge = judge;
    // Enabling auth does not change the revision, and an open guard has judged nothing.
    this.#judgedRevision = guard.isOpen ? -1 : judgedRevision;
  }

  /** Why the call may not go on; undefined if it may. */
  get refusal(): Refusal {
    const { isOpen, revision } = this.#guard;
    if (isOpen) return undefined;
    if (revision !== this.#judgedRevision) {
      this.#judgedRevision = revision;
      const caller = this.#guard.present(this.#caller);
      this.#refusal = typeof caller === 'string' ? caller : this.#judge(caller);
    }
    return this.#refusal;
  }
}
