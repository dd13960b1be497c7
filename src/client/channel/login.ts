/** Gets a token when calls need one. All calls that wait meanwhile share one login. */

import { isDeepStrictEqual } from 'node:util';
import { errorText } from '../../base/error-text.js';
import { grpcCode } from '../../wire/grpc/service.js';
import { EtcdError } from '../errors.js';
import type { AuthCredentials, Credentials } from './credentials.js';
import type { Monitor } from './monitor.js';

export interface LoginHost {
  /** Resolves to a token. */
  authenticate(user: string, password: string, timeoutMs: number): Promise<string>;
  /** Called when a login completes, with the error if it failed. */
  ended(error?: EtcdError): void;
}

export class Login {
  readonly #credentials: Credentials;
  readonly #monitor: Monitor;
  readonly #host: LoginHost;
  #running: Promise<void> | undefined;

  constructor(credentials: Credentials, monitor: Monitor, host: LoginHost) {
    this.#credentials = credentials;
    this.#monitor = monitor;
    this.#host = host;
  }

  /** Resolves once the client is logged in, or needs no login. */
  run(timeoutMs: number): Promise<void> {
    if (this.#credentials.isReady && !this.#credentials.mayBeStale) return Promise.resolve();
    this.#running ??= this.#fetchToken(timeoutMs).then(
      ({ user, token }) => this.#succeeded(user, token),
      (cause: unknown) => this.#failed(cause),
    );
    return this.#running;
  }

  /** Refreshes the token in the background. Calls keep using the old token, and errors are ignored. */
  async renew(timeoutMs: number): Promise<void> {
    const credentials = this.#credentials;
    const before = credentials.token;
    if (!credentials.canLogIn) return;
    const renewed = await this.#fetchToken(timeoutMs).catch(() => undefined);
    const isUnchanged = credentials.token === before && credentials.isReady && !credentials.mayBeStale;
    if (renewed !== undefined && isUnchanged) this.#succeeded(renewed.user, renewed.token);
  }

  async #fetchToken(timeoutMs: number) {
    const auth = await this.#credentials.current(timeoutMs);
    try {
      return await this.#authenticate(auth, timeoutMs);
    } catch (cause) {
      if (!(cause instanceof EtcdError && cause.is('authFailed'))) throw cause;
      // The password may have been rotated during this login, so retry if the credentials have changed.
      const latest = await this.#credentials.current(timeoutMs);
      if (isDeepStrictEqual(latest, auth)) throw cause;
      return this.#authenticate(latest, timeoutMs);
    }
  }

  async #authenticate(auth: AuthCredentials, timeoutMs: number) {
    if ('token' in auth) return { user: undefined, token: auth.token };
    return { user: auth.user, token: await this.#host.authenticate(auth.user, auth.password, timeoutMs) };
  }

  #succeeded(user: string | undefined, token: string): void {
    this.#running = undefined;
    this.#credentials.loggedIn(token);
    if (token !== '') this.#monitor.emit('login', { user });
    this.#host.ended();
  }

  #failed(thrown: unknown): void {
    this.#running = undefined;
    const cause = thrown instanceof EtcdError ? thrown : new EtcdError(grpcCode.unknown, errorText(thrown));
    // If auth is disabled, continue without a token, as etcd's clients do.
    if (cause.is('authNotEnabled')) return this.#succeeded(undefined, '');
    // Report a transient error during a password rotation, so that watches and waits retry instead of failing.
    const isRotating = cause.is('authFailed') && this.#credentials.mayBeRotating;
    const error = isRotating ? new EtcdError(grpcCode.unavailable, cause.text, { cause }) : cause;
    this.#monitor.lastError = error;
    this.#monitor.emit('loginError', error);
    this.#host.ended(error);
    throw error;
  }
}
