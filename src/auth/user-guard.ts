/**
 * The guard of a member: decides by the store of users and roles.
 *
 * While auth is disabled, it lets everybody in. As in etcd, a certificate names its user even then, so that the user's
 * calls in progress go on when auth is enabled.
 */
import type { Bytes } from '../base/bytes.js';
import type { ErrorName } from '../wire/errors.js';
import { Caller, type Credentials, callerOf, type Identity, thisMember, tokenOf } from './caller.js';
import type { Guard, Refusal } from './guard.js';
import type { KeyRange } from './key-range.js';
import type { AuthStore } from './store.js';
import { root } from './store.js';
import type { Tokens } from './tokens.js';

export interface UserGuardParts {
  readonly store: AuthStore;
  readonly tokens: Tokens;
  /** Without a token, the common name of a verified client certificate is the user. */
  readonly usersByCertificate: boolean;
}

export class UserGuard implements Guard {
  readonly #parts: UserGuardParts;
  #self = thisMember;

  constructor(parts: UserGuardParts) {
    this.#parts = parts;
  }

  get isOpen(): boolean {
    return !this.#parts.store.isEnabled;
  }

  get revision(): number {
    return this.#parts.store.revision;
  }

  identify(credentials: Credentials): Caller | ErrorName {
    const token = this.isOpen ? undefined : tokenOf(credentials);
    if (token === undefined) return this.#withoutToken(credentials);
    const { store, tokens } = this.#parts;
    const identity = tokens.identify(token, this.revision);
    if (identity === undefined) return 'invalidAuthToken';
    const { username, authRevision } = identity;
    // A signed token cannot be revoked. In etcd, it can still manage the cluster after its user has a new password.
    if (!store.isLoggedIn(username, authRevision)) return 'authOldRevision';
    return callerOf(credentials, username, authRevision);
  }

  #withoutToken(credentials: Credentials): Caller {
    const { commonName } = credentials;
    if (!this.#parts.usersByCertificate || commonName === undefined) return callerOf(credentials, '', 0);
    // A JSON gateway outside of this server sends this header. Its certificate says nothing about the user.
    if (credentials.metadata('grpcgateway-accept') !== undefined) return callerOf(credentials, '', 0);
    // A browser presents its certificate whichever page asks, and any page can send gRPC. `http/access.ts` covers the rest.
    if (credentials.metadata('sec-fetch-site')?.endsWith('-site')) return callerOf(credentials, '', 0);
    return callerOf(credentials, commonName, this.revision, this.isOpen ? 'presumed' : 'certificate');
  }

  loginEntry(credentials: Credentials): number {
    const token = this.isOpen ? undefined : tokenOf(credentials);
    return token === undefined ? 0 : this.#parts.tokens.entryOf(token);
  }

  present(caller: Caller): Caller | ErrorName {
    const { from, username, authRevision, source } = caller;
    if (this.isOpen || isNobody(caller) || authRevision >= this.revision) return caller;
    // A certificate does not depend on the user's password.
    if (source === 'token' && !this.#parts.store.keepsCalls(username, authRevision)) return 'invalidAuthToken';
    return Object.assign(new Caller(from, username, this.revision, source), { usage: caller.usage });
  }

  /** A Go member refuses to apply the revocation of an expired lease, unless the entry names root as its user. */
  get self(): Caller {
    if (this.isOpen) return thisMember;
    if (this.#self.authRevision !== this.revision) this.#self = new Caller(thisMember.from, root, this.revision);
    return this.#self;
  }

  user(caller: Identity): Refusal {
    return !this.isOpen && isNobody(caller) ? 'userEmpty' : undefined;
  }

  root(caller: Identity): Refusal {
    return orLogin(caller, this.#parts.store.permitsRoot(caller.username));
  }

  read(caller: Identity, key: Bytes, rangeEnd: Bytes): Refusal {
    return orLogin(caller, this.#parts.store.permits(caller.username, caller.authRevision, 'read', key, rangeEnd));
  }

  write({ username, authRevision }: Identity, key: Bytes, rangeEnd: Bytes): Refusal {
    return this.#parts.store.permits(username, authRevision, 'write', key, rangeEnd);
  }

  readable({ username, authRevision }: Identity): readonly KeyRange[] | ErrorName {
    return this.#parts.store.readable(username, authRevision);
  }
}

const isNobody = ({ username, authRevision }: Identity): boolean => username === '' && authRevision === 0;

/** The client may have a password for another user. It resumes a stream after this error, but not after a denial. */
const orLogin = ({ isPresumed }: Identity, refusal: Refusal): Refusal =>
  refusal !== undefined && isPresumed === true ? 'userEmpty' : refusal;
