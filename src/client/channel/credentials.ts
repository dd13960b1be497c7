/**
 * The client's credentials and its current auth token.
 *
 * With a password, the client logs in before the first call. It logs in again when the cluster rejects the token,
 * because the token expired or users and roles changed. All calls share one login.
 *
 * After a restore from a backup, etcd does not reject an old token. It waits for its log to reach the token's index, so
 * calls hang. The client therefore also replaces its token after losing all connections, and after a timeout.
 */
import { abortable } from '../abortable.js';
import { callbackFailed } from '../errors.js';
import { signalOf } from '../time-limit.js';
import type { ClientChannelOptions } from './options.js';

/** A user with a password, or a token that was obtained elsewhere. */
export type AuthCredentials = { readonly user: string; readonly password: string } | { readonly token: string };

/** The minimum interval between logins triggered by timeouts. Password checks add load to a busy cluster. */
const timeoutLoginIntervalMs = 5_000;

export class Credentials {
  /** Whether there are credentials to log in with. As in etcd's clients, a user without a password is ignored. */
  readonly canLogIn: boolean;
  /** The current auth token, or an empty string. */
  token: string;
  /** True if calls can proceed without a login. */
  isReady: boolean;
  /** If true, calls that need a leader wait for a new token. Others use the old one, because a login needs a leader. */
  mayBeStale = false;
  readonly #configured: AuthCredentials;
  readonly #callback: ClientChannelOptions['credentials'];
  #hasLoggedIn = false;
  #timedOutMs = Number.NEGATIVE_INFINITY;

  constructor({ user = '', password = '', authToken = '', credentials }: ClientChannelOptions) {
    this.#configured = { user, password };
    this.#callback = credentials;
    this.token = authToken;
    this.canLogIn = credentials !== undefined || (authToken === '' && user !== '' && password !== '');
    this.isReady = !this.canLogIn;
  }

  /** Whether a rejected password may be due to a rotation: the credentials callback has worked before. */
  get mayBeRotating(): boolean {
    return this.#callback !== undefined && this.#hasLoggedIn;
  }

  /**
   * Returns the credentials for a login. If the callback fails, the error is `unavailable`, so that watches and leases
   * try again.
   */
  async current(timeoutMs: number): Promise<AuthCredentials> {
    if (this.#callback === undefined) return this.#configured;
    try {
      return checkCredentials(await abortable(Promise.resolve(this.#callback()), signalOf({ timeoutMs })));
    } catch (cause) {
      throw callbackFailed('auth', cause);
    }
  }

  /** Records a successful login. `token` is empty if auth is disabled. */
  loggedIn(token: string): void {
    this.token = token;
    this.isReady = true;
    this.mayBeStale = false;
    this.#hasLoggedIn = true;
  }

  /** Records that the cluster rejected `token`. If it is the current token, the next call waits for a login. */
  rejected(token: string): void {
    if (token === this.token && this.canLogIn) this.isReady = false;
  }

  /** Marks the token as possibly stale, because the cluster may have been restored. */
  markStale(): void {
    if (this.canLogIn && this.token !== '') this.mayBeStale = true;
  }

  /** Records that a call with `token` timed out. */
  timedOut(token: string, nowMs: number): void {
    if (token !== this.token || nowMs - this.#timedOutMs < timeoutLoginIntervalMs) return;
    this.#timedOutMs = nowMs;
    this.markStale();
  }
}

/** Rejects incomplete credentials, so that an unset environment variable does not result in anonymous calls. */
export function checkCredentials(auth: AuthCredentials): AuthCredentials {
  if (typeof auth !== 'object' || auth === null) throw new TypeError('auth must be { user, password } or { token }');
  if ('token' in auth) {
    if (!auth.token) throw new TypeError('auth.token is empty');
    return { token: auth.token };
  }
  if (!auth.user) throw new TypeError('auth.user is missing or empty');
  if (!auth.password) throw new TypeError(`auth.password is missing or empty for user '${auth.user}'`);
  return { user: auth.user, password: auth.password };
}
