/**
 * A member's `Guard`, backed by the store of users and roles.
 *
 * While auth is disabled, it allows everything. As in etcd, client certificates still identify users, so that their
 * in-flight calls survive when auth is enabled.
 */
import type { Bytes } from '../base/bytes.js';
import type { ErrorName } from '../wire/errors.js';
import { Caller, type Credentials, callerOf, type Identity, thisMember, tokenOf } from './caller.js';
import type { AuthError, Guard } from './guard.js';
import type { KeyRange } from './key-range.js';
import type { AuthStore } from './store.js';
import { rootName } from './store.js';
import type { Tokens } from './tokens.js';

export interface UserGuardDeps {
  readonly store: AuthStore;
  readonly tokens: Tokens;
  /** Without a token, the common name of a verified client certificate is the user. */
  readonly usersByCertificate: boolean;
}

export class UserGuard implements Guard {
  readonly #deps: UserGuardDeps;
  #internalCaller = thisMember;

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
    if (token === undefined) return this.#identifyByCertificate(credentials);
    const { store, tokens } = this.#deps;
    const identity = tokens.identify(token, this.revision);
    if (identity === undefined) return 'invalidAuthToken';
    const { username, authRevision } = identity;
    // A JWT cannot be revoked, so check its revision. etcd still accepts it for admin calls after a password change.
    if (!store.isLoginValid(username, authRevision)) return 'authOldRevision';
    return callerOf(credentials, username, authRevision);
  }

  #identifyByCertificate(credentials: Credentials): Caller {
    const { commonName } = credentials;
    if (!this.#deps.usersByCertificate || commonName === undefined) return callerOf(credentials, '', 0);
    // This header marks an external grpc-gateway, whose certificate does not identify the end user.
    if (credentials.metadata('grpcgateway-accept') !== undefined) return callerOf(credentials, '', 0);
    // Prevent CSRF: browsers send their certificate on cross-site gRPC calls too. `http/access.ts` covers HTTP.
    if (credentials.metadata('sec-fetch-site')?.endsWith('-site')) return callerOf(credentials, '', 0);
    return callerOf(credentials, commonName, this.revision, this.allowsAll ? 'presumed' : 'certificate');
  }

  loginIndex(credentials: Credentials): number {
    const token = this.allowsAll ? undefined : tokenOf(credentials);
    return token === undefined ? 0 : this.#deps.tokens.loginIndexOf(token);
  }

  refresh(caller: Caller): Caller | ErrorName {
    const { address, username, authRevision, source } = caller;
    if (this.allowsAll || isAnonymous(caller) || authRevision >= this.revision) return caller;
    // A certificate does not depend on the user's password.
    if (source === 'token' && !this.#deps.store.isCallValid(username, authRevision)) return 'invalidAuthToken';
    return Object.assign(new Caller(address, username, this.revision, source), { usage: caller.usage });
  }

  /** Runs as root while auth is enabled, because etcd members would otherwise reject revocations of expired leases. */
  get internalCaller(): Caller {
    if (this.allowsAll) return thisMember;
    if (this.#internalCaller.authRevision !== this.revision)
      this.#internalCaller = new Caller(thisMember.address, rootName, this.revision);
    return this.#internalCaller;
  }

  checkUser(caller: Identity): AuthError {
    return !this.allowsAll && isAnonymous(caller) ? 'userEmpty' : undefined;
  }

  checkRoot(caller: Identity): AuthError {
    return orUserEmpty(caller, this.#deps.store.checkRoot(caller.username));
  }

  checkRead(caller: Identity, key: Bytes, rangeEnd: Bytes): AuthError {
    return orUserEmpty(
      caller,
      this.#deps.store.checkAccess(caller.username, caller.authRevision, 'read', key, rangeEnd),
    );
  }

  checkWrite({ username, authRevision }: Identity, key: Bytes, rangeEnd: Bytes): AuthError {
    return this.#deps.store.checkAccess(username, authRevision, 'write', key, rangeEnd);
  }

  readableRanges({ username, authRevision }: Identity): readonly KeyRange[] | ErrorName {
    return this.#deps.store.readableRanges(username, authRevision);
  }
}

const isAnonymous = ({ username, authRevision }: Identity): boolean => username === '' && authRevision === 0;

/** Turns a presumed user's error into `userEmpty`, after which its client can log in and resume the stream. */
const orUserEmpty = ({ isFromCertWithoutAuth }: Identity, error: AuthError): AuthError =>
  error !== undefined && isFromCertWithoutAuth === true ? 'userEmpty' : error;
