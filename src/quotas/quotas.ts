/**
 * A member's quotas: the current rules, what their tenants use, and which limit a request exceeds.
 *
 * Requests are checked before they are proposed, by `rpc/clients/quota-gate.ts`. Applying an entry only updates
 * counters, so members with other rules, or with none, reach the same state.
 */
import { canonicalHost } from '../base/addresses/ip.js';
import { utf8 } from '../base/bytes.js';
import type { Logger } from '../base/logger.js';
import { hostOfPeer } from '../base/metrics/usage.js';
import { visibleText } from '../base/text/visible-text.js';
import { type LimitName, limitNames, type QuotaRow } from '../diagnosis/quotas.js';
import type { AutoCompaction } from '../mvcc/auto-compaction.js';
import type { Store } from '../mvcc/store.js';
import type { RequestOp } from '../wire/messages/txn-request.js';
import { HistorySpan } from './history-span.js';
import { PrefixUsage, type PrefixUsageDeps } from './prefix-usage.js';
import { checksumOf, isForClients, isForUsers, type Rule, type RulesSource } from './rules.js';
import { budgets, historyRateOf, NamedTenant, type RateBudget, rateOf, type Tenant, User } from './tenant.js';
import { findRuleWithoutRateLimit, highestRateRule } from './warnings.js';
import { WriteGrowth } from './write-growth.js';

export interface QuotasDeps extends Omit<PrefixUsageDeps, 'index'> {
  readonly store: Store;
  readonly log: Logger;
  readonly settings: { readonly autoCompaction: AutoCompaction | undefined };
  /** Whether clients are known by a login or a certificate. */
  hasUsers(): boolean;
}

/** One limit of one tenant. */
export interface TenantLimit {
  readonly tenant: Tenant;
  readonly rule: Rule;
  readonly limit: LimitName;
}

const logIntervalMs = 60_000;
const sweepIntervalMs = 10_000;

export class Quotas {
  readonly source: RulesSource;
  /** The rules of the file. */
  rules: readonly Rule[] = [];
  /** Whether there is any rule, in the file or temporary. */
  hasRules = false;
  checksum = 0;
  /** The highest rate at which a rate-limited tenant's history can grow. 0 if no tenant is rate-limited. */
  bytesPerSecondMax = 0;
  /** The number of a rule whose tenant has no `bytesPerSecond` limit, or 0 if there is none. */
  unratedRule = 0;
  /** Whether the file has rules for users, but clients are not identified as users. */
  lacksUsers = false;
  readonly #history: HistorySpan;
  /** How many requests each rule has rejected or warned of. */
  readonly violations = new Map<Rule, { count: number; loggedMs: number }>();
  readonly #deps: QuotasDeps;
  /** Undefined while a snapshot replaces the store. */
  #usage: PrefixUsage | undefined;
  #temporaryRules: readonly Rule[] = [];
  #userRules: readonly Rule[] = [];
  /** The addresses that rules name. */
  #addresses = new Map<string, Tenant>();
  /** The users that were active lately, or hold leases or watches. */
  readonly #users = new Map<string, User>();
  #sweptMs = 0;

  constructor(source: RulesSource, deps: QuotasDeps) {
    this.source = source;
    this.#deps = deps;
    this.#history = new HistorySpan(deps.settings.autoCompaction);
    this.#loadRules();
  }

  tick(nowMs: number): void {
    if (this.source.rules !== this.rules) this.#loadRules();
    const { store, log, settings } = this.#deps;
    this.#history.config = settings.autoCompaction;
    this.#history.tick(nowMs, store.revision, store.compactedRevision);
    const lacksUsers = !this.#deps.hasUsers() && this.#userRules.some(({ number }) => number > 0);
    if (lacksUsers && !this.lacksUsers)
      log.warn('the quota rules for users apply to nobody until authentication or --client-cert-auth is on');
    this.lacksUsers = lacksUsers;
    if (nowMs - this.#sweptMs < sweepIntervalMs) return;
    this.#sweptMs = nowMs;
    for (const [name, user] of this.#users) if (user.isIdle(nowMs)) this.#users.delete(name);
  }

  #loadRules(): void {
    this.rules = this.source.rules;
    this.checksum = checksumOf(this.rules);
    const fastest = highestRateRule(this.rules);
    this.bytesPerSecondMax = fastest === undefined ? 0 : historyRateOf(fastest);
    this.unratedRule = findRuleWithoutRateLimit(this.rules)?.number ?? 0;
    this.violations.clear();
    this.#assignClientRules();
    this.#trackStore();
  }

  /** Replaces the temporary rules, which apply beside the file's. They limit only users and addresses. */
  setTemporaryRules(rules: readonly Rule[]): void {
    for (const rule of this.#temporaryRules) if (!rules.includes(rule)) this.violations.delete(rule);
    this.#temporaryRules = rules;
    this.#assignClientRules();
  }

  #assignClientRules(): void {
    const all = [...this.rules, ...this.#temporaryRules];
    this.hasRules = all.length > 0;
    this.#userRules = all.filter(isForUsers);
    for (const [name, user] of this.#users) user.setRules(this.#rulesOfUser(name, user.isRoot));
    const [old, addressRules] = [this.#addresses, all.filter(({ subject }) => subject === 'address')];
    this.#addresses = new Map();
    for (const [address, rules] of Map.groupBy(addressRules, ({ name }) => name)) {
      const tenant = old.get(address) ?? new NamedTenant([], utf8(address));
      tenant.setRules(rules);
      this.#addresses.set(address, tenant);
    }
  }

  clearCounts(): void {
    this.#usage?.close();
    this.#usage = this.#deps.store.sizes = undefined;
  }

  recount(): void {
    this.clearCounts();
    this.#trackStore();
  }

  #trackStore(): void {
    const { store } = this.#deps;
    const rules = this.rules.filter((rule) => !isForClients(rule));
    this.#usage?.setRules(rules);
    this.#usage ??= new PrefixUsage(rules, { ...this.#deps, index: store.index });
    store.sizes = rules.length > 0 ? this.#usage : undefined;
  }

  get historySeconds(): number {
    return Math.ceil(this.#history.ms / 1000);
  }

  get isCounting(): boolean {
    return this.#usage?.isCounting ?? true;
  }

  get hasUserRules(): boolean {
    return this.#userRules.length > 0;
  }

  get hasClientRules(): boolean {
    return this.hasUserRules || this.#addresses.size > 0;
  }

  /** The tenant of a connection from `peer`, such as `10.0.0.7:51312`, if a rule names its address. */
  address(peer: string): Tenant | undefined {
    return this.#addresses.size === 0 ? undefined : this.#addresses.get(canonicalHost(hostOfPeer(peer)));
  }

  /** Returns the rules that apply to a user. `eachUser` excludes root, so that it cannot lock out the operators. */
  #rulesOfUser(name: string, isRoot: boolean): Rule[] {
    return this.#userRules.filter((rule) =>
      rule.subject === 'user' ? rule.name === name : !isRoot && !rule.except?.includes(name),
    );
  }

  user(name: string, isRoot: boolean): User {
    let user = this.#users.get(name);
    if (user?.isRoot === isRoot) return user;
    user ??= new User([], utf8(name));
    user.isRoot = isRoot;
    user.setRules(this.#rulesOfUser(name, isRoot));
    this.#users.set(name, user);
    return user;
  }

  /** Returns the first enforced limit that one more lease or watch would exceed. Records warn-only violations. */
  checkCountLimit(tenant: User, limit: 'leases' | 'watches'): TenantLimit | undefined {
    for (const rule of tenant.rules) {
      if (tenant.used(limit, 0) < rule[limit]) continue;
      if (!rule.warnOnly) return { tenant, rule, limit };
      this.recordViolation({ tenant, rule, limit });
    }
    return undefined;
  }

  growthOf(write: RequestOp): WriteGrowth | undefined {
    return this.#usage && new WriteGrowth(write, this.#deps.store, this.#usage);
  }

  /** Whether the write adds to a tenant whose size is limited. */
  growsLimitedTenant({ byTenant }: WriteGrowth): boolean {
    const limits = (rule: Rule) => !rule.warnOnly && Math.min(rule.keys, rule.liveBytes) < Infinity;
    return [...byTenant].some(
      ([{ rules }, growth]) => (growth.createsKey || growth.largestGrowthBytes > 0) && rules.some(limits),
    );
  }

  /** Returns the first enforced size limit that the write would exceed. Records warn-only violations. */
  checkSizeLimit({ byTenant }: WriteGrowth): TenantLimit | undefined {
    for (const [tenant, growth] of byTenant)
      for (const rule of tenant.rules) {
        const limit = tenant.checkGrowth(rule, growth);
        if (limit === undefined) continue;
        if (!rule.warnOnly) return { tenant, rule, limit };
        this.recordViolation({ tenant, rule, limit });
      }
    return undefined;
  }

  /** Applies the rate limits. Returns the delay in ms, or the exceeded limit if the delay is above `waitMsMax`. */
  throttle(
    clients: readonly Tenant[],
    growth: WriteGrowth | undefined,
    waitMsMax: number,
    budget: RateBudget = budgets.usual,
  ): number | TenantLimit {
    const charges: [Tenant, number][] = clients.map((client) => [client, 1]);
    for (const [tenant, { writtenBytes }] of growth?.byTenant ?? [])
      if (writtenBytes > 0 && tenant.rules.some(hasRate)) charges.push([tenant, writtenBytes]);
    if (charges.length === 0) return 0;
    const nowMs = this.#deps.nowMs();
    if (budget === budgets.usual) for (const [tenant, amount] of charges) tenant.recordRequest(amount, nowMs);
    let longestMs = 0;
    for (const [tenant] of charges)
      for (let at = 0; at < tenant.rules.length; at++) {
        const waitMs = tenant.waitMs(at, budget, nowMs);
        if (waitMs === 0) continue;
        const rule = tenant.rules[at] as Rule;
        const exceeded: TenantLimit = {
          tenant,
          rule,
          limit: isForClients(rule) ? 'requestsPerSecond' : 'bytesPerSecond',
        };
        if (rule.warnOnly) this.recordViolation(exceeded);
        else if (waitMs > waitMsMax) return exceeded;
        else longestMs = Math.max(longestMs, waitMs);
      }
    for (const [tenant, amount] of charges) tenant.charge(amount, budget, nowMs);
    return longestMs;
  }

  /** Counts a rejection or a warning, and logs at most one per rule per minute. */
  recordViolation(exceeded: TenantLimit): void {
    const violation = this.violations.get(exceeded.rule) ?? { count: 0, loggedMs: -Infinity };
    this.violations.set(exceeded.rule, violation);
    violation.count++;
    const nowMs = this.#deps.nowMs();
    if (nowMs - violation.loggedMs < logIntervalMs) return;
    violation.loggedMs = nowMs;
    const { warnOnly, ...fields } = this.rowOf(exceeded);
    this.#deps.log.warn(warnOnly ? 'a request exceeds a quota that only warns' : 'a quota refused a request', fields);
  }

  rowOf({ tenant, rule, limit }: TenantLimit): QuotaRow {
    const used = tenant.used(limit, this.#deps.nowMs());
    return {
      rule: rule.number,
      tenant: visibleText(tenant.name),
      limit,
      used,
      max: rule[limit],
      warnOnly: rule.warnOnly,
      ...(rule.subject === 'address' && { isAddress: true }),
    };
  }

  get prefixTenants(): Tenant[] {
    return this.#usage?.tenants ?? [];
  }

  get #tenants(): Tenant[] {
    return this.prefixTenants.concat([...this.#users.values(), ...this.#addresses.values()]);
  }

  /** Yields, for each limit of each rule in the file, the highest ratio of usage to limit among its tenants. */
  *peakUsages(): Generator<readonly [Rule, LimitName, number]> {
    const nowMs = this.#deps.nowMs();
    const highest = this.rules.map(() => limitNames.map(() => 0));
    for (const tenant of this.#tenants)
      for (const rule of tenant.rules) {
        const used = highest[rule.number - 1] ?? [];
        for (let at = 0; at < used.length; at++)
          used[at] = Math.max(used[at] as number, tenant.used(limitNames[at] as LimitName, nowMs));
      }
    for (const rule of this.rules)
      for (const [at, limit] of limitNames.entries())
        if (rule[limit] < Infinity) yield [rule, limit, (highest[rule.number - 1]?.[at] ?? 0) / rule[limit]];
  }

  /** The limits that these tenants are closest to. Children and users that use nothing are left out. */
  closestToLimit(rowsMax: number, tenants: readonly Tenant[] = this.#tenants): QuotaRow[] {
    const nowMs = this.#deps.nowMs();
    const found: (TenantLimit & { readonly share: number })[] = [];
    let cutoff = -1;
    const trim = () => found.sort((a, b) => b.share - a.share).splice(rowsMax)[0]?.share ?? cutoff;
    for (const tenant of tenants)
      for (const rule of tenant.rules)
        for (const limit of limitNames) {
          const share = rule[limit] < Infinity ? tenant.used(limit, nowMs) / rule[limit] : -1;
          if (share <= cutoff || (share === 0 && tenant.keys === 0 && rule.subject !== 'prefix')) continue;
          if (found.push({ tenant, rule, limit, share }) > 2 * rowsMax) cutoff = trim();
        }
    trim();
    return found.map((each) => this.rowOf(each));
  }
}

const hasRate = (rule: Rule): boolean => rateOf(rule) < Infinity;
