/**
 * A member's `Guard`, backed by the store of users and roles.
 *
 * While auth is disabled, it allows everything. As in etcd, a certificate names its user even then, so that the user's
 * calls in progress continue when auth is enabled.
 */
import type { Bytes } from '../base/bytes.js';
import type { ErrorName } from '../wire/errors.js';
import { Caller, type Credentials, callerOf, type Identity, thisMember, tokenOf } from './caller.js';
import type { AuthError, Guard } from './guard.js';
import type { KeyRange } from './key-range.js';
import type { AuthStore } from './store.js';
import { root } from './store.js';
import type { Tokens } from './tokens.js';

export interface UserGuardDeps {
  readonly store: AuthStore;
  readonly tokens: Tokens;
  /** Without a token, the common name of a verified client certificate is the user. */
  readonly usersByCertificate: boolean;
}

export class UserGuard implements Guard {
  readonly #deps: UserGuardDeps;
  #self = thisMember;

  constructor(deps: UserGuardDeps) {
    this.#deps = deps;
  }

  get allowsAll(): boolean {
    return !this.#deps.store.isEnabled;
  }

  get revision(): number {
    return this.#deps.store.revision;
  }

  identify(credentials: Credentials): Caller | ErrorName {
    const token = this.allowsAll ? undefined : tokenOf(credentials);
    if (token === undefined) return this.#withoutToken(credentials);
    const { store, tokens } = this.#deps;
    const identity = tokens.identify(token, this.revision);
    if (identity === undefined) return 'invalidAuthToken';
    const { username, authRevision } = identity;
    // A signed token cannot be revoked. In etcd, it can still manage the cluster after its user has a new password.
    if (!store.isLoginValid(username, authRevision)) return 'authOldRevision';
    return callerOf(credentials, username, authRevision);
  }

  #withoutToken(credentials: Credentials): Caller {
    const { commonName } = credentials;
    if (!this.#deps.usersByCertificate || commonName === undefined) return callerOf(credentials, '', 0);
    // A JSON gateway outside of this server sends this header. Its certificate says nothing about the user.
    if (credentials.metadata('grpcgateway-accept') !== undefined) return callerOf(credentials, '', 0);
    // A browser presents its certificate for any page, and any page can send gRPC. `http/access.ts` covers the rest.
    if (credentials.metadata('sec-fetch-site')?.endsWith('-site')) return callerOf(credentials, '', 0);
    return callerOf(credentials, commonName, this.revision, this.allowsAll ? 'presumed' : 'certificate');
  }

  loginIndex(credentials: Credentials): number {
    const token = this.allowsAll ? undefined : tokenOf(credentials);
    return token === undefined ? 0 : this.#deps.tokens.loginIndexOf(token);
  }

  refresh(caller: Caller): Caller | ErrorName {
    const { address: from, username, authRevision, source } = caller;
    if (this.allowsAll || isAnonymous(caller) || authRevision >= this.revision) return caller;
    // A certificate does not depend on the user's password.
    if (source === 'token' && !this.#deps.store.isCallValid(username, authRevision)) return 'invalidAuthToken';
    return Object.assign(new Caller(from, username, this.revision, source), { usage: caller.usage });
  }

  /** A Go member rejects the revocation of an expired lease, unless the entry names root as its user. */
  get self(): Caller {
    if (this.allowsAll) return thisMember;
    if (this.#self.authRevision !== this.revision) this.#self = new Caller(thisMember.address, root, this.revision);
    return this.#self;
  }

  user(caller: Identity): AuthError {
    return !this.allowsAll && isAnonymous(caller) ? 'userEmpty' : undefined;
  }

  root(caller: Identity): AuthError {
    return orNoUser(caller, this.#deps.store.checkRoot(caller.username));
  }

  read(caller: Identity, key: Bytes, rangeEnd: Bytes): AuthError {
    return orNoUser(caller, this.#deps.store.checkAccess(caller.username, caller.authRevision, 'read', key, rangeEnd));
  }

  write({ username, authRevision }: Identity, key: Bytes, rangeEnd: Bytes): AuthError {
    return this.#deps.store.checkAccess(username, authRevision, 'write', key, rangeEnd);
  }

  readable({ username, authRevision }: Identity): readonly KeyRange[] | ErrorName {
    return this.#deps.store.readable(username, authRevision);
  }
}

const isAnonymous = ({ username, authRevision }: Identity): boolean => username === '' && authRevision === 0;

/** A presumed user's client may still log in by password. It resumes a stream after `userEmpty`, but not a denial. */
const orNoUser = ({ isPresumed }: Identity, error: AuthError): AuthError =>
  error !== undefined && isPresumed === true ? 'userEmpty' : error;
