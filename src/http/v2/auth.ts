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
import { type Exchange, type Serve, whole } from '../exchange.js';
import type { HttpRequest, HttpResponse } from '../message.js';
import { type Access, passwordCall } from './access.js';
import type { V2Parts } from './parts.js';
import { faultResponse, jsonAnswer, messageResponse, wrongMethod } from './responses.js';
import { readRole, readUser } from './user-json.js';
import { isMissing, isOutdated, isThere, type UserStore } from './user-store.js';
import { failure } from './writes.js';

type Respond = (response: HttpResponse) => void;

const empty: HttpResponse = { status: 200, headers: { 'Content-Type': 'application/json' }, body: '' };
const methods = ['GET', 'PUT', 'DELETE'];

export function authRoutes(
  parts: V2Parts,
  store: UserStore,
  access: Access,
): readonly (readonly [path: string, serve: Serve])[] {
  const auth = new Auth(parts, store, access);
  const served = (
    serve: (request: HttpRequest, exchange: Exchange, respond: Respond) => void,
    isOpen = false,
  ): Serve => {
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
          serve(request, exchange, respond);
        });
      })(exchange);
  };
  const users = served((request, exchange, respond) => auth.users(request, exchange, respond));
  const roles = served((request, exchange, respond) => auth.roles(request, exchange, respond));
  return [
    ['/v2/auth/enable', served((request, _, respond) => auth.enable(request, respond), true)],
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
  #whenCurrent(respond: Respond, then: () => void): void {
    this.#parts.member.readIndex({ confirmed: then, failed: (error) => respond(faultResponse(failure(error))) });
  }

  enable({ method }: HttpRequest, respond: Respond): void {
    const store = this.#store;
    if (method === 'GET') return respond(jsonAnswer({ enabled: store.isEnabled }));
    this.#whenCurrent(respond, () => {
      const isWanted = method === 'PUT';
      if (store.isEnabled === isWanted) return refuse(respond, 409, `auth: already ${isWanted ? 'en' : 'dis'}abled`);
      const set = () =>
        store.enable(
          isWanted,
          done(respond, () => empty),
        );
      if (!isWanted) return set();
      if (store.user(rootName) === undefined)
        return refuse(respond, 409, 'auth: No root user available, please create one');
      if (store.role(guestName) !== undefined) return set();
      store.putRole(guestRole, true, (answer) => (isFault(answer) ? respond(faultResponse(answer)) : set()));
    });
  }

  users(request: HttpRequest, exchange: Exchange, respond: Respond): void {
    const { method, path, body } = request;
    const name = nameIn(path);
    if (name === undefined)
      return respond(jsonAnswer({ users: listOrNull(this.#store.users.map((user) => this.#shown(user))) }));
    if (method === 'GET') return this.#showUser(name, respond);
    if (method === 'DELETE') return this.#whenCurrent(respond, () => this.#deleteUser(name, respond));
    const change = readUser(text(body));
    if (change === undefined) return refuse(respond, 400, 'Invalid JSON in request body.');
    if (change.user !== name) return refuse(respond, 400, 'User JSON name does not match the name in the URL');
    const isChange = isGiven(change.grant) || isGiven(change.revoke);
    if (isChange && isGiven(change.roles))
      return refuse(respond, 400, 'User JSON contains both roles and grant/revoke');
    this.#whenCurrent(respond, () => {
      const old = this.#store.user(name);
      if (!isChange && (isGiven(change.roles) || old === undefined)) this.#createUser(change, exchange, respond);
      else if (old === undefined) refuse(respond, 404, `auth: User ${name} does not exist.`);
      else this.#changeUser(old, change, exchange, respond);
    });
  }

  #showUser(name: string, respond: Respond): void {
    const user = this.#store.user(name);
    if (user === undefined) return refuse(respond, 404, `auth: User ${name} does not exist.`);
    const missing = (user.roles ?? []).find((role) => this.#store.role(role) === undefined);
    if (missing !== undefined) return refuse(respond, 404, `auth: Role ${missing} does not exist.`);
    respond(jsonAnswer(this.#shown(name)));
  }

  #shown(name: string): JsonOut {
    const roles = (this.#store.user(name)?.roles ?? []).flatMap((role) => this.#store.role(role) ?? []);
    return { user: name, roles: roles.length > 0 ? roles : undefined };
  }

  #createUser(change: UserChange, exchange: Exchange, respond: Respond): void {
    const { user, roles, password } = withRootRole(change);
    if (password === undefined) return refuse(respond, 400, `auth: Cannot create user ${user} with an empty password`);
    this.#hash(exchange, password, (hash) => {
      const status = isGiven(change.roles) ? 200 : 201;
      const created = done(respond, () => jsonAnswer({ user, roles }, status));
      this.#store.putUser({ user, password: hash, roles }, true, (answer) => {
        if (isThere(answer)) refuse(respond, 409, `auth: User ${user} already exists.`);
        else created(answer);
      });
    });
  }

  #changeUser(old: User, change: UserChange, exchange: Exchange, respond: Respond): void {
    const put = (hash?: string) => {
      // Its roles may have changed while the password was hashed.
      const present = this.#store.user(old.user);
      if (present === undefined) return refuse(respond, 404, `auth: User ${old.user} does not exist.`);
      const changed = changedUser(present, change, hash);
      if (isUserFault(changed)) return refuse(respond, changed.status, changed.why);
      const { user, roles } = changed;
      const again = () => put(hash);
      this.#store.putUser(changed, false, this.#updated(exchange, { user, roles }, again));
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

  #deleteUser(name: string, respond: Respond): void {
    if (this.#store.isEnabled && name === rootName)
      return refuse(respond, 403, 'auth: Cannot delete root user while auth is enabled.');
    this.#store.deleteUser(name, deleted(respond, `auth: User ${name} does not exist`));
  }

  roles({ method, path, body }: HttpRequest, exchange: Exchange, respond: Respond): void {
    const store = this.#store;
    const name = nameIn(path);
    if (name === undefined)
      return respond(jsonAnswer({ roles: store.roles.flatMap((role) => store.role(role) ?? []) }));
    const role = store.role(name);
    if (method === 'GET')
      return role === undefined
        ? refuse(respond, 404, `auth: Role ${name} does not exist.`)
        : respond(jsonAnswer(role));
    const change = method === 'PUT' ? readRole(text(body)) : undefined;
    if (method === 'PUT') {
      if (change === undefined) return refuse(respond, 400, 'Invalid JSON in request body.');
      if (change.role !== name) return refuse(respond, 400, 'Role JSON name does not match the name in the URL');
      if (isChange(change) && !isEmpty(change.permissions))
        return refuse(respond, 400, 'Role JSON contains both permissions and grant/revoke');
    }
    if (name === rootName) return refuse(respond, 403, 'auth: Cannot modify role root: is root role.');
    this.#whenCurrent(respond, () => {
      if (change === undefined) store.deleteRole(name, deleted(respond, `auth: Role ${name} doesn't exist.`));
      else if (isChange(change)) this.#changeRole(change, exchange, respond);
      else this.#createRole(change, respond);
    });
  }

  #createRole({ role, permissions }: RoleChange, respond: Respond): void {
    const created = done(respond, () => jsonAnswer({ role, permissions }, 201));
    this.#store.putRole({ role, permissions }, true, (answer) => {
      if (isThere(answer)) refuse(respond, 409, `auth: Role ${role} already exists.`);
      else created(answer);
    });
  }

  #changeRole(change: RoleChange, exchange: Exchange, respond: Respond): void {
    const old = this.#store.role(change.role);
    if (old === undefined) return refuse(respond, 404, `auth: Role ${change.role} does not exist.`);
    const changed = changedRole(old, change);
    if (isUserFault(changed)) return refuse(respond, changed.status, changed.why);
    const again = () => this.#changeRole(change, exchange, respond);
    this.#store.putRole(changed, false, this.#updated(exchange, changed, again));
  }
}

const isGiven = (list: readonly string[] | null): boolean => list !== null && list.length > 0;
const isChange = ({ grant, revoke }: RoleChange): boolean => !isEmpty(grant) || !isEmpty(revoke);
const listOrNull = (list: readonly JsonOut[]): JsonOut => (list.length === 0 ? null : list);

/** `/v2/auth/users/ada` names a user, and `/v2/auth/users/` does not. */
const nameIn = (path: string): string | undefined => path.split('/')[4] || undefined;

function refuse(respond: Respond, status: number, why: string): void {
  respond(messageResponse(status, why));
}

/** Answers when a write was applied. */
function done(respond: Respond, response: () => HttpResponse): (answer: Answer) => void {
  return (answer) => respond(isFault(answer) ? faultResponse(answer) : response());
}

function deleted(respond: Respond, missing: string): (answer: Answer) => void {
  const ended = done(respond, () => empty);
  return (answer) => (isMissing(answer) ? refuse(respond, 404, missing) : ended(answer));
}
