/** The metrics of the last hour or day, loaded on demand. They have as many points as those of the last ten minutes. */
import { signal } from '@preact/signals';
import type { Cluster, longPeriods, MetricName, Row, Series } from '../../src/http/ui-api/views';
import { fetchJson } from '../api/api';
import { newestSecond, rowOf, secondsShown } from './time-series';

/** Seconds per sample. */
export type Period = 1 | (typeof longPeriods)[number];
export const period = signal<Period>(1);

const series = signal<ReadonlyMap<string, Series<MetricName>>>(new Map());

/** The last second of the selected time range. */
export function drawnEnd(): number {
  if (period.value === 1) return newestSecond.value;
  return lastOfAll() * period.value;
}

const lastOfAll = (): number => Math.max(0, ...[...series.value.values()].map(({ last }) => last));

/** A member's samples for the selected time range. */
export function drawnRowOf(id: string, metric: MetricName): Row {
  if (period.value === 1) return rowOf(id, metric);
  const own = series.value.get(id);
  const late = lastOfAll() - (own?.last ?? 0);
  const row = own?.[metric] ?? [];
  return Array.from({ length: secondsShown }, (_, i) => row[row.length - secondsShown + i + late] ?? null);
}

export async function loadTimeRange(): Promise<void> {
  const requested = period.value;
  if (requested === 1) return;
  const { members } = await fetchJson<Cluster>(`quorate/cluster?seconds=0&minutes=0&period=${requested}`);
  if (period.value !== requested) return;
  const loaded = new Map(series.value);
  for (const { id, view } of members) if (view?.long !== undefined) loaded.set(id, merged(loaded.get(id), view.long));
  series.value = loaded;
}

/** A member forgets its samples when it restarts, so those that the page has already fill the gap. */
function merged(old: Series<MetricName> | undefined, fresh: Series<MetricName>): Series<MetricName> {
  if (old === undefined) return fresh;
  const at = (row: Row | undefined, i: number) => row?.[row.length - secondsShown + i] ?? null;
  const rows = Object.entries(fresh).map(([name, row]) => {
    if (typeof row === 'number') return [name, row];
    const before = old[name as MetricName];
    return [name, Array.from({ length: secondsShown }, (_, i) => at(row, i) ?? at(before, i + fresh.last - old.last))];
  });
  return Object.fromEntries(rows);
}

export function setPeriod(next: Period): void {
  series.value = new Map();
  period.value = next;
}
