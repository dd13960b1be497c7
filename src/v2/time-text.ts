const dayMs = 86_400_000;

/**
 * Like Go's `time.RFC3339Nano` in UTC: `2026-12-24T00:20:01.5Z`.
 *
 * The date is computed with years that begin in March, so that a leap day is the last day of its year. Source: Howard
 * Hinnant, "chrono-Compatible Low-Level Date Algorithms".
 */
export function timeText(unixMs: number): string {
  const days = Math.floor(unixMs / dayMs);
  const ms = unixMs - days * dayMs;
  const daysSinceMarchOfYear0 = days + 719_468;
  const era = Math.floor(daysSinceMarchOfYear0 / 146_097);
  const dayOfEra = daysSinceMarchOfYear0 - era * 146_097;
  const yearOfEra = Math.floor(
    (dayOfEra - Math.floor(dayOfEra / 1460) + Math.floor(dayOfEra / 36_524) - Math.floor(dayOfEra / 146_096)) / 365,
  );
  const dayOfYear = dayOfEra - (365 * yearOfEra + Math.floor(yearOfEra / 4) - Math.floor(yearOfEra / 100));
  const monthFromMarch = Math.floor((5 * dayOfYear + 2) / 153);
  const day = dayOfYear - Math.floor((153 * monthFromMarch + 2) / 5) + 1;
  const month = monthFromMarch < 10 ? monthFromMarch + 3 : monthFromMarch - 9;
  const year = yearOfEra + era * 400 + (month <= 2 ? 1 : 0);
  const seconds = Math.floor(ms / 1000);
  const clock = [Math.floor(seconds / 3600), Math.floor(seconds / 60) % 60, seconds % 60].map(twoDigits).join(':');
  const fraction =
    ms % 1000 === 0
      ? ''
      : `.${String(ms % 1000)
          .padStart(3, '0')
          .replace(/0+$/, '')}`;
  return `${String(year).padStart(4, '0')}-${twoDigits(month)}-${twoDigits(day)}T${clock}${fraction}Z`;
}

const twoDigits = (value: number): string => String(value).padStart(2, '0');
