/**
 * One call's part in the contention for its keys.
 *
 * A slow or distant writer loses every race against a busy one, or against many slow ones. The contract is:
 *
 * 1. A call that keeps failing claims the keys that keep changing, until it ends.
 * 2. A call looks for a claim while it reads a key, and does not send its first write until the key is free. Calls that
 *    have sent one go on. They are finite, and each conflict means that one of them has finished.
 * 3. Without contention, this costs no round trip. So a client looks in every call only once it has seen another
 *    writer, seldom while it is the only one, and never in its first call for a key.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { abortable } from '../abortable.js';
import type { Deadline } from '../deadline.js';
import type { ClientParts } from '../parts.js';
import { perClient } from '../per-client.js';
import { RecentMap } from '../recent-map.js';
import { isTransient } from '../retry.js';
import { signalOf } from '../time-limit.js';
import { ContendedKey } from './claims.js';
import { Turn } from './turn.js';

const keysOf = perClient(() => new RecentMap<ContendedKey>(2048));

/**
 * A call claims its keys after this time. The calls that have waited for a claim all conflict when it ends. If they
 * claimed sooner, each would make more calls wait, and the key would never be free for a distant writer to claim.
 */
const starvingMs = 500;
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
  #turn: Turn | undefined;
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

  /** Returns nothing for a key that this client has not rewritten lately. */
  #knownKey(id: string): ContendedKey | undefined {
    return keysOf(this.#parts).get(id);
  }

  beforeRead(id: string): void {
    this.#knownKey(id)?.lookIfDue(this.#deadline.shared);
  }

  /** Records a key whose change would fail the attempt. */
  observe(id: string, modRevision: number): void {
    const hasChanged = (this.#revisions.get(id) ?? modRevision) !== modRevision;
    if (hasChanged) this.#contested.add(id);
    this.#revisions.set(id, modRevision);
    this.#knownKey(id)?.noteRead(modRevision, hasChanged);
  }

  afterWrite(written: readonly string[], revision: number): void {
    for (const id of written) this.#knownKey(id)?.noteWrite(revision);
  }

  /** Waits for the turn of a key. A call that has a turn keeps that one instead, so calls cannot wait in a circle. */
  async takeTurn(id: string): Promise<void> {
    const signal = signalOf(this.#deadline.remaining());
    this.#turn ??= new Turn(this.#parts, id);
    await abortable(this.#turn.started, signal).catch(() => {
      // The deadline may have been paused meanwhile, for an index build. Unless it throws, go on without the turn.
      this.#deadline.remaining().signal?.throwIfAborted();
    });
  }

  /** Waits for the turn of the key that this client rewrites most often, of those that the call depends on. */
  async beforeRetries(): Promise<void> {
    const writesOf = (id: string) => this.#knownKey(id)?.writes ?? 0;
    const [busiest] = [...this.#revisions.keys()].filter(writesOf).sort((a, b) => writesOf(b) - writesOf(a));
    if (busiest === undefined) return;
    if (this.#turn?.id !== busiest || !this.#turn.isFirst) {
      this.#turn?.pass();
      this.#turn = undefined;
    }
    await this.takeTurn(busiest);
  }

  /** In an outage, starts all turns, or each would wait for the timeouts of all those before it. */
  afterError(cause: unknown): void {
    if (isTransient(cause)) this.#turn?.passToAll();
  }

  /** Before the call's first write, waits for the claims on the keys that it writes, for up to half of its time. */
  async yieldToClaims(written: readonly string[]): Promise<void> {
    if (this.#hasYielded) return;
    this.#hasYielded = true;
    const keys = written.filter((id) => this.#revisions.has(id)).map((id) => this.#key(id));
    for (const key of keys) key.writes++;
    const claims = keys.flatMap((key) => key.untilFree(this.#deadline.shared) ?? []);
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
    if (nowMs < (this.#claims.get(id) ?? 0)) return true;
    if (nowMs - this.#sinceMs < starvingMs) return false;
    // The others need up to a second to notice the claim, and the attempt that is under way by then fails too.
    const ttlSeconds = Math.min(claimSecondsMax, 2 + Math.round((2 * attemptMs) / 1000));
    if (!(await key.take(ttlSeconds, this.#deadline.remaining()))) return false;
    // Leave gaps between claims, because a claim is of no use against plain puts, and still delays the others.
    this.#claims.set(id, nowMs + 2000 * ttlSeconds);
    return true;
  }

  [Symbol.dispose](): void {
    this.#turn?.pass();
    for (const id of this.#claims.keys()) this.#key(id).release(this.#deadline.shared);
  }
}
