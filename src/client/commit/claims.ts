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
  readonly #parts: ClientParts;
  readonly #id: string;
  #checked = { atMs: performance.now(), writes: 0 };
  /** The TTL of the claim that the last check has found, or 0. */
  #claimedSeconds = 0;
  #isChecking = false;
  #waiting: Promise<void> | undefined;
  #contendedUntilMs = 0;

  /** `id` is the full key, with one character per byte. */
  constructor(parts: ClientParts, id: string) {
    this.#parts = parts;
    this.#id = id;
  }

  get #leaseId(): bigint {
    return createHash('sha256').update(this.#id, 'latin1').digest().readBigUInt64BE() >> 1n;
  }

  /** Whether the last check has found a claim that may still exist. */
  get isClaimed(): boolean {
    return performance.now() - this.#checked.atMs < 1000 * this.#claimedSeconds;
  }

  noteConflict(): void {
    this.#contendedUntilMs = performance.now() + contendedMs;
  }

  /** Looks for a claim in the background, if that is due. */
  checkIfDue(options: CallOptions): void {
    const [nowMs, { atMs, writes }] = [performance.now(), this.#checked];
    const isOverdue = nowMs - atMs >= quiet.intervalMs && this.writes - writes >= quiet.writes;
    const isDue = isOverdue || (nowMs < this.#contendedUntilMs && nowMs - atMs >= pollMsMin);
    if (isDue && !this.#isChecking && this.#waiting === undefined) void this.#check(options);
  }

  async #check(options: CallOptions): Promise<void> {
    this.#isChecking = true;
    const status = this.#parts.caller.call(leaseService.leaseTimeToLive, { ID: this.#leaseId }, identityOf(options));
    this.#learn(
      await status.then(
        ({ TTL, grantedTTL }) => (TTL < 0 ? 0 : grantedTTL),
        () => 0,
      ),
    );
    this.#isChecking = false;
  }

  #learn(claimedSeconds: number): void {
    this.#claimedSeconds = claimedSeconds;
    this.#checked = { atMs: performance.now(), writes: this.writes };
    if (this.isClaimed) this.noteConflict();
  }

  /** Waits no longer than one claim lasts, because several in a row look like one. */
  untilReleased(options: CallOptions): Promise<void> {
    const poll = async () => {
      const [startMs, waitMsMax] = [performance.now(), 1000 * this.#claimedSeconds];
      for (let waitedMs = 0; this.isClaimed && waitedMs < waitMsMax; waitedMs = performance.now() - startMs) {
        await sleep(Math.max(pollMsMin, waitedMs / 3), undefined, { ref: false });
        await this.#check(options);
      }
    };
    this.#waiting ??= poll().finally(() => {
      this.#waiting = undefined;
    });
    return this.#waiting;
  }

  /** Resolves to false if another writer has the claim, or the request fails. */
  take(ttlSeconds: number, options: CallOptions): Promise<boolean> {
    return this.#parts.caller.call(leaseService.leaseGrant, { ID: this.#leaseId, TTL: ttlSeconds }, options).then(
      () => true,
      () => false,
    );
  }

  release(options: CallOptions): void {
    this.#learn(0);
    const { caller, keeper } = this.#parts;
    const limited = { ...identityOf(options), timeoutMs: disposalMsMax };
    keeper.removals.add(caller.call(leaseService.leaseRevoke, { ID: this.#leaseId }, limited));
  }
}

/** The options for a request that outlives its call. */
const identityOf = ({ endpoint, token, headers }: CallOptions): CallOptions => ({ endpoint, token, headers });
