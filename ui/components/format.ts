/** Formats numbers, sizes and times for display. */
import { durationParts } from '../../src/diagnosis/template';
import { t } from '../app/texts';

const none = '–';

export const whole = (value: number): string => Math.round(value).toLocaleString('en-US');

export function short(value: number): string {
  if (value >= 1e9) return `${(value / 1e9).toFixed(1)} G`;
  if (value >= 1e6) return `${(value / 1e6).toFixed(1)} M`;
  return value >= 1e5 ? `${Math.round(value / 1e3)} k` : whole(value);
}

export function rate(value: number | null): string {
  if (value === null) return none;
  return `${value < 9.95 && value > 0 ? value.toFixed(1) : short(value)}/s`;
}

/** Formats milliseconds without the unit. */
export function ms(value: number | null): string {
  if (value === null) return none;
  if (value > 0 && value < 0.005) return '<0.01';
  return value >= 100 ? whole(value) : value < 0.995 ? value.toFixed(2) : value.toFixed(1);
}

export const withMs = (value: number | null): string => (value === null ? none : `${ms(value)} ms`);

const units = ['B', 'KiB', 'MiB', 'GiB', 'TiB', 'PiB', 'EiB'] as const;

export function sizeParts(value: number): readonly [amount: string, unit: string] {
  const power = Math.min(units.length - 1, Math.max(0, Math.floor(Math.log2(Math.max(1, value)) / 10)));
  const amount = value / 1024 ** power;
  return [power === 0 || amount >= 100 ? whole(amount) : amount.toFixed(1), units[power] ?? 'B'];
}

export const size = (value: number): string => sizeParts(value).join(' ');

export function duration(seconds: number): string {
  const [n, unit] = durationParts(seconds);
  return t(`{n} ${unit}`, { n });
}

export const clock = (seconds: number): string => new Date(seconds * 1000).toTimeString().slice(0, 8);
