/**
 * Caches each member's metrics for the last ten minutes, and its size per minute for the last day, so that polls fetch
 * only new samples.
 */
import { signal } from '@preact/signals';
import type { MetricName, Row, View } from '../../src/http/ui-api/views';

export const secondsShown = 600;
const minutesShown = 1440;

interface TimeSeries {
  last: number;
  readonly rows: Map<MetricName, Row>;
  minutes: Row;
  lastMinute: number;
}
const timeSeries = new Map<string, TimeSeries>();

/** The last second on every chart's time axis. */
export const newestSecond = signal(0);

/** A member's samples for the last ten minutes, oldest first. All rows end at the same second. */
export function rowOf(id: string, metric: MetricName): Row {
  const series = timeSeries.get(id);
  const end = newestSecond.value;
  const row = series?.rows.get(metric) ?? [];
  const late = series === undefined ? 0 : end - series.last;
  return Array.from({ length: secondsShown }, (_, i) => row[row.length - secondsShown + i + late] ?? null);
}

/** A metric's latest value within the last ten minutes, and its age in seconds. */
export function lastOf(id: string, metric: MetricName) {
  const row = rowOf(id, metric);
  const at = row.findLastIndex((value) => value !== null);
  return at < 0 ? undefined : { value: row[at] as number, ageSeconds: row.length - 1 - at };
}

/** Every member that has ever sent samples, including those that are down or have been removed since. */
export const recordedIds = (): readonly string[] => [...timeSeries.keys()];

/** How far the samples reach back. That is less than ten minutes if all members have restarted since. */
export const recordedSeconds = (): number =>
  Math.max(
    0,
    ...recordedIds().map(
      (id) =>
        rowOf(id, 'term')
          .toReversed()
          .findLastIndex((term) => term !== null) + 1,
    ),
  );

export const minutesOf = (id: string): Row => timeSeries.get(id)?.minutes ?? [];

/** The number of seconds added since the member's previous response. */
export const newSeconds = (id: string, { seconds }: View): number => seconds.last - (timeSeries.get(id)?.last ?? 0);

export function record(id: string, view: View): void {
  const { seconds, minutes } = view;
  const known = timeSeries.get(id);
  const added = newSeconds(id, view);
  const isNew = known === undefined || added < 0 || added > secondsShown;
  const series: TimeSeries = isNew ? { last: 0, rows: new Map(), minutes: [], lastMinute: 0 } : known;
  for (const [name, row] of Object.entries(seconds)) {
    if (typeof row !== 'number')
      series.rows.set(name as MetricName, joined(series.rows.get(name as MetricName), row, added));
  }
  series.minutes = joined(series.minutes, minutes.sizeBytes, minutes.last - series.lastMinute, minutesShown);
  series.last = seconds.last;
  series.lastMinute = minutes.last;
  timeSeries.set(id, series);
}

/** Appends the last `added` values of `row` to `before`, leaving a gap if `row` is too short. */
function joined(before: Row = [], row: Row, added: number, length = secondsShown): Row {
  const count = Math.min(added, length);
  const fresh = Array.from({ length: count }, (_, i) => row[row.length - count + i] ?? null);
  return [...before, ...fresh].slice(-length);
}
