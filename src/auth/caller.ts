/**
 * Where a request comes from. A caller is cached per connection, and is passed along with each request. The log entry
 * keeps its user, because permissions are checked when the entry is applied.
 */
import type { Usage } from '../base/metrics/usage.js';

/** The user on whose behalf a request is applied. This is the part of a caller that a log entry keeps. */
export interface Identity {
  /** Empty if there is no user. */
  readonly username: string;
  /** The revision of users, roles and permissions for which the user's token was issued. */
  readonly authRevision: number;
  /** The name was read from a certificate while auth was disabled. A log entry does not keep this. */
  readonly isFromCertWithoutAuth?: boolean;
}

/** What identifies a caller: the metadata of a gRPC call or an HTTP request. */
export interface Credentials {
  readonly peer: string;
  /** From a verified certificate. */
  readonly commonName?: string | undefined;
  metadata(name: string): string | undefined;
  /** Caches the last caller, because most connections have only one. */
  cachedCaller: unknown;
}

/** The source of a caller's name. `presumed` means a client certificate that was read while auth was disabled. */
export type NameSource = 'token' | 'certificate' | 'presumed';

export class Caller implements Identity {
  /** The client's usage counters. Undefined for the member itself. */
  usage: Usage | undefined = undefined;

  constructor(
    /** The client's address, or `this member`. */
    readonly address: string,
    readonly username = '',
    readonly authRevision = 0,
    readonly source: NameSource = 'token',
  ) {}

  get isFromCertWithoutAuth(): boolean {
    return this.source === 'presumed';
  }
}

/**
 * The caller for this member's own proposals: revoking expired leases, raising alarms, publishing its name and URLs.
 */
export const thisMember = new Caller('this member');

/** Returns the connection's cached `Caller`, or a new one if the user or auth revision has changed. */
export function callerOf(
  credentials: Credentials,
  username: string,
  authRevision: number,
  source: NameSource = 'token',
): Caller {
  const { cachedCaller } = credentials;
  const isSame =
    cachedCaller instanceof Caller && cachedCaller.username === username && cachedCaller.authRevision === authRevision;
  if (isSame && cachedCaller.source === source) return cachedCaller;
  const caller = new Caller(credentials.peer, username, authRevision, source);
  credentials.cachedCaller = caller;
  return caller;
}

export function tokenOf(credentials: Credentials): string | undefined {
  const token = credentials.metadata('token') ?? credentials.metadata('authorization');
  return token?.startsWith('Bearer ') === true ? token.slice('Bearer '.length) : token;
}
