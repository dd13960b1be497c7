/**
 * The client's credentials and its current auth token.
 *
 * A user with a password gets one by a login, before the first call and again once the cluster refuses it: it has
 * expired, or users and roles have changed since. All calls share one login.
 *
 * A Go etcd that was restored from a backup does not refuse an old token. It waits until its log has reached the index in
 * the token, so calls hang. That is why a token is also replaced after all connections were lost, and after a timeout.
 */
import { abortable } from '../abortable.js';
import { callbackFailed } from '../errors.js';
import { signalOf } from '../time-limit.js';
import type { ClientChannelOptions } from './options.js';

/** A user with a password, or a token that was obtained elsewhere. */
export type AuthCredentials = { readonly user: string; readonly password: string } | { readonly token: string };

/** Timeouts cause a login at most this often, because checking a password adds to the load of a busy cluster. */
const timeoutLoginIntervalMs = 5_000;

export class Credentials {
  /** Like etcd's clients, this ignores a user without a password. */
  readonly canLogIn: boolean;
  /** Empty if there is none. */
  token: string;
  /** Calls can be made: with the token, or without one if none is needed. */
  isReady: boolean;
  /** Calls that need a leader wait for a new token. Others use the old one, because a login needs a leader too. */
  isSuspect = false;
  readonly #given: AuthCredentials;
  readonly #callback: ClientChannelOptions['credentials'];
  #hasLoggedIn = false;
  #timedOutMs = Number.NEGATIVE_INFINITY;

  constructor({ user = '', password = '', authToken = '', credentials }: ClientChannelOptions) {
    this.#given = { user, password };
    this.#callback = credentials;
    this.token = authToken;
    this.canLogIn = credentials !== undefined || (authToken === '' && user !== '' && password !== '');
    this.isReady = !this.canLogIn;
  }

  /** A callback that has worked before may soon return a password that works again. */
  get mayBeRotating(): boolean {
    return this.#callback !== undefined && this.#hasLoggedIn;
  }

  /** What to log in with. If the callback fails, the error is `unavailable`, so that watches and leases try again. */
  async current(timeoutMs: number): Promise<AuthCredentials> {
    if (this.#callback === undefined) return this.#given;
    try {
      return checkCredentials(await abortable(Promise.resolve(this.#callback()), signalOf({ timeoutMs })));
    } catch (cause) {
      throw callbackFailed('auth', cause);
    }
  }

  /** `token` is empty if the cluster has no users at the moment. */
  loggedIn(token: string): void {
    this.token = token;
    this.isReady = true;
    this.isSuspect = false;
    this.#hasLoggedIn = true;
  }

  /** The cluster has refused `token`. Unless that was an old one, the next call waits for a login. */
  refused(token: string): void {
    if (token === this.token && this.canLogIn) this.isReady = false;
  }

  /** The cluster may have been restored. */
  suspect(): void {
    if (this.canLogIn && this.token !== '') this.isSuspect = true;
  }

  /** A call with `token` was not answered in time. */
  timedOut(token: string, nowMs: number): void {
    if (token !== this.token || nowMs - this.#timedOutMs < timeoutLoginIntervalMs) return;
    this.#timedOutMs = nowMs;
    this.suspect();
  }
}

/** A variable of the environment that is not set must not lead to calls without a user. */
export function checkCredentials(auth: AuthCredentials): AuthCredentials {
  if (typeof auth !== 'object' || auth === null) throw new TypeError('auth must be { user, password } or { token }');
  if ('token' in auth) {
    if (!auth.token) throw new TypeError('auth has an empty token');
    return { token: auth.token };
  }
  if (!auth.user) throw new TypeError('auth has no user');
  if (!auth.password) throw new TypeError(`auth has no password for the user '${auth.user}'`);
  return { user: auth.user, password: auth.password };
}
