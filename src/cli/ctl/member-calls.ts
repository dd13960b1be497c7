/**
 * Makes calls that a member can serve without a quorum. A regular password login needs a quorum, so this logs in
 * locally at each member. etcd and proxies lack local logins, and get the regular one.
 */
import { localLoginMethods, localLoginPath } from '../../auth/local-logins.js';
import type { Init, Method } from '../../base/message-table.js';
import type { CallOptions } from '../../client/caller.js';
import type { Channel } from '../../client/channel/channel.js';
import { EtcdError } from '../../client/errors.js';
import { authService } from '../../gen/api.js';
import type { Identity } from './connect.js';
import { isNoResponse } from './failure.js';
import { type LoginOptions as CallTarget, SlowLogin, waitWhileResponsive } from './slow-login.js';

const localLogin = { ...authService.authenticate, path: localLoginPath };

/** A local login's result. With no token, callers fall back to a regular login, as the local password may be stale. */
type LoginResult = { readonly token?: string; readonly error?: EtcdError };

export const isServedLocally = ({ path }: { readonly path: string }, request: object): boolean =>
  localLoginMethods.has(path) && !('linearizable' in request && request.linearizable === true);

export class MemberCalls {
  readonly #channel: Channel;
  /** Undefined if the user has no password. */
  readonly #account: { readonly name: string; readonly password: string } | undefined;
  /** Cached logins, keyed by endpoint. */
  readonly #logins = new Map<string, Promise<LoginResult>>();

  constructor(channel: Channel, { user: name, password }: Identity) {
    this.#channel = channel;
    this.#account = name && password ? { name, password } : undefined;
  }

  /** Calls the given endpoint. If none is given, the first successful response from any endpoint is returned. */
  async call<Request, Response>(
    method: Method<Request, Response>,
    request: Init<Request>,
    options: CallOptions & Pick<CallTarget, 'loginMs'>,
  ): Promise<Response> {
    if (this.#account === undefined) return this.#channel.call(method, request, options);
    const endpoints = options.endpoint === undefined ? this.#channel.endpoints : [options.endpoint];
    const calls = endpoints.map((endpoint) =>
      this.#callAt({ ...options, endpoint }, (target) => this.#channel.call(method, request, target)),
    );
    return Promise.any(calls).catch(({ errors }: AggregateError) => {
      throw errors.find((cause) => !isNoResponse(cause)) ?? errors[0];
    });
  }

  async #callAt<Response>(
    target: CallTarget,
    call: (target: CallTarget) => Promise<Response>,
    isRetry = false,
  ): Promise<Response> {
    const { token, error } = await waitWhileResponsive(this.#channel, target, { requireLeader: false }, (each) =>
      this.#logIn(each),
    );
    try {
      if (token === undefined) return await waitWhileResponsive(this.#channel, target, { requireLeader: true }, call);
      return await call({ ...target, token });
    } catch (cause) {
      if (error !== undefined && (isNoResponse(cause) || cause instanceof SlowLogin)) throw error;
      // The token becomes invalid if the member restarts or auth is enabled.
      const isStale = token !== undefined && cause instanceof EtcdError && cause.is('invalidAuthToken', 'userEmpty');
      if (!isStale) throw cause;
      this.#logins.delete(target.endpoint);
      // After one retry, fall back to a regular login: a load balancer may route each connection to a different member.
      if (isRetry) return waitWhileResponsive(this.#channel, target, { requireLeader: true }, call);
      return this.#callAt(target, call, true);
    }
  }

  /** Logs in at an endpoint and caches the result. Rejects if the member does not respond. */
  #logIn(target: CallTarget): Promise<LoginResult> {
    const login = this.#logins.get(target.endpoint) ?? this.#authenticate(target);
    this.#logins.set(target.endpoint, login);
    return login;
  }

  async #authenticate(target: CallTarget): Promise<LoginResult> {
    if (this.#account === undefined) return {};
    try {
      const { token } = await this.#channel.call(localLogin, this.#account, {
        ...target,
        token: '',
        requireLeader: false,
      });
      return { token };
    } catch (cause) {
      if (cause instanceof EtcdError && cause.is('authNotEnabled')) return { token: '' };
      if (cause instanceof EtcdError && cause.is('authFailed', 'noPasswordUser')) return { error: cause };
      if (cause instanceof EtcdError && !isNoResponse(cause)) return {};
      this.#logins.delete(target.endpoint);
      throw cause;
    }
  }
}
