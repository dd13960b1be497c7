/** Adds up what the members report about their clients, for `top`, `doctor` and the dashboard. */
import { countNames, loadOf, type UsageCounts } from '../base/metrics/usage.js';

type Counts = { readonly [Name in keyof UsageCounts]: number };

/** `total` counts since the member started, or since it last dropped the row from its table. */
export type UsageRow = {
  readonly name: string;
  readonly watchers: number;
  readonly perSecond: Counts;
  readonly total: Counts;
};
/** One member's busiest clients and prefixes. */
export type UsageReport = { readonly clients: readonly UsageRow[]; readonly prefixes: readonly UsageRow[] };

export type Rates = UsageCounts & { readonly name: string; watchers: number };

export interface ClusterUsage {
  /** Per-second rates, busiest client first. Idle clients are omitted. */
  readonly clients: readonly Rates[];
  readonly prefixes: readonly Rates[];
  /** The members that did not respond, or that run etcd. */
  readonly uncounted: readonly string[];
}

type Reports = readonly { readonly id: string; readonly name: string; readonly told: readonly UsageReport[] | null }[];

export function clusterUsageOf(members: Reports): ClusterUsage {
  const reports = members.flatMap(({ told }) => told ?? []);
  return {
    clients: sumsOf(reports.flatMap(({ clients }) => clients)),
    prefixes: sumsOf(reports.flatMap(({ prefixes }) => prefixes)),
    uncounted: members.filter(({ told }) => told === null).map(({ id, name }) => name || id),
  };
}

function sumsOf(rows: readonly UsageRow[]): Rates[] {
  const sums = new Map<string, Rates>();
  for (const { name, watchers, perSecond } of rows) {
    const sum = { name, watchers, ...perSecond };
    const before = sums.get(name);
    for (const count of [...countNames, 'watchers'] as const) sum[count] += before?.[count] ?? 0;
    sums.set(name, sum);
  }
  const active = [...sums.values()].filter((rates) => loadOf(rates) > 0);
  return active.sort((a, b) => loadOf(b) - loadOf(a));
}

/** The clients that have rejected requests, or that take a tenth of a core. */
export const heavyClients = ({ clients }: ClusterUsage): Rates[] =>
  clients.filter((rates) => rates.refused > 0 || loadOf({ ...rates, watchers: 0 }) >= 100);
