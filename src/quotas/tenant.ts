/** What one prefix or user holds and sends, and whether a rule allows more. */
import { type Bytes, startsWith } from '../base/bytes.js';
import { type LimitName, limitNames } from '../diagnosis/quotas.js';
import { isForUsers, type Rule } from './rules.js';

/** The most that a request can add to one tenant. Deletions can make `keys` and `liveBytes` negative. */
export interface Growth {
  keys: number;
  liveBytes: number;
  /** The largest growth of any one value. */
  stepBytes: number;
  writtenBytes: number;
  createsKey: boolean;
  /** The worker of a queue claims an existing key by creating small ones, and moves one by deleting it. */
  claimsKey: boolean;
  deletesKey: boolean;
}

type SizeLimit = 'keys' | 'liveBytes';

/**
 * A new rule or writes in flight can leave a tenant far above its limit, and it must still be able to clean up. So
 * small updates, and writes that add nothing in total, get a second margin. It is granted once, until the tenant is
 * back within its limit.
 */
interface Excess {
  readonly rule: Rule;
  readonly limit: SizeLimit;
  /** The usage when the first such write needed the second margin. */
  readonly from: number;
  /** What such writes were granted since, so that other writes that were then in flight cannot use up the margin. */
  granted: number;
}

/**
 * The budgets of a rate. Every request first uses `usual`. When that is spent, each kind of update has its own reserve,
 * so a flood throttles only the updates that resemble it.
 */
export const budgets = { usual: 0, smallPut: 1, smallCompareAndSwap: 2, compareAndSwap: 3 } as const;
export type RateBudget = (typeof budgets)[keyof typeof budgets];
const reserves = Object.keys(budgets).length - 1;

/** A leader's claim is smaller than this, and so is what Kubernetes adds to an object in order to delete it. */
export const smallBytes = 2048;
const marginsMin = { keys: 16, liveBytes: 64 << 10 };
/** A tenant that has been idle may use this much of its rate at once. */
const burstMs = 1000;
/** The time over which the reported rate is averaged. */
const averageMs = 2000;

export const rateOf = (rule: Rule): number => Math.min(rule.bytesPerSecond, rule.requestsPerSecond);

const reserveOf = (rule: Rule): number => Math.max(rateOf(rule) / 4, isForUsers(rule) ? 8 : 16 << 10);

/**
 * How fast a tenant's history can grow through one member, in memory and in the database. The smallest writes cost the
 * most: a key that is created and deleted takes four times what its rate is charged, and an update twice. Only updates
 * can use the reserves.
 */
export const historyRateOf = (rule: Rule): number => Math.round(4 * rateOf(rule) + 2 * reserves * reserveOf(rule));

/** How far updates may exceed a limit on size. */
export const marginOf = (limit: SizeLimit, max: number): number => Math.max(max / 10, marginsMin[limit]);

export abstract class Tenant {
  keys = 0;
  liveBytes = 0;
  /** The keys from this one on are not counted yet. Undefined once all are. */
  uncountedFrom: Bytes | undefined = undefined;
  #excesses: readonly Excess[] | undefined = undefined;
  /** For each budget and rule, the time at which its rate will have paid for everything that was admitted. */
  #paidUntilMs: number[] | undefined = undefined;
  #perSecond = 0;
  #requestedMs = 0;

  constructor(public rules: readonly Rule[]) {}

  /** Replaces the rules. Margins and rates that have not changed keep their usage. */
  setRules(rules: readonly Rule[]): void {
    const [old, paidUntilMs] = [this.rules, this.#paidUntilMs];
    this.rules = rules;
    this.#excesses &&= this.#excesses.flatMap((excess) => {
      const { limit, rule: before } = excess;
      const rule = rules.find((each) => each[limit] === before[limit] && each.warnOnly === before.warnOnly);
      return rule === undefined ? [] : { ...excess, rule };
    });
    if (paidUntilMs === undefined) return;
    this.#paidUntilMs = [];
    for (const [at, rule] of rules.entries()) {
      const from = old.findIndex((each) => rateOf(each) === rateOf(rule) && each.warnOnly === rule.warnOnly);
      for (let budget = 0; from >= 0 && budget <= reserves; budget++) {
        const ms = paidUntilMs[budget * old.length + from];
        if (ms !== undefined) this.#paidUntilMs[budget * rules.length + at] = ms;
      }
    }
  }

  /** The prefix, or the user's name. */
  abstract get name(): Bytes;

  /** A size of 0 means that the key does not exist. */
  resized(beforeBytes: number, afterBytes: number): void {
    this.keys += Math.sign(afterBytes) - Math.sign(beforeBytes);
    this.liveBytes += afterBytes - beforeBytes;
    if (afterBytes < beforeBytes)
      this.#excesses &&= this.#excesses.filter(({ rule, limit }) => this[limit] > rule[limit]);
  }

  /** The limit on size that this growth would exceed. */
  exceeded(rule: Rule, growth: Growth): LimitName | undefined {
    if (this.uncountedFrom !== undefined) return undefined;
    if (growth.createsKey && !this.#fits(rule, 'keys', growth)) return 'keys';
    return growth.stepBytes === 0 || this.#fits(rule, 'liveBytes', growth) ? undefined : 'liveBytes';
  }

  #fits(rule: Rule, limit: SizeLimit, growth: Growth): boolean {
    const { keys, liveBytes, stepBytes, createsKey, claimsKey, deletesKey } = growth;
    const after = this[limit] + growth[limit];
    if (createsKey && !claimsKey && !deletesKey) return after <= rule[limit];
    // A queue that is full of items needs space for a small key beside each, such as its count of attempts.
    const factor = deletesKey && keys <= 1 && liveBytes <= smallBytes ? 2 : 1;
    const margin = marginOf(limit, rule[limit]);
    if (after <= factor * (rule[limit] + margin)) return true;
    if (growth[limit] > 0 && (createsKey || stepBytes > smallBytes)) return false;
    const existing = this.#excesses?.find((each) => each.rule === rule && each.limit === limit);
    const excess = existing ?? { rule, limit, from: Math.max(this[limit], rule[limit] + margin), granted: 0 };
    // Deletions earn nothing here, because writes in flight may all count on the same one.
    const granted = excess.granted + (limit === 'keys' ? 1 : Math.max(liveBytes, stepBytes));
    if (after > excess.from + margin && granted > margin) return false;
    excess.granted = granted;
    if (existing === undefined) this.#excesses = [...(this.#excesses ?? []), excess];
    return true;
  }

  /** Whether one of its enforced rules lists the key under `exemptUpdates`. */
  exempts(key: Bytes): boolean {
    return this.rules.some(
      (rule) =>
        !rule.warnOnly &&
        rule.exemptUpdates.some((prefix) => startsWith(key.subarray(isForUsers(rule) ? 0 : this.name.length), prefix)),
    );
  }

  /** How long a request must wait for the rate of `rules[at]`. Its own size does not matter, so none is too large. */
  waitMs(at: number, budget: RateBudget, nowMs: number): number {
    return Math.max(0, (this.#paidUntilMs?.[budget * this.rules.length + at] ?? nowMs) - nowMs - burstMs);
  }

  /** Charges admitted bytes or requests to every rate. */
  charge(amount: number, budget: RateBudget, nowMs: number): void {
    this.#paidUntilMs ??= this.rules.map(() => nowMs);
    for (let at = 0; at < this.rules.length; at++) {
      const rule = this.rules[at] as Rule;
      // A warn-only rule throttles nothing, so its charges would keep piling up and outlast the excess.
      if (rule.warnOnly && this.waitMs(at, budget, nowMs) > 0) continue;
      const perSecond = budget === budgets.usual ? rateOf(rule) : reserveOf(rule);
      const index = budget * this.rules.length + at;
      this.#paidUntilMs[index] = Math.max(this.#paidUntilMs[index] ?? nowMs, nowMs) + (1000 * amount) / perSecond;
    }
  }

  /** Counts bytes or requests for the reported rate, whether they are admitted or not. */
  recordRequest(amount: number, nowMs: number): void {
    this.#perSecond = this.#rateAt(nowMs) + (1000 * amount) / averageMs;
    this.#requestedMs = nowMs;
  }

  #rateAt(nowMs: number): number {
    return this.#perSecond === 0 ? 0 : this.#perSecond * Math.exp((this.#requestedMs - nowMs) / averageMs);
  }

  used(limit: LimitName, nowMs: number): number {
    if (limit === 'keys') return this.keys;
    if (limit === 'leases' || limit === 'watches') return 0;
    return limit === 'liveBytes' ? this.liveBytes : Math.round(this.#rateAt(nowMs));
  }

  /** The largest share that it uses of any limit. */
  fullness(nowMs: number): number {
    let share = this.uncountedFrom === undefined ? 0 : 1;
    for (const rule of this.rules)
      for (const limit of limitNames) share = Math.max(share, this.used(limit, nowMs) / rule[limit]);
    return share;
  }
}

/** A user, or the prefix that a rule names. */
export class NamedTenant extends Tenant {
  constructor(
    rules: readonly Rule[],
    readonly name: Bytes,
  ) {
    super(rules);
  }
}

/** A user, with what it holds through this member. */
export class User extends NamedTenant {
  isRoot = false;
  leases = 0;
  /** Grants in flight. They count, so that a burst cannot overshoot. */
  grants = 0;
  watches = 0;

  override used(limit: LimitName, nowMs: number): number {
    if (limit === 'leases') return this.leases + this.grants;
    return limit === 'watches' ? this.watches : super.used(limit, nowMs);
  }

  isIdle(nowMs: number): boolean {
    return this.leases + this.grants + this.watches === 0 && this.fullness(nowMs) === 0;
  }
}
