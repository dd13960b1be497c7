/** `/v2/auth`: the users and roles of the v2 API. Error texts and semantics are etcd's. */
import { text } from '../../base/bytes.js';
import { idToHex } from '../../base/ids.js';
import type { JsonOut } from '../../base/text/json.js';
import { isV2Error, type V2Result } from '../../v2/store.js';
import {
  applyRoleChange,
  applyUserChange,
  guestName,
  guestRole,
  isEmpty,
  isUserError,
  type RoleChange,
  rootName,
  type User,
  type UserChange,
  withRootRole,
} from '../../v2/users.js';
import type { ErrorName } from '../../wire/errors.js';
import { buffered, type Exchange, type Serve } from '../exchange.js';
import type { HttpRequest, HttpResponse } from '../message.js';
import { type AccessControl, passwordCall } from './access.js';
import type { V2Deps } from './deps.js';
import { jsonReply, messageResponse, v2ErrorResponse, wrongMethod } from './responses.js';
import { readRole, readUser } from './user-json.js';
import { isConflict, isDuplicate, isMissing, type UserStore } from './user-store.js';
import { toV2Error } from './writes.js';

const emptyResponse: HttpResponse = { status: 200, headers: { 'Content-Type': 'application/json' }, body: '' };
const methods = ['GET', 'PUT', 'DELETE'];

export function authRoutes(
  deps: V2Deps,
  store: UserStore,
  access: AccessControl,
): readonly (readonly [path: string, serve: Serve])[] {
  const auth = new AuthHandlers(deps, store, access);
  const endpoint = (serve: (request: HttpRequest, exchange: Exchange) => void, isPublic = false): Serve => {
    return (exchange) =>
      buffered((request, respond) => {
        const { method, path } = request;
        const names = path.replace(/\/$/, '').split('/').slice(3);
        const allowed = names.length === 1 && names[0] !== 'enable' ? ['GET'] : methods;
        if (names.length > 2) return respond(messageResponse(400, 'Invalid path'));
        if (!allowed.includes(method)) return respond(wrongMethod(...allowed));
        if (access.rejectIfNoStore(exchange)) return;
        access.whenPermitted(exchange, isPublic && method === 'GET', () => {
          exchange.addHeaders({ 'X-Etcd-Cluster-Id': idToHex(deps.member.clusterId) });
          serve(request, exchange);
        });
      })(exchange);
  };
  const users = endpoint((request, exchange) => auth.users(request, exchange));
  const roles = endpoint((request, exchange) => auth.roles(request, exchange));
  return [
    ['/v2/auth/enable', endpoint((request, exchange) => auth.enable(request, exchange), true)],
    ['/v2/auth/users', users],
    ['/v2/auth/users/', users],
    ['/v2/auth/roles', roles],
    ['/v2/auth/roles/', roles],
  ];
}

class AuthHandlers {
  readonly #deps: V2Deps;
  readonly #store: UserStore;
  readonly #access: AccessControl;

  constructor(deps: V2Deps, store: UserStore, access: AccessControl) {
    this.#access = access;
    this.#deps = deps;
    this.#store = store;
  }

  /** Runs `then` after a read index, so that a change is never based on stale users or roles. */
  #afterReadIndex(exchange: Exchange, then: () => void): void {
    const failed = (error: ErrorName) =>
      error === 'permissionDenied'
        ? this.#access.whenPermitted(exchange, false, () => this.#afterReadIndex(exchange, then))
        : exchange.respond(v2ErrorResponse(toV2Error(error)));
    this.#deps.member.readIndex({ context: exchange, confirmed: then, failed });
  }

  enable({ method }: HttpRequest, exchange: Exchange): void {
    const store = this.#store;
    if (method === 'GET') return exchange.respond(jsonReply({ enabled: store.isEnabled }));
    this.#afterReadIndex(exchange, () => {
      const enable = method === 'PUT';
      if (store.isEnabled === enable) return reject(exchange, 409, `auth: already ${enable ? 'en' : 'dis'}abled`);
      const applied = onApplied(exchange, () => emptyResponse);
      const set = () => store.enable(enable, exchange, applied);
      if (!enable) return set();
      if (store.user(rootName) === undefined)
        return reject(exchange, 409, 'auth: No root user available, please create one');
      if (store.role(guestName) !== undefined) return set();
      store.putRole(guestRole, true, exchange, (result) => (isV2Error(result) ? applied(result) : set()));
    });
  }

  users(request: HttpRequest, exchange: Exchange): void {
    const { method, path, body } = request;
    const name = nameIn(path);
    if (name === undefined)
      return exchange.respond(jsonReply({ users: listOrNull(this.#store.users.map((user) => this.#userJson(user))) }));
    if (method === 'GET') return this.#showUser(name, exchange);
    if (method === 'DELETE') return this.#afterReadIndex(exchange, () => this.#deleteUser(name, exchange));
    const change = readUser(text(body));
    if (change === undefined) return reject(exchange, 400, 'Invalid JSON in request body.');
    if (change.user !== name) return reject(exchange, 400, 'User JSON name does not match the name in the URL');
    const hasGrantOrRevoke = hasItems(change.grant) || hasItems(change.revoke);
    if (hasGrantOrRevoke && hasItems(change.roles))
      return reject(exchange, 400, 'User JSON contains both roles and grant/revoke');
    this.#afterReadIndex(exchange, () => {
      const old = this.#store.user(name);
      if (!hasGrantOrRevoke && (hasItems(change.roles) || old === undefined)) this.#createUser(change, exchange);
      else if (old === undefined) reject(exchange, 404, `auth: User ${name} does not exist.`);
      else this.#changeUser(old, change, exchange);
    });
  }

  #showUser(name: string, exchange: Exchange): void {
    const user = this.#store.user(name);
    if (user === undefined) return reject(exchange, 404, `auth: User ${name} does not exist.`);
    const missing = (user.roles ?? []).find((role) => this.#store.role(role) === undefined);
    if (missing !== undefined) return reject(exchange, 404, `auth: Role ${missing} does not exist.`);
    exchange.respond(jsonReply(this.#userJson(name)));
  }

  #userJson(name: string): JsonOut {
    const roles = (this.#store.user(name)?.roles ?? []).flatMap((role) => this.#store.role(role) ?? []);
    return { user: name, roles: roles.length > 0 ? roles : undefined };
  }

  #createUser(change: UserChange, exchange: Exchange): void {
    const { user, roles, password } = withRootRole(change);
    if (password === undefined) return reject(exchange, 400, `auth: Cannot create user ${user} with an empty password`);
    this.#hash(exchange, password, (hash) => {
      const status = hasItems(change.roles) ? 200 : 201;
      const created = onApplied(exchange, () => jsonReply({ user, roles }, status));
      this.#store.putUser({ user, password: hash, roles }, true, exchange, (result) => {
        if (isDuplicate(result)) reject(exchange, 409, `auth: User ${user} already exists.`);
        else created(result);
      });
    });
  }

  #changeUser(old: User, change: UserChange, exchange: Exchange): void {
    const put = (hash?: string) => {
      // Reread the user, whose roles may have changed while the password was hashed.
      const current = this.#store.user(old.user);
      if (current === undefined) return reject(exchange, 404, `auth: User ${old.user} does not exist.`);
      const changed = applyUserChange(current, change, hash);
      if (isUserError(changed)) return reject(exchange, changed.status, changed.reason);
      const { user, roles } = changed;
      const retry = () => put(hash);
      this.#store.putUser(changed, false, exchange, this.#onUpdated(exchange, { user, roles }, retry));
    };
    if (change.password === undefined) put();
    else this.#hash(exchange, change.password, put, old.password);
  }

  /** Responds to an update, or retries it if a concurrent one came first. etcd would overwrite the other one. */
  #onUpdated(exchange: Exchange, body: JsonOut, retry: () => void): (result: V2Result) => void {
    return (result) => {
      if (exchange.ended) return;
      if (isConflict(result)) this.#access.whenPermitted(exchange, false, retry);
      else exchange.respond(isV2Error(result) ? v2ErrorResponse(result) : jsonReply(body));
    };
  }

  /** Hashes a password, then authorizes the caller again, because hashing may queue for seconds. */
  #hash(exchange: Exchange, password: string, then: (hash: string) => void, current?: string): void {
    const hashed = (hash: string | undefined) =>
      hash === undefined
        ? exchange.respond(v2ErrorResponse(toV2Error('tooManyRequests')))
        : this.#access.whenPermitted(exchange, false, () => then(hash));
    this.#deps.passwords.hash(passwordCall(exchange), password, hashed, current);
  }

  #deleteUser(name: string, exchange: Exchange): void {
    if (this.#store.isEnabled && name === rootName)
      return reject(exchange, 403, 'auth: Cannot delete root user while auth is enabled.');
    this.#store.deleteUser(name, exchange, onDeleted(exchange, `auth: User ${name} does not exist`));
  }

  roles({ method, path, body }: HttpRequest, exchange: Exchange): void {
    const store = this.#store;
    const name = nameIn(path);
    if (name === undefined)
      return exchange.respond(jsonReply({ roles: store.roles.flatMap((role) => store.role(role) ?? []) }));
    const role = store.role(name);
    if (method === 'GET')
      return role === undefined
        ? reject(exchange, 404, `auth: Role ${name} does not exist.`)
        : exchange.respond(jsonReply(role));
    const change = method === 'PUT' ? readRole(text(body)) : undefined;
    if (method === 'PUT') {
      if (change === undefined) return reject(exchange, 400, 'Invalid JSON in request body.');
      if (change.role !== name) return reject(exchange, 400, 'Role JSON name does not match the name in the URL');
      if (hasGrantOrRevoke(change) && !isEmpty(change.permissions))
        return reject(exchange, 400, 'Role JSON contains both permissions and grant/revoke');
    }
    if (name === rootName) return reject(exchange, 403, 'auth: Cannot modify role root: is root role.');
    this.#afterReadIndex(exchange, () => {
      if (change === undefined)
        store.deleteRole(name, exchange, onDeleted(exchange, `auth: Role ${name} doesn't exist.`));
      else if (hasGrantOrRevoke(change)) this.#changeRole(change, exchange);
      else this.#createRole(change, exchange);
    });
  }

  #createRole({ role, permissions }: RoleChange, exchange: Exchange): void {
    const created = onApplied(exchange, () => jsonReply({ role, permissions }, 201));
    this.#store.putRole({ role, permissions }, true, exchange, (result) => {
      if (isDuplicate(result)) reject(exchange, 409, `auth: Role ${role} already exists.`);
      else created(result);
    });
  }

  #changeRole(change: RoleChange, exchange: Exchange): void {
    const old = this.#store.role(change.role);
    if (old === undefined) return reject(exchange, 404, `auth: Role ${change.role} does not exist.`);
    const changed = applyRoleChange(old, change);
    if (isUserError(changed)) return reject(exchange, changed.status, changed.reason);
    const retry = () => this.#changeRole(change, exchange);
    this.#store.putRole(changed, false, exchange, this.#onUpdated(exchange, changed, retry));
  }
}

const hasItems = (list: readonly string[] | null): boolean => list !== null && list.length > 0;
const hasGrantOrRevoke = ({ grant, revoke }: RoleChange): boolean => !isEmpty(grant) || !isEmpty(revoke);
const listOrNull = (list: readonly JsonOut[]): JsonOut => (list.length === 0 ? null : list);

/** `/v2/auth/users/ada` names a user, and `/v2/auth/users/` does not. */
const nameIn = (path: string): string | undefined => path.split('/')[4] || undefined;

function reject(exchange: Exchange, status: number, reason: string): void {
  exchange.respond(messageResponse(status, reason));
}

function onApplied(exchange: Exchange, response: () => HttpResponse): (result: V2Result) => void {
  return (result) => exchange.respond(isV2Error(result) ? v2ErrorResponse(result) : response());
}

function onDeleted(exchange: Exchange, missing: string): (result: V2Result) => void {
  const applied = onApplied(exchange, () => emptyResponse);
  return (result) => (isMissing(result) ? reject(exchange, 404, missing) : applied(result));
}
