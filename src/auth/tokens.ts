/**
 * Tokens identify the callers that have logged in. The entry of a login is applied on every member, so every member
 * knows the token.
 *
 *     simple   random letters and an index of the log. Each member keeps them in memory: `simple-tokens.ts`
 *     jwt      signed and self-contained, so no member has to remember it: `host/json-web-tokens.ts`
 *     none     nobody can log in
 */
import type { ErrorName } from '../wire/errors.js';
import type { Identity } from './caller.js';

export interface Login extends Identity {
  /** The random part of the token, from the login's entry. */
  readonly secret: string;
  /** The index of the login's entry. */
  readonly index: number;
}

export type IssueResult =
  { readonly ok: true; readonly token: string } | { readonly ok: false; readonly error: ErrorName };

export interface Tokens {
  /** Returns the random part of a new token. Empty if the tokens need none. */
  secret(): string;
  issue(login: Login): IssueResult;
  /** Returns the user of a token, or undefined if the token is invalid. `authRevision` is the current one. */
  identify(token: string, authRevision: number): Identity | undefined;
  /** Returns the index of the login entry that must be applied before this member knows the token, or 0 if none. */
  loginIndexOf(token: string): number;
  /** Invalidates the tokens of a user who was deleted or has a new password. */
  revoke(user: string): void;
  /** Invalidates all tokens, because auth was disabled. */
  revokeAll(): void;
  /** Called regularly. Removes expired tokens. */
  tick(nowMs: number): void;
}

export const noTokens: Tokens = {
  secret: () => '',
  issue: () => ({ ok: false, error: 'authFailed' }),
  identify: () => undefined,
  loginIndexOf: () => 0,
  revoke() {},
  revokeAll() {},
  tick() {},
};
