/**
 * Claims, with which a starving writer asks the other writers of a key to pause.
 *
 * A claim is an empty lease whose ID is the hash of the key, so it needs no permission and no watch sees it. No
 * condition can test for it. Instead, a client that has rewritten the key before looks for a claim while it reads the key.
 *
 * Claims only save retries. Each write is still conditional, so one that is missed, lost or left behind does no harm.
 */
import { createHash } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { leaseService } from '../../gen/api.js';
import type { CallOptions } from '../caller.js';
import { disposalMsMax } from '../lease/lease.js';
import type { ClientParts } from '../parts.js';

/** The only writer of a key looks for a claim only after this time, and after this many writes. */
const aloneLookMs = 1000;
const aloneLookWrites = 4;
/** A client is the only writer once it has used the key for this long without a sign of another. */
const aloneAfterMs = 3000;
const lookIntervalMsMin = 20;

/** What one client knows about the contention for one key. */
export class ContendedKey {
  /** How often the client has begun to rewrite the key. */
  writes = 0;
  readonly #parts: ClientParts;
  readonly #id: string;
  #lookedMs = performance.now();
  #writesAtLook = 0;
  /** The TTL of the claim that the last look has found, or 0. */
  #claimedSeconds = 0;
  #looking: Promise<void> | undefined;
  #waiting: Promise<void> | undefined;
  /** When the client has last read the key. */
  #usedMs = 0;
  /** Up to which revision it knows the key's changes. */
  #revision = Number.POSITIVE_INFINITY;
  #otherWriterSeenMs = Number.NEGATIVE_INFINITY;

  /** `id` is the full key, with one character per byte. */
  constructor(parts: ClientParts, id: string) {
    this.#parts = parts;
    this.#id = id;
  }

  get #leaseId(): bigint {
    return createHash('sha256').update(this.#id, 'latin1').digest().readBigUInt64BE() >> 1n;
  }

  /** Whether the last look has found a claim that may still exist. */
  get #isClaimed(): boolean {
    return performance.now() - this.#lookedMs < 1000 * this.#claimedSeconds;
  }

  /** Records the revision of the response to a write. */
  noteWrite(revision: number): void {
    this.#revision = revision;
  }

  noteRead(modRevision: number, isConflict: boolean): void {
    this.#usedMs = performance.now();
    if (isConflict || modRevision > this.#revision) this.#otherWriterSeenMs = this.#usedMs;
    this.#revision = Math.max(this.#revision, modRevision);
  }

  /** Starts to look for a claim, if that is due. */
  lookIfDue(options: CallOptions): void {
    const [ageMs, writes] = [performance.now() - this.#lookedMs, this.writes - this.#writesAtLook];
    // Count to the last use rather than to now, or a client that writes seldom would forget the others in between.
    const isAlone = this.#usedMs - this.#otherWriterSeenMs > aloneAfterMs;
    const isDue = isAlone ? ageMs >= aloneLookMs && writes >= aloneLookWrites : ageMs >= lookIntervalMsMin;
    if (isDue && this.#waiting === undefined) void this.#look(options);
  }

  #look(options: CallOptions): Promise<void> {
    this.#looking ??= this.#parts.caller
      .call(leaseService.leaseTimeToLive, { ID: this.#leaseId }, identityOf(options))
      .then(
        ({ TTL, grantedTTL }) => (TTL < 0 ? 0 : grantedTTL),
        () => 0,
      )
      .then((claimedSeconds) => {
        this.#looking = undefined;
        this.#learn(claimedSeconds);
      });
    return this.#looking;
  }

  #learn(claimedSeconds: number): void {
    this.#claimedSeconds = claimedSeconds;
    this.#lookedMs = performance.now();
    this.#writesAtLook = this.writes;
    if (this.#isClaimed) this.#otherWriterSeenMs = this.#lookedMs;
  }

  /** Waits for a look that is under way, and then no longer than one claim lasts, as several in a row look like one. */
  untilFree(options: CallOptions): Promise<void> | undefined {
    if (!(this.#isClaimed || this.#looking)) return undefined;
    const poll = async () => {
      await this.#looking;
      const [startMs, waitMsMax] = [performance.now(), 1000 * this.#claimedSeconds];
      for (let waitedMs = 0; this.#isClaimed && waitedMs < waitMsMax; waitedMs = performance.now() - startMs) {
        await sleep(Math.max(lookIntervalMsMin, waitedMs / 3), undefined, { ref: false });
        await this.#look(options);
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
