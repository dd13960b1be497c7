// Proves: a cron expression names the times that a look at every minute finds, and each once when clocks are changed.
import { deepEqual, equal, throws } from 'node:assert/strict';
import { test } from 'node:test';
import { forSeeds } from '../../base/fixtures/seeds.js';
import type { Random } from '../../base/random.js';
import { Cron } from './cron.js';

function timesOf(cron: Cron, after: string, count: number): string[] {
  const times: string[] = [];
  for (let timeMs = Date.parse(after); times.length < count; times.push(new Date(timeMs).toISOString().slice(0, 16)))
    timeMs = cron.next(timeMs);
  return times;
}

test('expressions mean what they mean in cron', () => {
  const cases: [expression: string, ...times: string[]][] = [
    ['30 3 * * *', '2026-01-01T03:30', '2026-01-02T03:30'],
    ['*/20 * * * *', '2026-01-01T00:20', '2026-01-01T00:40', '2026-01-01T01:00'],
    ['5/25 0 * * *', '2026-01-01T00:05', '2026-01-01T00:30', '2026-01-01T00:55', '2026-01-02T00:05'],
    ['0 9-17/4 * * mon-fri', '2026-01-01T09:00', '2026-01-01T13:00', '2026-01-01T17:00', '2026-01-02T09:00'],
    ['0 0 13 * FRI', '2026-01-02T00:00', '2026-01-09T00:00', '2026-01-13T00:00'],
    ['0 0 * * 7', '2026-01-04T00:00', '2026-01-11T00:00'],
    ['0 0 29 2 *', '2028-02-29T00:00', '2032-02-29T00:00'],
    ['@yearly', '2027-01-01T00:00'],
    ['@annually', '2027-01-01T00:00'],
    [' @Midnight\n', '2026-01-02T00:00', '2026-01-03T00:00'],
    ['@minutely', '2026-01-01T00:01'],
    ['0 0 * * SAT-SUN', '2026-01-03T00:00', '2026-01-04T00:00', '2026-01-10T00:00'],
    ['0 0 * * 6-0', '2026-01-03T00:00', '2026-01-04T00:00', '2026-01-10T00:00'],
    ['0 0 * * SUN-SUN', '2026-01-04T00:00', '2026-01-11T00:00'],
    ['0 0 * * 7-1', '2026-01-04T00:00', '2026-01-05T00:00', '2026-01-11T00:00'],
    ['0 0 ? * friday-Monday/3', '2026-01-02T00:00', '2026-01-05T00:00', '2026-01-09T00:00'],
    ['0 0 1 NOV-February ?', '2026-02-01T00:00', '2026-11-01T00:00', '2026-12-01T00:00', '2027-01-01T00:00'],
  ];
  for (const [expression, ...times] of cases)
    deepEqual(timesOf(new Cron(expression), '2026-01-01T00:00Z', times.length), times, expression);
});

test('an error names what is wrong, and what would be right', () => {
  throws(() => new Cron('0 3 * *'), /must have five fields: minute, hour, day of the month, month, day of the week/);
  throws(() => new Cron('60 * * * *'), /'60' is not a valid minute: use 0 to 59/);
  throws(() => new Cron('* * * JANVIER *'), /'JANVIER' is not a valid month: use 1 to 12, or JAN, FEB/);
  throws(() => new Cron('* 5-3 * * *'), /'5-3' is not a valid hour/);
  throws(() => new Cron('@reboot'), /'@reboot' is not supported: use @yearly/);
  throws(() => new Cron('@every 5m'), /or { everySeconds }/);
  throws(() => new Cron('constructor'), /must have five fields/);
  throws(() => new Cron('0 0 30 2 *'), /never matches/);
  throws(() => new Cron('* * * * *', 'Mars/Base'), /Mars/);
});

test('when clocks are changed, each time comes once, and hourly ones every hour', () => {
  const berlin = (expression: string) => new Cron(expression, 'Europe/Berlin');
  // On 29 March 2026, clocks go from 2:00 to 3:00, which is 01:00 UTC.
  deepEqual(timesOf(berlin('30 2 * * *'), '2026-03-28T12:00Z', 2), ['2026-03-29T01:30', '2026-03-30T00:30']);
  deepEqual(timesOf(berlin('30 * * * *'), '2026-03-29T00:00Z', 3), [
    '2026-03-29T00:30',
    '2026-03-29T01:30',
    '2026-03-29T02:30',
  ]);
  // On 25 October 2026, they go from 3:00 to 2:00, which is 01:00 UTC.
  deepEqual(timesOf(berlin('30 2 * * *'), '2026-10-24T12:00Z', 2), ['2026-10-25T00:30', '2026-10-26T01:30']);
  deepEqual(timesOf(berlin('30 * * * *'), '2026-10-25T00:00Z', 3), [
    '2026-10-25T00:30',
    '2026-10-25T01:30',
    '2026-10-25T02:30',
  ]);
});

test('the next time is the one that a look at every minute finds', () => {
  const field = (random: Random, min: number, max: number) => {
    const value = min + random.below(max - min + 1);
    return ['*', `${value}`, `${value}-${max}/2`, `${min},${value}`][random.below(4)];
  };
  forSeeds(50, (random) => {
    const [minute, hour, day, weekday] = [
      field(random, 0, 59),
      field(random, 0, 23),
      field(random, 1, 28),
      field(random, 0, 6),
    ];
    const cron = new Cron(`${minute} ${hour} ${day} * ${weekday}`);
    const fits = (value: number, text = '*') => {
      const [first = '', last, step = 1] = text.split(/[-/]/);
      if (text.includes(',')) return text.split(',').includes(`${value}`);
      if (last === undefined) return first === '*' || value === Number(first);
      return value >= Number(first) && value <= Number(last) && (value - Number(first)) % Number(step) === 0;
    };
    const after = Date.UTC(2026, random.below(12), 1 + random.below(28), random.below(24), random.below(60));
    const dayFits = (date: Date) => {
      const [isDay, isWeekday] = [fits(date.getUTCDate(), day), fits(date.getUTCDay(), weekday)];
      return day === '*' || weekday === '*' ? isDay && isWeekday : isDay || isWeekday;
    };
    let time = after;
    do time += 60_000;
    while (
      !(
        fits(new Date(time).getUTCMinutes(), minute) &&
        fits(new Date(time).getUTCHours(), hour) &&
        dayFits(new Date(time))
      )
    );
    equal(new Date(cron.next(after)).toISOString(), new Date(time).toISOString());
  });
});
