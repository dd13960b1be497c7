/**
 * Hashes and checks passwords with bcrypt. Both take tens of milliseconds of CPU by design, so they run outside of the
 * event loop, and each client may queue only a limited number.
 */

/** The call that needs a password hashed or checked. */
export interface PasswordCall {
  /** `127.0.0.1:51312` */
  readonly peer: string;
  /** The size of its request, which stays in memory while it waits. */
  readonly requestBytes?: number;
  /** True once the client no longer waits. Its password is then skipped, and `done` is never called. */
  readonly ended: boolean;
}

export interface Passwords {
  /** Warms up, so that the first password takes no longer than the others. Only the first call does anything. */
  prepare?(): void;
  /**
   * Hashes a password. `done` gets undefined if this client has too many requests queued. If `oldHash` is a hash of the
   * same password, `isSamePassword(oldHash, hash)` will be true.
   */
  hash(call: PasswordCall, password: string, done: (hash: string | undefined) => void, oldHash?: string): void;
  /**
   * `done` gets whether the password is correct, or undefined if too many requests of this client are waiting. A
   * missing or invalid hash fails the check but takes just as long, so that timing does not reveal which users exist.
   */
  check(
    call: PasswordCall,
    password: string,
    hash: string | undefined,
    done: (isValid: boolean | undefined) => void,
  ): void;
}

/** Passes each result through `defer`, which may delay it until the state can be read. */
export function deferredPasswords(passwords: Passwords, defer: (callback: () => void) => void): Passwords {
  return {
    prepare: () => passwords.prepare?.(),
    hash: (call, password, done, oldHash) => passwords.hash(call, password, (hash) => defer(() => done(hash)), oldHash),
    check: (call, password, hash, done) =>
      passwords.check(call, password, hash, (isValid) => defer(() => done(isValid))),
  };
}

/**
 * The prefix of the new salt when the same password is set again: 8 characters of the old salt, and a marker. The
 * marker is needed because clients may send hashes of different passwords with one fixed salt.
 */
export function nextSaltPrefix(hash: string): string | undefined {
  return /^\$2\w\$\d\d\$[./\w]{53}$/.test(hash) ? `${hash.slice(7, 15)}same` : undefined;
}

/**
 * Whether hash `now` comes from setting the same password again. The hash changes even then, so that a member that
 * catches up from a snapshot also revokes the tokens.
 */
export const isSamePassword = (before = '', now = ''): boolean =>
  before === now || now.slice(7, 19) === nextSaltPrefix(before);
