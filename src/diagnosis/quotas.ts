/** What members report about `--quotas-file`, and the rules that find trouble with it. */
import { printBytes } from '../base/go-text.js';
import { type Finding, risky } from './finding.js';
import { groupedBy } from './groups.js';
import { type Members, namesOf } from './state.js';
import { thresholds } from './thresholds.js';
import { isReplica } from './vitals.js';

export const limitNames = ['liveBytes', 'keys', 'bytesPerSecond', 'requestsPerSecond'] as const;
export type LimitName = (typeof limitNames)[number];

/** What one tenant uses of one limit. A rate includes the requests that were refused. */
export type QuotaRow = {
  /** The rule's place in the file, from 1. */
  readonly rule: number;
  /** A prefix, or a user if the limit is `requestsPerSecond`. */
  readonly tenant: string;
  readonly limit: LimitName;
  readonly used: number;
  readonly max: number;
  readonly warnOnly: boolean;
};

/** One member's fullest tenants. `fault` says why its file is unusable. */
export type QuotaReport = { readonly fault: string | null; readonly rows: readonly QuotaRow[] };

export const tenantText = ({ tenant, limit }: QuotaRow): string =>
  `${limit === 'requestsPerSecond' ? 'user' : 'prefix'} ${tenant || '""'}`;

export const amountText = (limit: LimitName, amount: number): string =>
  limit === 'liveBytes' || limit === 'bytesPerSecond' ? printBytes(amount) : String(amount);

/** Such as `prefix /tenants/a/ uses 9.9 MB of 10 MB (liveBytes, rule 2)`. */
export function quotaText(row: QuotaRow): string {
  const { limit, used, max, rule, warnOnly } = row;
  return `${tenantText(row)} uses ${amountText(limit, used)} of ${amountText(limit, max)} (${limit}, rule ${rule}${warnOnly ? ', warns only' : ''})`;
}

/** The fullest first. Each member has its own rates, so a row is that of the member where the tenant uses most. */
export function clusterQuotasOf(reports: readonly QuotaReport[]): QuotaRow[] {
  const rows = reports.flatMap((report) => report.rows).sort((a, b) => b.used / b.max - a.used / a.max);
  const keyOf = ({ limit, max, warnOnly, tenant }: QuotaRow) => `${limit} ${max} ${warnOnly} ${tenant}`;
  const seen = new Set<string>();
  return rows.filter((row) => !seen.has(keyOf(row)) && seen.add(keyOf(row)));
}

export function quotaFindings(members: Members): Finding[] {
  const serving = members.filter((member) => member.answers && (!member.isLearner || isReplica(member)));
  const unusable = members.filter(({ vitals }) => vitals?.quotasUnusable === 1);
  const withRules = serving.filter(({ vitals }) => vitals?.quotasChecksum !== undefined);
  const without = withRules.length === 0 ? [] : serving.filter((member) => !withRules.includes(member));
  const groups = groupedBy(withRules, ({ vitals }) => String(vitals?.quotasChecksum));
  const share = Math.max(0, ...withRules.map(({ vitals }) => vitals?.tenantShare ?? 0));
  return [
    ...(unusable.length > 0 ? [risky('quotasUnusable', { name: namesOf(unusable) })] : []),
    ...(without.length > 0 ? [risky('quotasMissing', { name: namesOf(without) })] : []),
    ...(groups.length > 1 ? [risky('quotasDiffer', { groups: groups.map(namesOf).join(' | ') })] : []),
    ...(share >= thresholds.tenantShare ? [risky('tenantNearLimit', { n: 100 * share })] : []),
  ];
}
