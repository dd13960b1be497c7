/**
 * Calls that a member answers by itself, and that therefore work without a quorum. The usual login with a password needs
 * one, so here the user logs in at each member. Go members and proxies do not offer that, and get the usual login.
 */
import { localLoginMethods, localLoginPath } from '../../auth/local-logins.js';
import type { Init, Method } from '../../base/message-table.js';
import type { CallOptions } from '../../client/caller.js';
import type { Channel } from '../../client/channel/channel.js';
import { EtcdError } from '../../client/errors.js';
import { authService } from '../../gen/api.js';
import type { Identity } from './connect.js';
import { isUnanswered } from './failure.js';
import { type LoginOptions as CallTarget, SlowLogin, whileAnswering } from './slow-login.js';

const localLogin = { ...authService.authenticate, path: localLoginPath };

/** Without a token, the usual login decides, because a member that is behind may not know the password yet. */
type Login = { readonly token?: string; readonly refusal?: EtcdError };

export const isAnsweredLocally = ({ path }: { readonly path: string }, request: object): boolean =>
  localLoginMethods.has(path) && !('linearizable' in request && request.linearizable === true);

export class MemberCalls {
  readonly #channel: Channel;
  /** Undefined if the user has no password. */
  readonly #account: { readonly name: string; readonly password: string } | undefined;
  /** By endpoint. */
  readonly #logins = new Map<string, Promise<Login>>();

  constructor(channel: Channel, { user: name, password }: Identity) {
    this.#channel = channel;
    this.#account = name && password ? { name, password } : undefined;
  }

  get hasPassword(): boolean {
    return this.#account !== undefined;
  }

  /** Without an endpoint, the first answer of any counts. */
  async call<Request, Response>(
    method: Method<Request, Response>,
    request: Init<Request>,
    options: CallOptions & Pick<CallTarget, 'loginMs'>,
  ): Promise<Response> {
    if (this.#account === undefined) return this.#channel.call(method, request, options);
    const endpoints = options.endpoint === undefined ? this.#channel.endpoints : [options.endpoint];
    const calls = endpoints.map((endpoint) =>
      this.#callAt({ ...options, endpoint }, (via) => this.#channel.call(method, request, via)),
    );
    return Promise.any(calls).catch(({ errors }: AggregateError) => {
      throw errors.find((cause) => !isUnanswered(cause)) ?? errors[0];
    });
  }

  async #callAt<Response>(
    via: CallTarget,
    call: (via: CallTarget) => Promise<Response>,
    isRetry = false,
  ): Promise<Response> {
    const { token, refusal } = await whileAnswering(this.#channel, via, { requireLeader: false }, (each) =>
      this.#logIn(each),
    );
    try {
      if (token === undefined) return await whileAnswering(this.#channel, via, { requireLeader: true }, call);
      return await call({ ...via, token });
    } catch (cause) {
      if (refusal !== undefined && (isUnanswered(cause) || cause instanceof SlowLogin)) throw refusal;
      // The member has restarted, or auth was enabled.
      const isEnded = token !== undefined && cause instanceof EtcdError && cause.is('invalidAuthToken', 'userEmpty');
      if (!isEnded) throw cause;
      this.#logins.delete(via.endpoint);
      // Behind a load balancer, each connection may reach another member.
      if (isRetry) return whileAnswering(this.#channel, via, { requireLeader: true }, call);
      return this.#callAt(via, call, true);
    }
  }

  /** Rejects if the member does not answer. */
  #logIn(via: CallTarget): Promise<Login> {
    const login = this.#logins.get(via.endpoint) ?? this.#ask(via);
    this.#logins.set(via.endpoint, login);
    return login;
  }

  async #ask(via: CallTarget): Promise<Login> {
    if (this.#account === undefined) return {};
    try {
      const { token } = await this.#channel.call(localLogin, this.#account, {
        ...via,
        token: '',
        requireLeader: false,
      });
      return { token };
    } catch (cause) {
      if (cause instanceof EtcdError && cause.is('authNotEnabled')) return { token: '' };
      if (cause instanceof EtcdError && cause.is('authFailed', 'noPasswordUser')) return { refusal: cause };
      if (cause instanceof EtcdError && !isUnanswered(cause)) return {};
      this.#logins.delete(via.endpoint);
      throw cause;
    }
  }
}
