/**
 * etcd's simple tokens: `ktVpGBThySmUHBKu.29` is 16 random letters, then the login entry's index minus one. etcd
 * members derive the same token, so it works in a mixed cluster.
 *
 * A token expires when it has been idle for its lifetime. Each member tracks that separately. A restart loses all
 * tokens.
 */
import type { Identity } from './caller.js';
import type { IssueResult, Login, Tokens } from './tokens.js';

const letters = 'abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ';
const secretLetters = 16;

interface Session {
  /** Replaced when the auth revision has changed. */
  identity: Identity;
  usedMs: number;
  /** When the session was last inserted into the map. */
  insertedMs: number;
}

export interface SimpleTokenOptions {
  readonly lifetimeMs: number;
  nowMs(): number;
  /** Returns an unpredictable integer in [0, below). */
  random(below: number): number;
}

export class SimpleTokens implements Tokens {
  readonly #options: SimpleTokenOptions;
  /** Ordered by `insertedMs`. */
  readonly #sessions = new Map<string, Session>();

  constructor(options: SimpleTokenOptions) {
    this.#options = options;
  }

  get size(): number {
    return this.#sessions.size;
  }

  secret(): string {
    return Array.from({ length: secretLetters }, () => letters[this.#options.random(letters.length)]).join('');
  }

  issue({ username, authRevision, secret, index }: Login): IssueResult {
    const token = `${secret}.${index - 1}`;
    const nowMs = this.#options.nowMs();
    this.#sessions.set(token, { identity: { username, authRevision }, usedMs: nowMs, insertedMs: nowMs });
    return { ok: true, token };
  }

  identify(token: string, authRevision: number): Identity | undefined {
    const session = this.#sessions.get(token);
    if (session === undefined) return undefined;
    const nowMs = this.#options.nowMs();
    if (nowMs - session.usedMs > this.#options.lifetimeMs) return undefined;
    session.usedMs = nowMs;
    if (session.identity.authRevision !== authRevision)
      session.identity = { username: session.identity.username, authRevision };
    return session.identity;
  }

  loginIndexOf(token: string): number {
    if (this.#sessions.has(token)) return 0;
    const [, prevIndex] = /^[^.]*\.(\d{1,15})$/.exec(token) ?? [];
    return prevIndex === undefined ? 0 : Number(prevIndex) + 1;
  }

  revoke(user: string): void {
    for (const [token, { identity }] of this.#sessions) if (identity.username === user) this.#sessions.delete(token);
  }

  revokeAll(): void {
    this.#sessions.clear();
  }

  /** Evicts expired sessions. Visits only those inserted a full lifetime ago, and reinserts the ones still in use. */
  tick(nowMs: number): void {
    const { lifetimeMs } = this.#options;
    for (const [token, session] of this.#sessions) {
      if (nowMs - session.insertedMs <= lifetimeMs) return;
      this.#sessions.delete(token);
      if (nowMs - session.usedMs > lifetimeMs) continue;
      session.insertedMs = nowMs;
      this.#sessions.set(token, session);
    }
  }
}
