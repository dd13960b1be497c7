/** Tracks the storage and request rate of one tenant (a prefix, a user or an address), and checks them against its rules. */
import { type Bytes, startsWith } from '../base/bytes.js';
import { type LimitName, limitNames } from '../diagnosis/quotas.js';
import { isForClients, type Rule } from './rules.js';

/** The most that a request can add to one tenant. Deletions can make `keys` and `liveBytes` negative. */
export interface Growth {
  keys: number;
  liveBytes: number;
  /** The largest growth of any one value. */
  largestGrowthBytes: number;
  writtenBytes: number;
  createsKey: boolean;
  /** Work queue patterns: a claim creates small keys guarded by an existing key, and a move deletes a key. */
  claimsKey: boolean;
  deletesKey: boolean;
}

type SizeLimit = 'keys' | 'liveBytes';

/**
 * A new rule or writes in flight can leave a tenant far above its limit, and it must still be able to clean up. So
 * small updates, and writes that add nothing in total, get a second margin. It is granted once, until the tenant is
 * back within its limit.
 */
interface ExtraMargin {
  readonly rule: Rule;
  readonly limit: SizeLimit;
  /** The usage when the first such write needed the second margin. */
  readonly from: number;
  /** Growth granted from this margin so far. Tracked separately, so that other in-flight writes cannot use it up. */
  granted: number;
}

/**
 * The token buckets of a rate limit. Every request first uses `usual`. When that is empty, each kind of update falls
 * back to its own reserve, so a flood throttles only updates of the same kind.
 */
export const budgets = { usual: 0, smallPut: 1, smallCompareAndSwap: 2, compareAndSwap: 3 } as const;
export type RateBudget = (typeof budgets)[keyof typeof budgets];
const reserveCount = Object.keys(budgets).length - 1;

/** The limit for a "small" write. It covers a leader election record, and Kubernetes marking an object for deletion. */
export const smallWriteBytesMax = 2048;
const marginsMin = { keys: 16, liveBytes: 64 << 10 };
/** A tenant that has been idle may use this much of its rate at once. */
const burstMs = 1000;
/** The time over which the reported rate is averaged. */
const averagingWindowMs = 2000;

export const rateOf = (rule: Rule): number => Math.min(rule.bytesPerSecond, rule.requestsPerSecond);

const reserveRateOf = (rule: Rule): number => Math.max(rateOf(rule) / 4, isForClients(rule) ? 8 : 16 << 10);

/**
 * How fast a tenant's history can grow through one member, in memory and in the database. The smallest writes cost the
 * most: a key that is created and deleted takes four times what its rate is charged, and an update twice. Only updates
 * can use the reserves.
 */
export const historyRateOf = (rule: Rule): number =>
  Math.round(4 * rateOf(rule) + 2 * reserveCount * reserveRateOf(rule));

/** How far updates may exceed a limit on size. */
export const marginOf = (limit: SizeLimit, max: number): number => Math.max(max / 10, marginsMin[limit]);

export abstract class Tenant {
  keys = 0;
  liveBytes = 0;
  /** The keys from this one on are not counted yet. Undefined once all are. */
  uncountedFrom: Bytes | undefined = undefined;
  #extraMargins: readonly ExtraMargin[] | undefined = undefined;
  /** Rate limiter state per budget and rule: the time at which the bucket will be full again. */
  #paidUntilMs: number[] | undefined = undefined;
  #perSecond = 0;
  #requestedMs = 0;

  constructor(public rules: readonly Rule[]) {}

  /** Replaces the rules. Margins and rates that have not changed keep their usage. */
  setRules(rules: readonly Rule[]): void {
    const [old, paidUntilMs] = [this.rules, this.#paidUntilMs];
    this.rules = rules;
    this.#extraMargins &&= this.#extraMargins.flatMap((extra) => {
      const { limit, rule: before } = extra;
      const rule = rules.find((each) => each[limit] === before[limit] && each.warnOnly === before.warnOnly);
      return rule === undefined ? [] : { ...extra, rule };
    });
    if (paidUntilMs === undefined) return;
    this.#paidUntilMs = [];
    for (const [at, rule] of rules.entries()) {
      const from = old.findIndex((each) => rateOf(each) === rateOf(rule) && each.warnOnly === rule.warnOnly);
      for (let budget = 0; from >= 0 && budget <= reserveCount; budget++) {
        const ms = paidUntilMs[budget * old.length + from];
        if (ms !== undefined) this.#paidUntilMs[budget * rules.length + at] = ms;
      }
    }
  }

  /** The prefix, the user's name or the address. */
  abstract get name(): Bytes;

  /** A size of 0 means that the key does not exist. */
  resized(beforeBytes: number, afterBytes: number): void {
    this.keys += Math.sign(afterBytes) - Math.sign(beforeBytes);
    this.liveBytes += afterBytes - beforeBytes;
    if (afterBytes < beforeBytes)
      this.#extraMargins &&= this.#extraMargins.filter(({ rule, limit }) => this[limit] > rule[limit]);
  }

  /** The limit on size that this growth would exceed. */
  checkGrowth(rule: Rule, growth: Growth): LimitName | undefined {
    if (this.uncountedFrom !== undefined) return undefined;
    if (growth.createsKey && !this.#tryAdmit(rule, 'keys', growth)) return 'keys';
    return growth.largestGrowthBytes === 0 || this.#tryAdmit(rule, 'liveBytes', growth) ? undefined : 'liveBytes';
  }

  #tryAdmit(rule: Rule, limit: SizeLimit, growth: Growth): boolean {
    const { keys, liveBytes, largestGrowthBytes, createsKey, claimsKey, deletesKey } = growth;
    const after = this[limit] + growth[limit];
    if (createsKey && !claimsKey && !deletesKey) return after <= rule[limit];
    // Double the limit for small moves, so that a full work queue can add a key per item, such as a retry count.
    const factor = deletesKey && keys <= 1 && liveBytes <= smallWriteBytesMax ? 2 : 1;
    const margin = marginOf(limit, rule[limit]);
    if (after <= factor * (rule[limit] + margin)) return true;
    if (growth[limit] > 0 && (createsKey || largestGrowthBytes > smallWriteBytesMax)) return false;
    const existing = this.#extraMargins?.find((each) => each.rule === rule && each.limit === limit);
    const extra = existing ?? { rule, limit, from: Math.max(this[limit], rule[limit] + margin), granted: 0 };
    // Give no credit for deletions, because several in-flight writes may delete the same key.
    const granted = extra.granted + (limit === 'keys' ? 1 : Math.max(liveBytes, largestGrowthBytes));
    if (after > extra.from + margin && granted > margin) return false;
    extra.granted = granted;
    if (existing === undefined) this.#extraMargins = [...(this.#extraMargins ?? []), extra];
    return true;
  }

  /** Whether one of its enforced rules lists the key under `exemptUpdates`. */
  exempts(key: Bytes): boolean {
    return this.rules.some(
      (rule) =>
        !rule.warnOnly &&
        rule.exemptUpdates.some((prefix) =>
          startsWith(key.subarray(isForClients(rule) ? 0 : this.name.length), prefix),
        ),
    );
  }

  /** Returns the delay that `rules[at]` imposes. It ignores the request's own size, so large requests can pass too. */
  waitMs(at: number, budget: RateBudget, nowMs: number): number {
    return Math.max(0, (this.#paidUntilMs?.[budget * this.rules.length + at] ?? nowMs) - nowMs - burstMs);
  }

  /** Charges admitted bytes or requests to every rate. */
  charge(amount: number, budget: RateBudget, nowMs: number): void {
    this.#paidUntilMs ??= this.rules.map(() => nowMs);
    for (let at = 0; at < this.rules.length; at++) {
      const rule = this.rules[at] as Rule;
      // Stop charging an exceeded warn-only rule. It never throttles, so its debt would grow without bound.
      if (rule.warnOnly && this.waitMs(at, budget, nowMs) > 0) continue;
      const perSecond = budget === budgets.usual ? rateOf(rule) : reserveRateOf(rule);
      const index = budget * this.rules.length + at;
      this.#paidUntilMs[index] = Math.max(this.#paidUntilMs[index] ?? nowMs, nowMs) + (1000 * amount) / perSecond;
    }
  }

  /** Counts bytes or requests for the reported rate, whether they are admitted or not. */
  recordRequest(amount: number, nowMs: number): void {
    this.#perSecond = this.#rateAt(nowMs) + (1000 * amount) / averagingWindowMs;
    this.#requestedMs = nowMs;
  }

  #rateAt(nowMs: number): number {
    return this.#perSecond === 0 ? 0 : this.#perSecond * Math.exp((this.#requestedMs - nowMs) / averagingWindowMs);
  }

  used(limit: LimitName, nowMs: number): number {
    if (limit === 'keys') return this.keys;
    if (limit === 'leases' || limit === 'watches') return 0;
    return limit === 'liveBytes' ? this.liveBytes : Math.round(this.#rateAt(nowMs));
  }

  /** Returns the highest ratio of usage to limit among the tenant's limits. */
  usageRatio(nowMs: number): number {
    let share = this.uncountedFrom === undefined ? 0 : 1;
    for (const rule of this.rules)
      for (const limit of limitNames) share = Math.max(share, this.used(limit, nowMs) / rule[limit]);
    return share;
  }
}

/** A user, or the prefix or address that a rule names. */
export class NamedTenant extends Tenant {
  constructor(
    rules: readonly Rule[],
    readonly name: Bytes,
  ) {
    super(rules);
  }
}

/** A user, with the number of its leases and watches on this member. */
export class User extends NamedTenant {
  isRoot = false;
  leases = 0;
  /** Lease grants in flight. They count toward the limit, so that a burst cannot overshoot it. */
  pendingGrants = 0;
  watches = 0;

  override used(limit: LimitName, nowMs: number): number {
    if (limit === 'leases') return this.leases + this.pendingGrants;
    return limit === 'watches' ? this.watches : super.used(limit, nowMs);
  }

  isIdle(nowMs: number): boolean {
    return this.leases + this.pendingGrants + this.watches === 0 && this.usageRatio(nowMs) === 0;
  }
}
