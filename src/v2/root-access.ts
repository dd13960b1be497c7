/**
 * Protects the v2 store from the v3 API while only the v2 API has users. The v3 API is then open to everyone, but a
 * snapshot contains the v2 store, a new member receives it, and whoever enables v3 authentication could do both. So such
 * calls need a v2 user with the role root.
 *
 * That user logs in through `Authenticate`, as any v3 client can. The token is the value of v2's own `Authorization`
 * header, because every member must accept it, and a login must not change the log. A token that was signed with the
 * password's hash could be forged by whoever holds a snapshot.
 *
 * A member that has lost the v2 store cannot tell whether it has users. While another member has the store, it rejects
 * these calls from everyone.
 *
 * Checking a password is slow. `verify` does that when a call arrives, and `check` is quick enough to repeat afterwards.
 */
import { base64Encode } from '@bufbuild/protobuf/wire';
import { type Credentials, tokenOf } from '../auth/caller.js';
import { methodDemands } from '../auth/demands.js';
import type { AuthError, Guard } from '../auth/guard.js';
import { isSamePassword, type PasswordCall, type Passwords } from '../auth/passwords.js';
import { type Bytes, equalBytes, utf8 } from '../base/bytes.js';
import { sha256 } from '../base/hashes/digest.js';
import type { V2Store } from './store.js';
import { isAuthEnabled, type Login, parseBasicAuth, rootName, storedUser, type User, usersPath } from './users.js';

/** Root's methods that stay open, because they neither reveal nor stop the v2 store, and v3 clients call them routinely. */
const openMethods: ReadonlySet<string> = new Set([
  '/etcdserverpb.KV/Compact',
  '/etcdserverpb.Maintenance/Defragment',
  '/etcdserverpb.Maintenance/HashKV',
]);

/** These stay open on a member that has lost the store. Its snapshot has no v2 data, and it must be able to stop leading. */
const openWithoutStore: ReadonlySet<string> = new Set([
  '/etcdserverpb.Maintenance/Snapshot',
  '/etcdserverpb.Maintenance/MoveLeader',
]);

export interface V2RootDeps {
  readonly v2: V2Store;
  readonly guard: Pick<Guard, 'allowsAll' | 'identify'>;
  readonly passwords: Pick<Passwords, 'check'>;
  /** See `Restorer`. */
  afterInstall(callback: () => void): void;
  /** Whether this member has lost the v2 store while another still has it. */
  lacksStore(): boolean;
}

interface KnownUsers {
  readonly isEnabled: boolean;
  readonly lacksStore: boolean;
  readonly users: ReadonlyMap<string, User | undefined>;
}

export class V2RootAccess {
  readonly #deps: V2RootDeps;
  /** By user: the digest of the password that was last found correct, and the hash that it was checked against. */
  readonly #verified = new Map<string, { readonly digest: Bytes; readonly hash: string | undefined }>();
  /** Stands in for the v2 store while a snapshot replaces it, because an empty store would let everyone in. */
  #beforeInstall: KnownUsers | undefined;

  constructor(deps: V2RootDeps) {
    this.#deps = deps;
  }

  restoreStarted(): void {
    const { v2 } = this.#deps;
    const isEnabled = isAuthEnabled(v2);
    const names = isEnabled ? v2.namesIn(usersPath) : [];
    const users = new Map(names.map((name) => [name, storedUser(v2, name)]));
    this.#beforeInstall = { isEnabled, lacksStore: this.#lacksStore, users };
  }

  restoreEnded(): void {
    this.#beforeInstall = undefined;
  }

  /** Whether only the v2 API has users, or may have them. */
  get isRequired(): boolean {
    if (!this.#deps.guard.allowsAll) return false;
    return this.#lacksStore || (this.#beforeInstall?.isEnabled ?? isAuthEnabled(this.#deps.v2));
  }

  get #lacksStore(): boolean {
    return this.#beforeInstall?.lacksStore ?? this.#deps.lacksStore();
  }

  /** Whether a gRPC method needs v2's root now. */
  protects(path: string): boolean {
    if (!this.isRequired || methodDemands[path] !== 'root' || openMethods.has(path)) return false;
    return !(this.#lacksStore && openWithoutStore.has(path));
  }

  /** `done` gets the token, or an error. */
  logIn(call: PasswordCall, login: Login, done: (result: { token: string } | NonNullable<AuthError>) => void): void {
    this.#checkPassword(call, login, (error) => {
      if (error !== undefined) return done(error);
      // Clients may already have the password of a future v3 user. They go on without a token after this error.
      if (!this.#isVerified(login)) return done('authNotEnabled');
      done({ token: `Basic ${base64Encode(utf8(`${login.name}:${login.password}`))}` });
    });
  }

  /** Checks the password in the caller's token, if it has one, and then passes the result of `check` to `done`. */
  verify(call: PasswordCall, credentials: Credentials, done: (error: AuthError) => void): void {
    const login = parseBasicAuth(tokenOf(credentials) ?? '');
    if (login === undefined) return done(this.check(credentials));
    this.#checkPassword(call, login, (error) => done(error ?? this.check(credentials)));
  }

  /** Returns an error if v2's root is required, and the caller is not known to be it. */
  check(credentials: Credentials): AuthError {
    if (!this.isRequired) return undefined;
    if (this.#lacksStore) return 'v2StoreLost';
    const login = parseBasicAuth(tokenOf(credentials) ?? '');
    if (login !== undefined) return this.#isVerified(login) ? undefined : 'invalidAuthToken';
    // Without v3 users, the guard takes a name only from a certificate.
    const caller = this.#deps.guard.identify(credentials);
    const isRoot = typeof caller !== 'string' && caller.username !== '' && this.#root(caller.username) !== undefined;
    return isRoot ? undefined : 'permissionDenied';
  }

  #root(name: string): User | undefined {
    const user = this.#beforeInstall ? this.#beforeInstall.users.get(name) : storedUser(this.#deps.v2, name);
    return user?.roles?.includes(rootName) === true ? user : undefined;
  }

  #isVerified({ name, password }: Login): boolean {
    const [known, user] = [this.#verified.get(name), this.#root(name)];
    if (known === undefined || user === undefined) return false;
    return isSamePassword(known.hash, user.password) && equalBytes(known.digest, digestOf(password));
  }

  /** Records a correct password. A wrong one is no error here. */
  #checkPassword(call: PasswordCall, login: Login, done: (error: AuthError) => void): void {
    const hash = this.#root(login.name)?.password;
    // Never skip this for a known password, or guesses would no longer be slow.
    this.#deps.passwords.check(call, login.password, hash, (isCorrect) => {
      if (isCorrect === true) this.#verified.set(login.name, { digest: digestOf(login.password), hash });
      // An install may have begun during the check, and `done` goes on to use the store.
      this.#deps.afterInstall(() => done(isCorrect === undefined ? 'tooManyRequests' : undefined));
    });
  }
}

function digestOf(password: string): Bytes {
  const hash = sha256();
  hash.update(utf8(password));
  return hash.digest();
}
