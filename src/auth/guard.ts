/**
 * Decides what callers may do. Services consult it when a request arrives or before they respond, and the state machine
 * when an entry is applied. `demands.ts` lists what each method requires.
 *
 * Each check returns an error, or undefined if the caller is permitted.
 */
import type { Bytes } from '../base/bytes.js';
import type { ErrorName } from '../wire/errors.js';
import { type Caller, type Credentials, callerOf, type Identity, thisMember } from './caller.js';
import { allKeys, type KeyRange } from './key-range.js';

export type AuthError = ErrorName | undefined;

/** Whether a new login may fix this error, as after `auth enable` or a change of the user's password. */
export const needsLogin = (error: AuthError): boolean =>
  error === 'invalidAuthToken' || error === 'authOldRevision' || error === 'userEmpty';

export interface Guard {
  /** True if every caller may do everything. Then the other checks, and the preparation for them, can be skipped. */
  readonly allowsAll: boolean;
  /** Changes with every change of users, roles and permissions. */
  readonly revision: number;
  /** Identifies the caller, or returns why its token is invalid. */
  identify(credentials: Credentials): Caller | ErrorName;
  /**
   * The index of the entry that created the caller's token, if the token is unknown here; otherwise 0. Until that entry
   * has been applied, `identify` would reject the token.
   */
  loginIndex(credentials: Credentials): number;
  /**
   * Returns the caller of a running call at the current auth revision, or an error if its login has been revoked. A
   * login does not expire while a call uses it.
   */
  refresh(caller: Caller): Caller | ErrorName;
  /** The caller for requests that this member makes by itself. */
  readonly internalCaller: Caller;
  /** The caller must be a user. */
  checkUser(caller: Identity): AuthError;
  /** The caller must have the role root. */
  checkRoot(caller: Identity): AuthError;
  /** `rangeEnd` is as clients send it: empty for a single key, one zero byte for all keys from `key` on. */
  checkRead(caller: Identity, key: Bytes, rangeEnd: Bytes): AuthError;
  checkWrite(caller: Identity, key: Bytes, rangeEnd: Bytes): AuthError;
  /** The ranges that the caller may read, in byte order and without overlaps, or an error. */
  readableRanges(caller: Identity): readonly KeyRange[] | ErrorName;
}

/** The guard for a cluster without users. */
export const allowAllGuard: Guard = {
  allowsAll: true,
  revision: 0,
  identify: (credentials) => callerOf(credentials, '', 0),
  loginIndex: () => 0,
  refresh: (caller) => caller,
  internalCaller: thisMember,
  checkUser: () => undefined,
  checkRoot: () => undefined,
  checkRead: () => undefined,
  checkWrite: () => undefined,
  readableRanges: () => [allKeys],
};
