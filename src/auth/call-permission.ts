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
  #checkedRevision: number;
  #refusal: Refusal;

  /** `judge` asks the guard what the call needs. `checkedRevision` is the auth revision for which it has agreed. */
  constructor(guard: Guard, caller: Caller, judge: (caller: Caller) => Refusal, checkedRevision = -1) {
    this.#guard = guard;
    this.#caller = caller;
    this.#judge = judge;
    // Enabling auth does not change the revision, and an open guard has judged nothing.
    this.#checkedRevision = guard.isOpen ? -1 : checkedRevision;
  }

  /** Why the call may not go on; undefined if it may. */
  get refusal(): Refusal {
    const { isOpen, revision } = this.#guard;
    if (isOpen) return undefined;
    if (revision !== this.#checkedRevision) {
      this.#checkedRevision = revision;
      const caller = this.#guard.present(this.#caller);
      this.#refusal = typeof caller === 'string' ? caller : this.#judge(caller);
    }
    return this.#refusal;
  }
}
