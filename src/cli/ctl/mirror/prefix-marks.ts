/**
 * Announces a prefix by leases, so that another mirror can test it for overlap with its own.
 *
 * A lease can only be looked up by its ID. Two prefixes overlap if one begins with the other, so the holder announces
 * its prefix, and each shorter one as "continues". The prefix `ab` has the marks `=ab`, `>a` and `>`.
 */
import type { Bytes } from '../../../base/bytes.js';
import type { Caller } from '../../../client/caller.js';
import { EtcdError } from '../../../client/errors.js';
import { type RenewalWaiter, Renewer, renewalIntervalMs } from '../../../client/lease/renewer.js';
import { paced } from '../../../client/paced-caller.js';
import { leaseService } from '../../../gen/api.js';
import { nameOf, type Side } from './route.js';
import { hasLease, leaseIdOf, ttlSeconds } from './route-leases.js';

const shorterPrefixes = (name: string) => Array.from({ length: name.length }, (_, length) => name.slice(0, length));

export const marksOf = (name: string): string[] => [`=${name}`, ...shorterPrefixes(name).map((each) => `>${each}`)];

/** A prefix overlaps `name` if and only if it has one of these marks. */
export const probesOf = (name: string): string[] => [
  `>${name}`,
  ...[name, ...shorterPrefixes(name)].map((each) => `=${each}`),
];

/** Whether a prefix that is announced under `topic` overlaps `prefix`. */
export async function hasOverlap(cluster: Side['cluster'], topic: string, prefix: Bytes): Promise<boolean> {
  const found = await Promise.all(probesOf(nameOf(prefix)).map((mark) => hasLease(cluster, leaseIdOf(topic, mark))));
  return found.includes(true);
}

/** Mirrors share marks. So a mark may exist already, and is left to expire instead of being revoked. */
export class PrefixMarks {
  readonly #cluster: Caller;
  readonly #renewer: Renewer;
  readonly #waiters = new Map<bigint, RenewalWaiter>();
  /** Until when each mark is known to have existed without a gap since `hold`. */
  readonly #heldUntilMs = new Map<bigint, number>();
  #timer: NodeJS.Timeout | undefined;

  constructor(cluster: Caller, topic: string, prefix: Bytes) {
    this.#cluster = cluster;
    this.#renewer = new Renewer(cluster);
    for (const id of marksOf(nameOf(prefix)).map((mark) => leaseIdOf(topic, mark)))
      this.#waiters.set(id, {
        isCanceled: false,
        renewed: ({ TTL }, sentMs) => {
          if (this.#has(id)) this.#heldUntilMs.set(id, TTL > 0 ? sentMs + ttlSeconds * 1000 : 0);
          if (TTL <= 0) void this.#grant(id);
        },
        failed() {},
      });
  }

  #has(id: bigint): boolean {
    return performance.now() < (this.#heldUntilMs.get(id) ?? 0);
  }

  /** False if another mirror may have missed a mark since the last `hold`. */
  get isHeld(): boolean {
    return this.#heldUntilMs.size > 0 && [...this.#waiters.keys()].every((id) => this.#has(id));
  }

  async hold(): Promise<void> {
    this.#timer ??= setInterval(() => this.#renew(), renewalIntervalMs(ttlSeconds));
    for (const id of this.#waiters.keys()) this.#heldUntilMs.set(id, performance.now() + ttlSeconds * 1000);
    await Promise.all([...this.#waiters.keys()].map((id) => this.#grant(id)));
    this.#renew();
  }

  #renew(): void {
    for (const [id, waiter] of this.#waiters) this.#renewer.renew(id, waiter, ttlSeconds);
  }

  /** After an error, the next renewal leads to another attempt, unless a quota forbids the lease. */
  async #grant(ID: bigint): Promise<void> {
    try {
      await paced(this.#cluster).call(
        leaseService.leaseGrant,
        { ID, TTL: ttlSeconds },
        { timeoutMs: ttlSeconds * 1000 },
      );
    } catch (cause) {
      if (cause instanceof EtcdError && cause.is('quotaExceeded')) this.#waiters.delete(ID);
    }
  }

  close(): void {
    clearInterval(this.#timer);
    this.#renewer.close();
  }
}
