/**
 * One call's part in the contention for its keys.
 *
 * A slow or distant writer loses every race against a busy one. So a call that keeps failing claims the keys that keep
 * changing. Calls that have not yet tried to write then wait. Those that have are finite, and each conflict means that
 * one of them has finished.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { abortable } from '../abortable.js';
import type { Deadline } from '../deadline.js';
import type { ClientParts } from '../parts.js';
import { perClient } from '../per-client.js';
import { RecentMap } from '../recent-map.js';
import { ContendedKey } from './claims.js';

const keysOf = perClient(() => new RecentMap<ContendedKey>(2048));

/** A call claims its keys after this time. */
const starvingMs = 100;
/** After this time, it tries to even if a claim is known, so that the oldest calls get the claim most often. */
const insistingMs = 1000;
const claimSecondsMax = 10;
/** Long pauses between retries let one writer at a time make many writes. */
const backoffMsMax = 400;

export class Contender implements Disposable {
  readonly #parts: ClientParts;
  readonly #deadline: Deadline;
  readonly #yieldMsMax: number;
  /** The `modRevision` that each key had when the call last read it. */
  readonly #revisions = new Map<string, number>();
  /** The keys that have changed between two reads. */
  readonly #contested = new Set<string>();
  /** The claims that the call has taken, and when it may take each again. */
  readonly #claims = new Map<string, number>();
  #hasYielded = false;
  #sinceMs = performance.now();
  #conflicts = 0;

  constructor(parts: ClientParts, deadline: Deadline, yieldMsMax = Number.POSITIVE_INFINITY) {
    this.#parts = parts;
    this.#deadline = deadline;
    this.#yieldMsMax = Math.min(yieldMsMax, 1000 * claimSecondsMax);
  }

  #key(id: string): ContendedKey {
    const keys = keysOf(this.#parts);
    const key = keys.get(id) ?? new ContendedKey(this.#parts, id);
    keys.set(id, key);
    return key;
  }

  /** Records a key whose change would fail the attempt. */
  observe(id: string, modRevision: number): void {
    if ((this.#revisions.get(id) ?? modRevision) !== modRevision) this.#contested.add(id);
    this.#revisions.set(id, modRevision);
  }

  /** The key that this client rewrites most often, of those that the call depends on. */
  get busiestKey(): string | undefined {
    const writesOf = (id: string) => this.#key(id).writes;
    return [...this.#revisions.keys()].filter(writesOf).sort((a, b) => writesOf(b) - writesOf(a))[0];
  }

  /** Before the call's first write, waits for the claims on the keys that it writes, for up to half of its time. */
  async yieldToClaims(written: readonly string[]): Promise<void> {
    if (this.#hasYielded) return;
    this.#hasYielded = true;
    const keys = written.filter((id) => this.#revisions.has(id)).map((id) => this.#key(id));
    for (const key of keys) {
      key.writes++;
      key.checkIfDue(this.#deadline.shared);
    }
    const claims = keys.filter(({ isClaimed }) => isClaimed).map((key) => key.untilReleased(this.#deadline.shared));
    if (claims.length === 0) return;
    const { signal, timeoutMs } = this.#deadline.remaining();
    let timer: ReturnType<typeof setTimeout> | undefined;
    const limit = new Promise((resolve) => {
      timer = setTimeout(resolve, Math.min(this.#yieldMsMax, (timeoutMs || Number.POSITIVE_INFINITY) / 2));
    });
    await abortable(Promise.race([Promise.all(claims), limit]), signal).finally(() => clearTimeout(timer));
    this.#sinceMs = performance.now();
  }

  /** Called after each failed attempt but the first. Resolves when the next one should begin. */
  async afterConflict(attemptMs: number): Promise<void> {
    const isHolder = await Promise.all(Array.from(this.#contested, (id) => this.#claim(id, attemptMs)));
    if (isHolder.includes(true)) return;
    const { signal } = this.#deadline.shared;
    await abortable(sleep(Math.random() * Math.min(backoffMsMax, attemptMs * 8 ** ++this.#conflicts)), signal);
  }

  async #claim(id: string, attemptMs: number): Promise<boolean> {
    const [key, nowMs] = [this.#key(id), performance.now()];
    key.noteConflict();
    key.checkIfDue(this.#deadline.shared);
    if (nowMs < (this.#claims.get(id) ?? 0)) return true;
    if (nowMs - this.#sinceMs < (key.isClaimed ? insistingMs : starvingMs)) return false;
    // The others need up to a second to notice the claim, and the attempt that is under way by then fails too.
    const ttlSeconds = Math.min(claimSecondsMax, 2 + Math.round((2 * attemptMs) / 1000));
    if (!(await key.take(ttlSeconds, this.#deadline.remaining()))) return false;
    // Leave gaps between claims, because a claim is of no use against plain puts, and still delays the others.
    this.#claims.set(id, nowMs + 2000 * ttlSeconds);
    return true;
  }

  [Symbol.dispose](): void {
    for (const id of this.#claims.keys()) this.#key(id).release(this.#deadline.shared);
  }
}
