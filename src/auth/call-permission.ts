/**
 * The permission of a long-running call, such as a stream or a large read. It is checked again after every change of
 * users, roles or permissions, so a revocation also affects running calls.
 */
import type { Caller } from './caller.js';
import type { AuthError, Guard } from './guard.js';

export class CallPermission {
  readonly #guard: Guard;
  readonly #caller: Caller;
  readonly #authorize: (caller: Caller) => AuthError;
  #checkedRevision: number;
  #error: AuthError;

  /** `authorize` checks the call's permission. `checkedRevision` is the auth revision at which it last passed. */
  constructor(guard: Guard, caller: Caller, authorize: (caller: Caller) => AuthError, checkedRevision = -1) {
    this.#guard = guard;
    this.#caller = caller;
    this.#authorize = authorize;
    // Enabling auth does not change the revision, and nothing was checked while auth was disabled.
    this.#checkedRevision = guard.allowsAll ? -1 : checkedRevision;
  }

  /** The error that ends the call, or undefined if it may continue. */
  get error(): AuthError {
    const { allowsAll, revision } = this.#guard;
    if (allowsAll) return undefined;
    if (revision !== this.#checkedRevision) {
      this.#checkedRevision = revision;
      const caller = this.#guard.refresh(this.#caller);
      this.#error = typeof caller === 'string' ? caller : this.#authorize(caller);
    }
    return this.#error;
  }
}
