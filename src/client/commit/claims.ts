/**
 * Claims, with which a starving writer asks the other writers of a key to pause.
 *
 * A claim is an empty lease whose ID is the hash of the key, so it needs no permission and no watch sees it. No
 * condition can test for it. Instead, a client that rewrites a key again and again looks for a claim in the background.
 *
 * Claims only save retries. Each write is still conditional, so one that is missed, lost or left behind does no harm.
 */
import { createHash } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { leaseService } from '../../gen/api.js';
import type { CallOptions } from '../caller.js';
import { disposalMsMax } from '../lease/lease.js';
import type { ClientParts } from '../parts.js';

/** Without contention, a client looks for a claim only after this time, and after this many writes of the key. */
const quiet = { intervalMs: 1000, writes: 4 };
/** For this long after a conflict or a claim, it looks at every opportunity. */
const contendedMs = 3000;
const pollMsMin = 20;

/** What one client knows about the contention for one key. */
export class ContendedKey {
  /** How often the client has begun to rewrite the key. */
  writes = 0;
  /** Set while a claim is known. It resolves when that claim has ended. */
  claim: Promise<void> | undefined;
  readonly #parts: ClientParts;
  readonly #id: string;
  #checked = { atMs: performance.now(), writes: 0 };
  #isChecking = false;
  #contendedUntilMs = 0;

  /** `id` is the full key, with one character per byte. */
  constructor(parts: ClientParts, id: string) {
    this.#parts = parts;
    this.#id = id;
  }

  get #leaseId(): bigint {
    return createHash('sha256').update(this.#id, 'latin1').digest().readBigUInt64BE() >> 1n;
  }

  noteConflict(): void {
    this.#contendedUntilMs = performance.now() + contendedMs;
  }

  /** Looks for a claim in the background, if that is due. */
  check(options: CallOptions): void {
    const [nowMs, { atMs, writes }] = [performance.now(), this.#checked];
    const isOverdue = nowMs - atMs >= quiet.intervalMs && this.writes - writes >= quiet.writes;
    const isDue = isOverdue || (nowMs < this.#contendedUntilMs && nowMs - atMs >= pollMsMin);
    if (isDue && !this.#isChecking) void this.#check(identityOf(options));
  }

  async #check(options: CallOptions): Promise<void> {
    this.#isChecking = true;
    const ttlSeconds = await this.#claimedSeconds(options);
    if (ttlSeconds > 0) {
      this.claim = this.#untilReleased(ttlSeconds, options);
      await this.claim;
      this.claim = undefined;
      this.noteConflict();
    }
    this.#checked = { atMs: performance.now(), writes: this.writes };
    this.#isChecking = false;
  }

  /** Waits no longer than one claim lasts, because several in a row look like one. */
  async #untilReleased(ttlSeconds: number, options: CallOptions): Promise<void> {
    const startMs = performance.now();
    for (let waitedMs = 0; waitedMs < 1000 * ttlSeconds; waitedMs = performance.now() - startMs) {
      await sleep(Math.max(pollMsMin, waitedMs / 8), undefined, { ref: false });
      if ((await this.#claimedSeconds(options)) === 0) return;
    }
  }

  /** Returns the TTL of the key's claim, or 0 if none is found. */
  #claimedSeconds(options: CallOptions): Promise<number> {
    return this.#parts.caller.call(leaseService.leaseTimeToLive, { ID: this.#leaseId }, options).then(
      ({ TTL, grantedTTL }) => (TTL < 0 ? 0 : grantedTTL),
      () => 0,
    );
  }

  /** Resolves to false if another writer has the claim, or the request fails. */
  take(ttlSeconds: number, options: CallOptions): Promise<boolean> {
    return this.#parts.caller.call(leaseService.leaseGrant, { ID: this.#leaseId, TTL: ttlSeconds }, options).then(
      () => true,
      () => false,
    );
  }

  release(options: CallOptions): void {
    const { caller, keeper } = this.#parts;
    const limited = { ...identityOf(options), timeoutMs: disposalMsMax };
    keeper.removals.add(caller.call(leaseService.leaseRevoke, { ID: this.#leaseId }, limited));
  }
}

/** The options for a request that outlives its call. */
const identityOf = ({ endpoint, token, headers }: CallOptions): CallOptions => ({ endpoint, token, headers });
