/** What members report about `--quotas-file`, and the rules that diagnose it. */
import { printBytes } from '../base/text/go-text.js';
import { type Finding, risky } from './finding.js';
import { groupedBy } from './groups.js';
import { type MemberState, type Members, namesOf } from './state.js';
import { thresholds, unreservedShare } from './thresholds.js';
import { isReplica } from './vitals.js';

export const limitNames = ['liveBytes', 'keys', 'bytesPerSecond', 'requestsPerSecond', 'leases', 'watches'] as const;
export type LimitName = (typeof limitNames)[number];

export const isUserLimit = (limit: LimitName): boolean =>
  limit === 'requestsPerSecond' || limit === 'leases' || limit === 'watches';

/** What one tenant uses of one limit. A rate includes the requests that were rejected. */
export type QuotaRow = {
  /** The rule's 1-based position in the file, or 0 for a temporary limit. */
  readonly rule: number;
  /** A key prefix, a user name or an address. */
  readonly tenant: string;
  readonly limit: LimitName;
  readonly used: number;
  readonly max: number;
  readonly warnOnly: boolean;
  readonly isAddress?: boolean;
};

/** The tenants closest to their limits on one member. `fault` says why its file is unusable. */
export type QuotaReport = { readonly fault: string | null; readonly rows: readonly QuotaRow[] };

export const tenantText = ({ tenant, limit, isAddress }: QuotaRow): string =>
  `${isAddress ? 'address' : isUserLimit(limit) ? 'user' : 'prefix'} ${tenant || '""'}`;

export const ruleText = (rule: number): string => (rule === 0 ? 'temporary limit' : `rule ${rule}`);

export const amountText = (limit: LimitName, amount: number): string =>
  limit === 'liveBytes' || limit === 'bytesPerSecond' ? printBytes(amount) : String(amount);

/** Such as `prefix /tenants/a/ uses 9.9 MB of 10 MB (liveBytes, rule 2)`. */
export function quotaText(row: QuotaRow): string {
  const { limit, used, max, rule, warnOnly } = row;
  return `${tenantText(row)} uses ${amountText(limit, used)} of ${amountText(limit, max)} (${limit}, ${ruleText(rule)}${warnOnly ? ', warns only' : ''})`;
}

/** Merges the members' rows, highest usage first. Rates are per member, so each tenant's highest is kept. */
export function clusterQuotasOf(reports: readonly QuotaReport[]): QuotaRow[] {
  const rows = reports.flatMap((report) => report.rows).sort((a, b) => b.used / b.max - a.used / a.max);
  const keyOf = ({ limit, max, warnOnly, tenant }: QuotaRow) => `${limit} ${max} ${warnOnly} ${tenant}`;
  const seen = new Set<string>();
  return rows.filter((row) => !seen.has(keyOf(row)) && seen.add(keyOf(row)));
}

export function quotaFindings(members: Members): Finding[] {
  const serving = members.filter((member) => member.responds && (!member.isLearner || isReplica(member)));
  const unusable = members.filter(({ vitals }) => vitals?.quotasUnusable === 1);
  const unloaded = unusable.filter(({ vitals }) => vitals?.quotasChecksum === undefined);
  const userless = members.filter(({ vitals }) => vitals?.quotasLackUsers === 1);
  const withRules = serving.filter(({ vitals }) => vitals?.quotasChecksum !== undefined);
  const withoutRules =
    withRules.length === 0 ? [] : serving.filter((member) => !withRules.includes(member) && !unloaded.includes(member));
  const groups = groupedBy(withRules, ({ vitals }) => String(vitals?.quotasChecksum));
  const share = Math.max(0, ...withRules.map(({ vitals }) => vitals?.tenantShare ?? 0));
  const unrated = Math.max(0, ...withRules.map(({ vitals }) => vitals?.unratedRule ?? 0));
  return [
    ...(unusable.length > 0
      ? [risky('quotasUnusable', { name: namesOf(unusable), unlimited: namesOf(unloaded) || 0 })]
      : []),
    ...(withoutRules.length > 0 ? [risky('quotasMissing', { name: namesOf(withoutRules) })] : []),
    ...(groups.length > 1 ? [risky('quotasDiffer', { groups: groups.map(namesOf).join(' | ') })] : []),
    ...(share >= thresholds.tenantShare ? [risky('tenantNearLimit', { n: 100 * share })] : []),
    ...(userless.length > 0 ? [risky('quotasLackUsers', { name: namesOf(userless) })] : []),
    ...(unrated > 0 ? [risky('tenantWithoutRate', { n: unrated })] : []),
    ...historyFindings(withRules, members.filter((member) => !member.isLearner || isReplica(member)).length),
  ];
}

/** Reports if one tenant, writing through all `memberCount` members, can fill the smallest one with history. */
function historyFindings(members: Members, memberCount: number): Finding[] {
  const [smallest] = members.toSorted((a, b) => capacityBytesOf(a) - capacityBytesOf(b));
  if (smallest === undefined) return [];
  // A missing `historySeconds` means unbounded history, because vitals omit infinite values.
  const unbounded = members.filter(({ vitals }) => vitals?.tenantBytesPerSecond && vitals.historySeconds === undefined);
  if (unbounded.length > 0) return [risky('tenantRevisions', { name: namesOf(unbounded) })];
  const rateBytes = Math.max(...members.map(({ vitals }) => vitals?.tenantBytesPerSecond ?? 0));
  const keptSeconds = Math.max(...members.map(({ vitals }) => vitals?.historySeconds ?? 0));
  const [historyBytes, roomBytes] = [rateBytes * memberCount * keptSeconds, capacityBytesOf(smallest)];
  const values = { name: smallest.name, rateBytes, keptSeconds, historyBytes, roomBytes };
  const kind = roomBytes === memoryBytesOf(smallest) ? 'tenantHistoryMemory' : 'tenantHistory';
  return historyBytes > roomBytes ? [risky(kind, values)] : [];
}

const capacityBytesOf = (member: MemberState): number => Math.min(memoryBytesOf(member), storageBytesOf(member));

const memoryBytesOf = ({ vitals }: MemberState): number => unreservedShare * (vitals?.stateBudgetBytes || Infinity);

function storageBytesOf({ vitals = {} }: MemberState): number {
  const { hasNoQuota, quotaBytes, diskAvailableBytes = 0, diskSizeBytes, compressedBytes = 0 } = vitals;
  const diskBytes = diskSizeBytes ? diskAvailableBytes + compressedBytes : Infinity;
  return hasNoQuota === 1 || !quotaBytes ? diskBytes : Math.min(diskBytes, quotaBytes);
}
