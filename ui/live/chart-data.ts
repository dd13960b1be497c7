/** The data of the charts, per member or aggregated. */

import { computed, signal } from '@preact/signals';
import type { MetricName, Row } from '../../src/http/ui-api/views';
import { cluster } from '../api/cluster';
import { nameOf } from '../api/membership';
import { drawnRowOf, period } from './time-range';
import { recordedIds, secondsShown } from './time-series';

/** A member that is down keeps its past samples, because they may explain its failure. */
const rowsOf = (metric: MetricName): readonly Row[] => recordedIds().map((id) => drawnRowOf(id, metric));

const across = (rows: readonly Row[], value: (column: readonly (number | null)[]) => number | null): Row =>
  Array.from({ length: secondsShown }, (_, i) => value(rows.map((row) => row[i] ?? null)));

const present = (column: readonly (number | null)[]) => column.filter((value): value is number => value !== null);

/** The sum over all members. A second without any sample is a gap. */
export const total = (metric: MetricName): Row =>
  across(rowsOf(metric), (column) => {
    const values = present(column);
    return values.length === 0 ? null : values.reduce((sum, value) => sum + value, 0);
  });

/** The maximum over all members. For a p99, it is an upper bound on the cluster-wide p99. */
export const highest = (metric: MetricName): Row =>
  across(rowsOf(metric), (column) => {
    const values = present(column);
    return values.length === 0 ? null : Math.max(...values);
  });

/** Approximates the cluster's median latency as the median of the members' medians, weighted by request rate. */
export function median(times: MetricName, rates: MetricName): Row {
  const [timesOf, ratesOf] = [rowsOf(times), rowsOf(rates)];
  return Array.from({ length: secondsShown }, (_, i) => {
    const measured = timesOf
      .map((row, member) => [row[i] ?? null, ratesOf[member]?.[i] ?? 0] as const)
      .filter((pair): pair is readonly [number, number] => pair[0] !== null)
      .toSorted(([a], [b]) => a - b);
    let left = measured.reduce((sum, [, rate]) => sum + rate, 0) / 2;
    for (const [time, rate] of measured) {
      left -= rate;
      if (left <= 0) return time;
    }
    return null;
  });
}

const secondsShownMin = 60;

/** The first index on the time axis. While a cluster is young, its samples fill the chart instead of its right edge. */
export const firstDrawn = computed(() => {
  if (period.value !== 1) return 0;
  const first = highest('leads').findIndex((value) => value !== null);
  return Math.min(Math.max(0, first), secondsShown - secondsShownMin);
});

export interface Annotation {
  /** The index into the chart's rows. */
  readonly at: number;
  readonly kind: 'compacted' | 'led';
  readonly name: string;
}

/** Places events on the charts' time axis, to help explain spikes. */
export function annotations(): readonly Annotation[] {
  const { members = [], seenFrom = '' } = cluster.value ?? {};
  const found: Annotation[] = [];
  const compacted = drawnRowOf(seenFrom, 'compacted');
  for (let at = 1; at < secondsShown; at++) {
    const [before, now] = [compacted[at - 1] ?? null, compacted[at] ?? null];
    if (before !== null && now !== null && now > before) found.push({ at, kind: 'compacted', name: '' });
  }
  for (const member of members) {
    const leads = drawnRowOf(member.id, 'leads');
    for (let at = 1; at < secondsShown; at++)
      if (leads[at - 1] === 0 && leads[at] === 1) found.push({ at, kind: 'led', name: nameOf(member) });
  }
  return found;
}

/**
 * Picks a round axis maximum above almost all values. A single spike may be clipped, so that the rest stays readable.
 */
export function niceTop(rows: readonly Row[], least: number): number {
  const values = rows.flatMap(present).toSorted((a, b) => a - b);
  const usual = values[Math.floor(values.length * 0.95)] ?? 0;
  const top = Math.max(least, Math.min(values.at(-1) ?? 0, usual * 2.5) * 1.08);
  const unit = 10 ** Math.floor(Math.log10(top));
  return unit * ([1, 1.5, 2, 3, 4, 5, 8, 10].find((factor) => factor * unit >= top) ?? 10);
}

/** The index of the point under the chart cursor. Undefined if there is none. */
export const cursorIndex = signal<number | undefined>(undefined);
