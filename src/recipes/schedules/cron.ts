/**
 * Evaluates cron expressions in any time zone. For example, `30 3 * * MON-FRI` is 3:30 on weekdays.
 *
 * As in cron, if both the day of the month and the day of the week are given, either may match. A time that daylight
 * saving skips is shifted forward by the skipped amount. A repeated time matches only once, unless the expression
 * matches every hour.
 */
import { LocalClock } from './local-clock.js';

interface Field {
  readonly name: string;
  readonly min: number;
  readonly max: number;
  /** The names of the values, starting at `min`. Three-letter abbreviations are accepted too. */
  readonly words?: readonly string[];
}

const monthNames = 'JANUARY FEBRUARY MARCH APRIL MAY JUNE JULY AUGUST SEPTEMBER OCTOBER NOVEMBER DECEMBER'.split(' ');
const weekdayNames = 'SUNDAY MONDAY TUESDAY WEDNESDAY THURSDAY FRIDAY SATURDAY'.split(' ');

const fields: readonly Field[] = [
  { name: 'minute', min: 0, max: 59 },
  { name: 'hour', min: 0, max: 23 },
  { name: 'day of the month', min: 1, max: 31 },
  { name: 'month', min: 1, max: 12, words: monthNames },
  { name: 'day of the week', min: 0, max: 7, words: weekdayNames },
];

const shorthands = new Map([
  ['@yearly', '0 0 1 1 *'],
  ['@annually', '0 0 1 1 *'],
  ['@monthly', '0 0 1 * *'],
  ['@weekly', '0 0 * * 0'],
  ['@daily', '0 0 * * *'],
  ['@midnight', '0 0 * * *'],
  ['@hourly', '0 * * * *'],
  ['@minutely', '* * * * *'],
]);

const minuteMs = 60_000;
const hourMs = 60 * minuteMs;
const dayMs = 24 * hourMs;
/** The largest change of a zone's UTC offset, except when a country moves across the date line. */
const shiftMsMax = 2 * hourMs;
/** How far ahead to search. The next 29 February may be eight years away. */
const daysMax = 8 * 366;

export class Cron {
  readonly #clock: LocalClock;
  readonly #minutes: ReadonlySet<number>;
  readonly #hours: ReadonlySet<number>;
  readonly #days: ReadonlySet<number>;
  readonly #months: ReadonlySet<number>;
  readonly #weekdays: ReadonlySet<number>;
  /** True if both day fields are restricted, so that either may match. */
  readonly #matchesEitherDay: boolean;

  /** Throws if the expression or the time zone is invalid, or the expression never matches a date. */
  constructor(expression: string, timeZone = 'UTC') {
    const parts = partsOf(expression);
    const [minutes, hours, days, months, weekdays] = fields.map((field, i) => valuesOf(field, parts[i] ?? ''));
    this.#clock = new LocalClock(timeZone);
    const none = new Set<number>();
    this.#minutes = minutes ?? none;
    this.#hours = hours ?? none;
    this.#days = days ?? none;
    this.#months = months ?? none;
    this.#weekdays = weekdays ?? none;
    this.#matchesEitherDay = !parts[2]?.startsWith('*') && !parts[4]?.startsWith('*');
    if (this.next(0) === Number.POSITIVE_INFINITY) throw new TypeError(`'${expression}' never matches a date`);
  }

  /** Returns the first matching time after the given one, in Unix milliseconds. */
  next(afterMs: number): number {
    const fromMs = afterMs + this.#clock.offsetMs(afterMs) - shiftMsMax;
    const firstDay = Math.floor(fromMs / dayMs);
    for (let day = firstDay; day <= firstDay + daysMax; day++) {
      if (!this.#matchesDay(new Date(day * dayMs))) continue;
      const next = this.#nextOn(day * dayMs, fromMs, afterMs);
      if (next < Number.POSITIVE_INFINITY) return next;
    }
    return Number.POSITIVE_INFINITY;
  }

  #matchesDay(date: Date): boolean {
    if (!this.#months.has(date.getUTCMonth() + 1)) return false;
    const isDay = this.#days.has(date.getUTCDate());
    const isWeekday = this.#weekdays.has(date.getUTCDay());
    return this.#matchesEitherDay ? isDay || isWeekday : isDay && isWeekday;
  }

  #nextOn(dayStartMs: number, fromMs: number, afterMs: number): number {
    let next = Number.POSITIVE_INFINITY;
    let nextLocalMs = next;
    for (const hour of this.#hours) {
      for (const minute of this.#minutes) {
        const localMs = dayStartMs + hour * hourMs + minute * minuteMs;
        if (localMs < fromMs || localMs > nextLocalMs + shiftMsMax) continue;
        for (const timeMs of this.#timesOf(localMs)) {
          if (timeMs <= afterMs || timeMs >= next) continue;
          next = timeMs;
          nextLocalMs = localMs;
        }
      }
    }
    return next;
  }

  #timesOf(localMs: number): readonly number[] {
    const { times, skipped } = this.#clock.instantsOf(localMs);
    const isHourly = this.#hours.size === 24;
    if (skipped !== undefined) return isHourly ? [] : [skipped];
    return isHourly ? times : times.slice(0, 1);
  }
}

function partsOf(expression: string): readonly string[] {
  const text = expression.trim();
  const parts = (shorthands.get(text.toLowerCase()) ?? text).split(/\s+/);
  if (parts[0]?.startsWith('@'))
    throw new TypeError(`'${text}' is not supported: use ${[...shorthands.keys()].join(', ')}, or { everySeconds }`);
  if (parts.length !== fields.length)
    throw new TypeError(`'${text}' must have five fields: ${fields.map(({ name }) => name).join(', ')}`);
  // Quartz and Kubernetes accept `?` as a wildcard in the day fields.
  return parts.map((part) => (part === '?' ? '*' : part));
}

/** Reads `*`, `5`, `MON`, `1-5`, `*\/15`, `10-30/5`, and comma-separated lists of these. */
function valuesOf(field: Field, text: string): ReadonlySet<number> {
  const values = new Set<number>();
  // Weekdays and months wrap around, so `FRI-MON` is a range, and Sunday is both 0 and 7.
  const period = field.words?.length ?? Number.POSITIVE_INFINITY;
  for (const part of text.split(',')) {
    const [, first = '', last, step = '1'] = /^(\*|\w+)(?:-(\w+))?(?:\/([1-9]\d*))?$/.exec(part) ?? [];
    const from = first === '*' ? field.min : numberOf(field, first);
    const openEnd = first === '*' || part.includes('/') ? field.max : from;
    const end = last === undefined ? openEnd : numberOf(field, last);
    const to = end < from && field.words !== undefined ? end + period : end;
    if (!(from <= to)) throw new TypeError(`'${part}' is not a valid ${field.name}: ${rangeHint(field)}`);
    for (let value = from; value <= to; value += Number(step)) values.add(field.min + ((value - field.min) % period));
  }
  return values;
}

/** Parses one number or name. Returns NaN if it is not valid for the field. */
function numberOf({ min, max, words = [] }: Field, text: string): number {
  const word = words.findIndex((word) => [word, abbreviate(word)].includes(text.toUpperCase()));
  const value = word >= 0 ? min + word : /^\d+$/.test(text) ? Number(text) : Number.NaN;
  return value >= min && value <= max ? value : Number.NaN;
}

const abbreviate = (word: string) => word.slice(0, 3);

const rangeHint = ({ min, max, words }: Field) =>
  `use ${min} to ${max}${words === undefined ? '' : `, or ${words.map(abbreviate).join(', ')}`}, or * for all`;
