/**
 * Logins that are local to one member, for querying its status. A normal login is a log entry, so it needs a quorum.
 * Without local logins, an operator who has lost the quorum could not find out which member to recover from.
 *
 * The member checks the password against its own state, which may be stale. So the token is valid only here, and only
 * for a few methods that change nothing and reveal no keys. Each of them still requires its usual permission.
 */

import { Caller, type Credentials } from './caller.js';
import type { AuthStore } from './store.js';

export const localLoginPath = '/quorate.Auth/AuthenticateLocally';

export const localLoginMethods: ReadonlySet<string> = new Set([
  '/etcdserverpb.Maintenance/Status',
  '/etcdserverpb.Maintenance/HashKV',
  '/etcdserverpb.Cluster/MemberList',
]);

/** The routes from which the dashboard reads the cluster's status. */
const localLoginRoutes: ReadonlySet<string> = new Set(['/quorate/cluster', '/quorate/events']);

/** Beyond this, the least recently used session is evicted. */
const sessionsMax = 1000;
const tokenDigits = 32;

interface Session {
  readonly username: string;
  /** The auth revision at which the password was checked. */
  readonly authRevision: number;
  readonly usedMs: number;
}

export interface LocalLoginDeps {
  readonly store: Pick<AuthStore, 'revision' | 'isLoginValid'>;
  readonly lifetimeMs: number;
  nowMs(): number;
  /** Returns an unpredictable integer in [0, below). */
  random(below: number): number;
}

export class LocalLogins {
  readonly #deps: LocalLoginDeps;
  /** Ordered by `usedMs`. */
  readonly #sessions = new Map<string, Session>();

  constructor(deps: LocalLoginDeps) {
    this.#deps = deps;
  }

  /** Returns the token for a user whose password is right. */
  issue(username: string): string {
    const { store, nowMs, random } = this.#deps;
    const token = `local-${Array.from({ length: tokenDigits }, () => random(16).toString(16)).join('')}`;
    this.#sessions.set(token, { username, authRevision: store.revision, usedMs: nowMs() });
    const [oldest = ''] = this.#sessions.keys();
    if (this.#sessions.size > sessionsMax) this.#sessions.delete(oldest);
    return token;
  }

  /** Undefined unless the call has a valid local token, and a method or route that accepts one. */
  callerOf(call: Credentials & { readonly path: string }): Caller | undefined {
    if (!localLoginMethods.has(call.path) && !localLoginRoutes.has(call.path)) return undefined;
    const token = call.metadata('token') ?? '';
    const session = this.#sessions.get(token);
    if (session === undefined) return undefined;
    const { store, lifetimeMs, nowMs } = this.#deps;
    const { username, authRevision, usedMs } = session;
    this.#sessions.delete(token);
    if (nowMs() - usedMs > lifetimeMs || !store.isLoginValid(username, authRevision)) return undefined;
    this.#sessions.set(token, { ...session, usedMs: nowMs() });
    return new Caller(call.peer, username, store.revision);
  }
}
