/** Estimates when the quota will be reached, by linear regression over the sizes of the last day. */
import type { Row } from '../../src/http/ui-api/views';

/** The minimum history for a forecast, because compactions make the size fluctuate. */
const minutesNeeded = 10;

export interface Forecast {
  readonly bytesPerDay: number;
  /** The length of the history that the forecast is based on. */
  readonly measuredSeconds: number;
  /** Undefined if the database is not growing. */
  readonly fullInSeconds: number | undefined;
}

/** Forecasts from per-minute sizes up to now. Returns undefined if there is too little history. */
export function forecastOf(minutes: Row, sizeBytes: number, quotaBytes: number | null): Forecast | undefined {
  const known = minutes.flatMap((value, at) => (value === null ? [] : [[at, value] as const]));
  if (known.length < minutesNeeded) return undefined;
  const mean = (column: 0 | 1) => known.reduce((sum, pair) => sum + pair[column], 0) / known.length;
  const [middle, level] = [mean(0), mean(1)];
  const spread = known.reduce((sum, [at]) => sum + (at - middle) ** 2, 0);
  const bytesPerDay = (known.reduce((sum, [at, value]) => sum + (at - middle) * (value - level), 0) / spread) * 1440;
  const isGrowing = bytesPerDay > 1024 && quotaBytes !== null;
  return {
    bytesPerDay,
    measuredSeconds: known.length * 60,
    fullInSeconds: isGrowing ? (Math.max(0, quotaBytes - sizeBytes) / bytesPerDay) * 86_400 : undefined,
  };
}
