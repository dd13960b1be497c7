/**
 * Access control for the v2 API. If v2 authentication is enabled, its users and roles apply. Otherwise the API is open,
 * unless v3 authentication is enabled, in which case only the v3 root may use it.
 */
import { lostStore } from '../../apply/v2-requests.js';
import { Caller } from '../../auth/caller.js';
import { isSamePassword, type PasswordCall, type Passwords } from '../../auth/passwords.js';
import { guestName, type KeyAccess, parseBasicAuth, permits, rootName, type User } from '../../v2/users.js';
import { always, type Exchange } from '../exchange.js';
import { rootCaller } from '../root-access.js';
import type { V2Deps } from './deps.js';
import { messageResponse, v2ErrorResponse } from './responses.js';
import type { UserStore } from './user-store.js';
import { internalError, toV2Error } from './writes.js';

export interface AccessDeps extends Pick<V2Deps, 'guard' | 'mode' | 'v2'> {
  readonly store: UserStore;
  readonly passwords: Passwords;
  /** `--client-cert-auth`: without a password, the common name of a certificate is the user. */
  readonly usersByCertificate: boolean;
}

/** What a request requires: access to a key, the root role, or (for `members`) that role and `mayChangeMembers`. */
type Requirement = KeyAccess | 'root' | 'members';
type Identity = Caller | User | 'guest' | undefined;

const modeTexts = {
  halted: 'etcdserver: server stopped',
  restoring: 'etcdserver: this member is receiving a snapshot',
};

export class AccessControl {
  readonly #deps: AccessDeps;

  constructor(deps: AccessDeps) {
    this.#deps = deps;
  }

  /**
   * Authorizes a key request. `decided` gets the caller to propose as, or undefined if access is denied. Once it has
   * returned, use `exchange.isAllowed` to recheck.
   */
  authorizeKey(exchange: Exchange, required: KeyAccess, decided: (caller: Caller | undefined) => void): void {
    if (!this.rejectIfNoStore(exchange)) this.#decide(exchange, required, decided);
  }

  #decide(exchange: Exchange, required: Requirement, decided: (caller: Caller | undefined) => void): void {
    const { store, guard } = this.#deps;
    const admit = (caller: Caller | undefined, identity: Identity) => {
      exchange.isAllowed = always;
      decided(caller);
      exchange.isAllowed = () => this.#isStillAllowed(exchange, required, identity);
    };
    if (store.isEnabled)
      return this.#identify(exchange, (user) =>
        admit(user && this.#permits(user, required) ? guard.internalCaller : undefined, user),
      );
    const caller = this.#v3RootCaller(exchange);
    admit(caller, caller);
  }

  /** Rejects the request if the store is lost or being replaced, because it would appear to have no users. */
  rejectIfNoStore(exchange: Exchange): boolean {
    const { mode, v2 } = this.#deps;
    const cause = mode.current === 'running' ? v2.state === 'lost' && lostStore : modeTexts[mode.current];
    if (cause !== false) exchange.respond(v2ErrorResponse(internalError(cause)));
    return cause !== false;
  }

  #permits(user: User | 'guest', required: Requirement): boolean {
    if (typeof required === 'string') return user !== 'guest' && user.roles?.includes(rootName) === true;
    const names = user === 'guest' ? [guestName] : (user.roles ?? []);
    // The rule for recursive requests does not apply to guests.
    const effective = user === 'guest' ? { ...required, recursive: false } : required;
    return names.some((name) => {
      const role = this.#deps.store.role(name);
      return role !== undefined && permits(role, effective);
    });
  }

  /**
   * Rechecks a request against the current users and roles. `admitted` is its identity at admission. Password checks
   * are slow, so a login stays valid while its user's hash is unchanged.
   */
  #isStillAllowed(exchange: Exchange, required: Requirement, admitted: Identity): boolean {
    const { store, guard } = this.#deps;
    if (required === 'members' && !this.mayChangeMembers(exchange)) return false;
    if (!store.isEnabled) {
      if (guard.allowsAll) return true;
      const caller = admitted instanceof Caller ? guard.refresh(admitted) : this.#v3RootCaller(exchange);
      return typeof caller === 'object' && guard.checkRoot(caller) === undefined;
    }
    if (typeof admitted !== 'object' || admitted instanceof Caller)
      return this.#permits(this.#certificateUserOrGuest(exchange), required);
    const user = store.user(admitted.user);
    return user !== undefined && isSamePassword(admitted.password, user.password) && this.#permits(user, required);
  }

  #certificateUserOrGuest({ head: { commonName } }: Exchange): User | 'guest' {
    const { store, usersByCertificate } = this.#deps;
    return (usersByCertificate && commonName !== undefined ? store.user(commonName) : undefined) ?? 'guest';
  }

  /**
   * Serves or rejects a non-key request. It requires root, unless the endpoint is public in etcd. Call this again if a
   * wait ends with `permissionDenied`: authentication may have been enabled, and the password is then still unchecked.
   */
  whenPermitted(exchange: Exchange, isPublic: boolean, serve: () => void, required: Requirement = 'root'): void {
    if (!isPublic && this.rejectIfNoStore(exchange)) return;
    if (isPublic && this.#deps.store.isEnabled) return serve();
    this.#decide(exchange, required, (caller) =>
      caller === undefined ? exchange.respond(messageResponse(401, 'Insufficient credentials')) : serve(),
    );
  }

  /** Requires the v3 root if v3 authentication is on, as in etcd, because a new member receives all v3 data. */
  mayChangeMembers(exchange: Exchange): boolean {
    return this.#v3RootCaller(exchange) !== undefined;
  }

  #v3RootCaller({ head }: Exchange): Caller | undefined {
    // As in etcd, requests through a v2 proxy run as the user in the proxy's certificate.
    const caller = rootCaller(this.#deps.guard, head, true);
    return typeof caller === 'string' ? undefined : caller;
  }

  /** `identified` receives undefined if the credentials are wrong. */
  #identify(exchange: Exchange, identified: (user: User | 'guest' | undefined) => void): void {
    const { store, passwords } = this.#deps;
    const { headers } = exchange.head;
    if (!headers.authorization) return identified(this.#certificateUserOrGuest(exchange));
    const login = parseBasicAuth(headers.authorization);
    if (login === undefined) return identified(undefined);
    const { name, password } = login;
    const user = store.user(name);
    const checked = (isValid?: boolean) => {
      if (isValid === undefined) return exchange.respond(v2ErrorResponse(toV2Error('tooManyRequests')));
      if (this.rejectIfNoStore(exchange)) return;
      // The user may have changed while the password was checked.
      const current = store.user(name);
      exchange.login = {
        user: name,
        isValid: isValid && current !== undefined && isSamePassword(user?.password, current.password),
      };
      identified(exchange.login.isValid ? current : undefined);
    };
    passwords.check(passwordCall(exchange), password, user?.password, checked);
  }
}

export const passwordCall = (exchange: Exchange): PasswordCall => ({
  peer: exchange.head.peer ?? '',
  requestBytes:
    Math.min(exchange.bodyBytesMax, Math.max(exchange.bufferedBytes, exchange.contentLength)) +
    (exchange.head.headers.authorization?.length ?? 0),
  get ended() {
    return exchange.ended;
  },
});
