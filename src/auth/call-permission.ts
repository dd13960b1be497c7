/**
 * The permission of a call that goes on for many turns, such as a stream or a large read. It is checked again after every
 * change of users, roles or permissions, so the call loses what its user lost.
 */
import type { Caller } from './caller.js';
import type { AuthError, Guard } from './guard.js';

export class CallPermission {
  readonly #guard: Guard;
  readonly #caller: Caller;
  readonly #authorize: (caller: Caller) => AuthError;
  #checkedRevision: number;
  #error: AuthError;

  /** `authorize` asks the guard what the call needs. `checkedRevision` is the auth revision for which it has agreed. */
  constructor(guard: Guard, caller: Caller, authorize: (caller: Caller) => AuthError, checkedRevision = -1) {
    this.#guard = guard;
    this.#caller = caller;
    this.#authorize = authorize;
    // Enabling auth does not change the revision, and an open guard has checked nothing.
    this.#checkedRevision = guard.allowsAll ? -1 : checkedRevision;
  }

  /** Why the call may not go on; undefined if it may. */
  get error(): AuthError {
    const { allowsAll: isOpen, revision } = this.#guard;
    if (isOpen) return undefined;
    if (revision !== this.#checkedRevision) {
      this.#checkedRevision = revision;
      const caller = this.#guard.refresh(this.#caller);
      this.#error = typeof caller === 'string' ? caller : this.#authorize(caller);
    }
    return this.#error;
  }
}
