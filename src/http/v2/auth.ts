/** `/v2/auth`: the users and roles of the v2 API. Texts, and which request does what, are etcd's. */
import { text } from '../../base/bytes.js';
import { idToHex } from '../../base/ids.js';
import type { JsonOut } from '../../base/json.js';
import { type Answer, isFault } from '../../v2/store.js';
import {
  changedRole,
  changedUser,
  guestName,
  guestRole,
  isEmpty,
  isUserFault,
  type RoleChange,
  rootName,
  type User,
  type UserChange,
  withRootRole,
} from '../../v2/users.js';
import type { ErrorName } from '../../wire/errors.js';
import { type Exchange, type Serve, whole } from '../exchange.js';
import type { HttpRequest, HttpResponse } from '../message.js';
import { type Access, passwordCall } from './access.js';
import type { V2Parts } from './parts.js';
import { faultResponse, jsonAnswer, messageResponse, wrongMethod } from './responses.js';
import { readRole, readUser } from './user-json.js';
import { isMissing, isOutdated, isThere, type UserStore } from './user-store.js';
import { failure } from './writes.js';

const empty: HttpResponse = { status: 200, headers: { 'Content-Type': 'application/json' }, body: '' };
const methods = ['GET', 'PUT', 'DELETE'];

export function authRoutes(
  parts: V2Parts,
  store: UserStore,
  access: Access,
): readonly (readonly [path: string, serve: Serve])[] {
  const auth = new Auth(parts, store, access);
  const served = (serve: (request: HttpRequest, exchange: Exchange) => void, isOpen = false): Serve => {
    return (exchange) =>
      whole((request, respond) => {
        const { method, path } = request;
        const names = path.replace(/\/$/, '').split('/').slice(3);
        const allowed = names.length === 1 && names[0] !== 'enable' ? ['GET'] : methods;
        if (names.length > 2) return respond(messageResponse(400, 'Invalid path'));
        if (!allowed.includes(method)) return respond(wrongMethod(...allowed));
        if (access.refusedWithoutStore(exchange)) return;
        access.whenPermitted(exchange, isOpen && method === 'GET', () => {
          exchange.addHeaders({ 'X-Etcd-Cluster-Id': idToHex(parts.member.clusterId) });
          serve(request, exchange);
        });
      })(exchange);
  };
  const users = served((request, exchange) => auth.users(request, exchange));
  const roles = served((request, exchange) => auth.roles(request, exchange));
  return [
    ['/v2/auth/enable', served((request, exchange) => auth.enable(request, exchange), true)],
    ['/v2/auth/users', users],
    ['/v2/auth/users/', users],
    ['/v2/auth/roles', roles],
    ['/v2/auth/roles/', roles],
  ];
}

class Auth {
  readonly #parts: V2Parts;
  readonly #store: UserStore;
  readonly #access: Access;

  constructor(parts: V2Parts, store: UserStore, access: Access) {
    this.#access = access;
    this.#parts = parts;
    this.#store = store;
  }

  /** Changes depend on what is there now, so this member must not be behind. */
  #whenCurrent(exchange: Exchange, then: () => void): void {
    const failed = (error: ErrorName) => exchange.answer(faultResponse(failure(error)));
    this.#parts.member.readIndex({ context: exchange, confirmed: then, failed });
  }

  enable({ method }: HttpRequest, exchange: Exchange): void {
    const store = this.#store;
    if (method === 'GET') return exchange.answer(jsonAnswer({ enabled: store.isEnabled }));
    this.#whenCurrent(exchange, () => {
      const isWanted = method === 'PUT';
      if (store.isEnabled === isWanted) return refuse(exchange, 409, `auth: already ${isWanted ? 'en' : 'dis'}abled`);
      const ended = done(exchange, () => empty);
      const set = () => store.enable(isWanted, exchange, ended);
      if (!isWanted) return set();
      if (store.user(rootName) === undefined)
        return refuse(exchange, 409, 'auth: No root user available, please create one');
      if (store.role(guestName) !== undefined) return set();
      store.putRole(guestRole, true, exchange, (answer) => (isFault(answer) ? ended(answer) : set()));
    });
  }

  users(request: HttpRequest, exchange: Exchange): void {
    const { method, path, body } = request;
    const name = nameIn(path);
    if (name === undefined)
      return exchange.answer(jsonAnswer({ users: listOrNull(this.#store.users.map((user) => this.#shown(user))) }));
    if (method === 'GET') return this.#showUser(name, exchange);
    if (method === 'DELETE') return this.#whenCurrent(exchange, () => this.#deleteUser(name, exchange));
    const change = readUser(text(body));
    if (change === undefined) return refuse(exchange, 400, 'Invalid JSON in request body.');
    if (change.user !== name) return refuse(exchange, 400, 'User JSON name does not match the name in the URL');
    const isChange = isGiven(change.grant) || isGiven(change.revoke);
    if (isChange && isGiven(change.roles))
      return refuse(exchange, 400, 'User JSON contains both roles and grant/revoke');
    this.#whenCurrent(exchange, () => {
      const old = this.#store.user(name);
      if (!isChange && (isGiven(change.roles) || old === undefined)) this.#createUser(change, exchange);
      else if (old === undefined) refuse(exchange, 404, `auth: User ${name} does not exist.`);
      else this.#changeUser(old, change, exchange);
    });
  }

  #showUser(name: string, exchange: Exchange): void {
    const user = this.#store.user(name);
    if (user === undefined) return refuse(exchange, 404, `auth: User ${name} does not exist.`);
    const missing = (user.roles ?? []).find((role) => this.#store.role(role) === undefined);
    if (missing !== undefined) return refuse(exchange, 404, `auth: Role ${missing} does not exist.`);
    exchange.answer(jsonAnswer(this.#shown(name)));
  }

  #shown(name: string): JsonOut {
    const roles = (this.#store.user(name)?.roles ?? []).flatMap((role) => this.#store.role(role) ?? []);
    return { user: name, roles: roles.length > 0 ? roles : undefined };
  }

  #createUser(change: UserChange, exchange: Exchange): void {
    const { user, roles, password } = withRootRole(change);
    if (password === undefined) return refuse(exchange, 400, `auth: Cannot create user ${user} with an empty password`);
    this.#hash(exchange, password, (hash) => {
      const status = isGiven(change.roles) ? 200 : 201;
      const created = done(exchange, () => jsonAnswer({ user, roles }, status));
      this.#store.putUser({ user, password: hash, roles }, true, exchange, (answer) => {
        if (isThere(answer)) refuse(exchange, 409, `auth: User ${user} already exists.`);
        else created(answer);
      });
    });
  }

  #changeUser(old: User, change: UserChange, exchange: Exchange): void {
    const put = (hash?: string) => {
      // Its roles may have changed while the password was hashed.
      const present = this.#store.user(old.user);
      if (present === undefined) return refuse(exchange, 404, `auth: User ${old.user} does not exist.`);
      const changed = changedUser(present, change, hash);
      if (isUserFault(changed)) return refuse(exchange, changed.status, changed.why);
      const { user, roles } = changed;
      const again = () => put(hash);
      this.#store.putUser(changed, false, exchange, this.#updated(exchange, { user, roles }, again));
    };
    if (change.password === undefined) put();
    else this.#hash(exchange, change.password, put, old.password);
  }

  /** Answers an update, or makes it again if another one came first. etcd would undo the other one. */
  #updated(exchange: Exchange, result: JsonOut, again: () => void): (answer: Answer) => void {
    return (answer) => {
      if (exchange.ended) return;
      if (isOutdated(answer)) this.#access.whenPermitted(exchange, false, again);
      else exchange.answer(isFault(answer) ? faultResponse(answer) : jsonAnswer(result));
    };
  }

  /** The request may wait for seconds, so its caller is checked again. */
  #hash(exchange: Exchange, password: string, then: (hash: string) => void, present?: string): void {
    const hashed = (hash: string | undefined) =>
      hash === undefined
        ? exchange.answer(faultResponse(failure('tooManyRequests')))
        : this.#access.whenPermitted(exchange, false, () => then(hash));
    this.#parts.passwords.hash(passwordCall(exchange), password, hashed, present);
  }

  #deleteUser(name: string, exchange: Exchange): void {
    if (this.#store.isEnabled && name === rootName)
      return refuse(exchange, 403, 'auth: Cannot delete root user while auth is enabled.');
    this.#store.deleteUser(name, exchange, deleted(exchange, `auth: User ${name} does not exist`));
  }

  roles({ method, path, body }: HttpRequest, exchange: Exchange): void {
    const store = this.#store;
    const name = nameIn(path);
    if (name === undefined)
      return exchange.answer(jsonAnswer({ roles: store.roles.flatMap((role) => store.role(role) ?? []) }));
    const role = store.role(name);
    if (method === 'GET')
      return role === undefined
        ? refuse(exchange, 404, `auth: Role ${name} does not exist.`)
        : exchange.answer(jsonAnswer(role));
    const change = method === 'PUT' ? readRole(text(body)) : undefined;
    if (method === 'PUT') {
      if (change === undefined) return refuse(exchange, 400, 'Invalid JSON in request body.');
      if (change.role !== name) return refuse(exchange, 400, 'Role JSON name does not match the name in the URL');
      if (isChange(change) && !isEmpty(change.permissions))
        return refuse(exchange, 400, 'Role JSON contains both permissions and grant/revoke');
    }
    if (name === rootName) return refuse(exchange, 403, 'auth: Cannot modify role root: is root role.');
    this.#whenCurrent(exchange, () => {
      if (change === undefined)
        store.deleteRole(name, exchange, deleted(exchange, `auth: Role ${name} doesn't exist.`));
      else if (isChange(change)) this.#changeRole(change, exchange);
      else this.#createRole(change, exchange);
    });
  }

  #createRole({ role, permissions }: RoleChange, exchange: Exchange): void {
    const created = done(exchange, () => jsonAnswer({ role, permissions }, 201));
    this.#store.putRole({ role, permissions }, true, exchange, (answer) => {
      if (isThere(answer)) refuse(exchange, 409, `auth: Role ${role} already exists.`);
      else created(answer);
    });
  }

  #changeRole(change: RoleChange, exchange: Exchange): void {
    const old = this.#store.role(change.role);
    if (old === undefined) return refuse(exchange, 404, `auth: Role ${change.role} does not exist.`);
    const changed = changedRole(old, change);
    if (isUserFault(changed)) return refuse(exchange, changed.status, changed.why);
    const again = () => this.#changeRole(change, exchange);
    this.#store.putRole(changed, false, exchange, this.#updated(exchange, changed, again));
  }
}

const isGiven = (list: readonly string[] | null): boolean => list !== null && list.length > 0;
const isChange = ({ grant, revoke }: RoleChange): boolean => !isEmpty(grant) || !isEmpty(revoke);
const listOrNull = (list: readonly JsonOut[]): JsonOut => (list.length === 0 ? null : list);

/** `/v2/auth/users/ada` names a user, and `/v2/auth/users/` does not. */
const nameIn = (path: string): string | undefined => path.split('/')[4] || undefined;

function refuse(exchange: Exchange, status: number, why: string): void {
  exchange.answer(messageResponse(status, why));
}

/** Answers when a write was applied. */
function done(exchange: Exchange, response: () => HttpResponse): (answer: Answer) => void {
  return (answer) => exchange.answer(isFault(answer) ? faultResponse(answer) : response());
}

function deleted(exchange: Exchange, missing: string): (answer: Answer) => void {
  const ended = done(exchange, () => empty);
  return (answer) => (isMissing(answer) ? refuse(exchange, 404, missing) : ended(answer));
}
