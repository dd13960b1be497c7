/**
 * Who may use the v2 API. Once its own users are enabled, they decide. Before that, it is open, unless the v3 API has
 * users: then only their root may use it.
 */
import { base64Decode } from '@bufbuild/protobuf/wire';
import { lostStore } from '../../apply/v2-requests.js';
import { Caller } from '../../auth/caller.js';
import { isSamePassword, type PasswordCall, type Passwords } from '../../auth/passwords.js';
import { text } from '../../base/bytes.js';
import { guestName, type KeyUse, permits, rootName, type User } from '../../v2/users.js';
import type { Exchange } from '../exchange.js';
import { rootCaller } from '../root-refusal.js';
import type { V2Parts } from './parts.js';
import { faultResponse, messageResponse } from './responses.js';
import type { UserStore } from './user-store.js';
import { failure, internalFault } from './writes.js';

export interface AccessParts extends Pick<V2Parts, 'guard' | 'mode' | 'v2'> {
  readonly store: UserStore;
  readonly passwords: Passwords;
  /** `--client-cert-auth`: without a password, the common name of a certificate is the user. */
  readonly usersByCertificate: boolean;
}

/** What a request needs: the use of a key, the role root, or that and `mayChangeMembers`. */
type Need = KeyUse | 'root' | 'members';

/** Only whole groups of letters can be decoded. */
const basic = /^basic ((?:[\w+/]{4})*(?:[\w+/]{2}==|[\w+/]{3}=)?)$/i;

const modeTexts = {
  halted: 'etcdserver: server stopped',
  restoring: 'etcdserver: this member is receiving a snapshot',
};

export class Access {
  readonly #parts: AccessParts;

  constructor(parts: AccessParts) {
    this.#parts = parts;
  }

  /**
   * `decided` gets the caller for the log, or undefined if the request is refused. The decision stands until `decided`
   * returns. From then on, `exchange.isAllowed` checks it again.
   */
  toKey(exchange: Exchange, use: KeyUse, decided: (caller: Caller | undefined) => void): void {
    if (!this.refusedWithoutStore(exchange)) this.#decide(exchange, use, decided);
  }

  #decide(exchange: Exchange, need: Need, decided: (caller: Caller | undefined) => void): void {
    const { store, guard } = this.#parts;
    if (!store.isEnabled) {
      const caller = this.#openCaller(exchange);
      decided(caller);
      exchange.isAllowed = () => this.#isStillAllowed(exchange, need, caller);
      return;
    }
    this.#identify(exchange, (user) => {
      decided(user !== undefined && this.#permits(user, need) ? guard.self : undefined);
      exchange.isAllowed = () => this.#isStillAllowed(exchange, need, user);
    });
  }

  /** A store that is lost, or is being replaced, has no users and would look open. */
  refusedWithoutStore(exchange: Exchange): boolean {
    const { mode, v2 } = this.#parts;
    const cause = mode.current === 'running' ? v2.state === 'lost' && lostStore : modeTexts[mode.current];
    if (cause !== false) exchange.answer(faultResponse(internalFault(cause)));
    return cause !== false;
  }

  #permits(user: User | 'guest', use: Need): boolean {
    if (typeof use === 'string') return user !== 'guest' && user.roles?.includes(rootName) === true;
    const names = user === 'guest' ? [guestName] : (user.roles ?? []);
    // The rule for recursive requests does not concern guests.
    const asked = user === 'guest' ? { ...use, recursive: false } : use;
    return names.some((name) => {
      const role = this.#parts.store.role(name);
      return role !== undefined && permits(role, asked);
    });
  }

  /**
   * Checks a request again, by the users and roles of now. `before` is who it was admitted as. Passwords take long to
   * check, so a login counts as long as its user has the same hash.
   */
  #isStillAllowed(exchange: Exchange, use: Need, before: Caller | User | 'guest' | undefined): boolean {
    const { store, guard } = this.#parts;
    if (use === 'members' && !this.mayChangeMembers(exchange)) return false;
    if (!store.isEnabled) {
      if (guard.isOpen) return true;
      const caller = before instanceof Caller ? guard.present(before) : this.#openCaller(exchange);
      return typeof caller === 'object' && guard.root(caller) === undefined;
    }
    if (typeof before !== 'object' || before instanceof Caller)
      return this.#permits(this.#withoutPassword(exchange), use);
    const user = store.user(before.user);
    return user !== undefined && isSamePassword(before.password, user.password) && this.#permits(user, use);
  }

  #withoutPassword({ head: { commonName } }: Exchange): User | 'guest' {
    const { store, usersByCertificate } = this.#parts;
    return (usersByCertificate && commonName !== undefined ? store.user(commonName) : undefined) ?? 'guest';
  }

  /** Serves a request that is not for keys, or refuses it. Only root may make it, unless etcd answers everybody. */
  whenPermitted(exchange: Exchange, isForAll: boolean, serve: () => void, need: Need = 'root'): void {
    if (!isForAll && this.refusedWithoutStore(exchange)) return;
    if (isForAll && this.#parts.store.isEnabled) return serve();
    this.#decide(exchange, need, (caller) =>
      caller === undefined ? exchange.answer(messageResponse(401, 'Insufficient credentials')) : serve(),
    );
  }

  /** A member gets all data of v3. So, as in etcd, being the root of v2 is not enough once v3 has users. */
  mayChangeMembers(exchange: Exchange): boolean {
    return this.#openCaller(exchange) !== undefined;
  }

  #openCaller({ head }: Exchange): Caller | undefined {
    // As in etcd, the clients of a v2 proxy are the user that its certificate names.
    const caller = rootCaller(this.#parts.guard, head, true);
    return typeof caller === 'string' ? undefined : caller;
  }

  /** Passes on undefined for wrong credentials. */
  #identify(exchange: Exchange, identified: (user: User | 'guest' | undefined) => void): void {
    const { store, passwords } = this.#parts;
    const { headers } = exchange.head;
    if (!headers.authorization) return identified(this.#withoutPassword(exchange));
    const [, given] = basic.exec(headers.authorization) ?? [];
    const [, name, password] = /^([^:]*):(.*)$/s.exec(given === undefined ? '' : text(base64Decode(given))) ?? [];
    if (name === undefined || password === undefined) return identified(undefined);
    const user = store.user(name);
    const checked = (isRight?: boolean) => {
      if (isRight === undefined) return exchange.answer(faultResponse(failure('tooManyRequests')));
      if (this.refusedWithoutStore(exchange)) return;
      // The user may have changed while the password was checked.
      const present = store.user(name);
      exchange.login = {
        user: name,
        isRight: isRight && present !== undefined && isSamePassword(user?.password, present.password),
      };
      identified(exchange.login.isRight ? present : undefined);
    };
    passwords.check(passwordCall(exchange), password, user?.password, checked);
  }
}

export const passwordCall = (exchange: Exchange): PasswordCall => ({
  peer: exchange.head.peer ?? '',
  requestBytes:
    Math.min(exchange.bodyBytesMax, Math.max(exchange.gatheredBytes, exchange.announcedBytes)) +
    (exchange.head.headers.authorization?.length ?? 0),
  get ended() {
    return exchange.ended;
  },
});
