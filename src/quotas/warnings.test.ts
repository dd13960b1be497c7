// Proves: rules that cannot apply, or that allow too much history, get a warning, and sound ones get none.
import { deepEqual, equal, match, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { HistorySpan } from './history-span.js';
import { checksumOf, rulesOf } from './rules.js';
import { historyWarnings, ruleWarnings } from './warnings.js';

function parsed(...rules: object[]) {
  const result = rulesOf({ rules });
  ok(result.ok);
  return result.value;
}

test('slips and unreachable limits are named', () => {
  const [each, more] = [
    { eachChildOf: '/t/', keys: '1' },
    { prefix: '/t/a/', keys: '2' },
  ];
  const warned = (...rules: object[]) => ruleWarnings(parsed(...rules)).join();
  match(warned(each, more), /^rule 2: its keys never applies.*except/);
  match(warned({ eachUser: 'true', leases: '1' }, { user: 'a', leases: '2' }), /leases never applies/);
  match(warned({ ...each, except: ['/t/a/'] }), /matches none/);
  for (const prefix of ['/a*', '“/a/”']) match(warned({ ...more, prefix }), /literally/);
  for (const change of [{ except: ['a'] }, { except: ['a/'] }, { warnOnly: 'true' }])
    equal(warned({ ...each, ...change }, more, { ...more, prefix: '/t/' }), '');
});

test('history is the rate with its reserves, times the members and the time', () => {
  const rule = { eachChildOf: '/t/', bytesPerSecond: '1MB' };
  const warned = (quotaBytes: number, ...rules: object[]) =>
    [...historyWarnings(parsed(...rules), { members: 3, spanMs: 100_000, quotaBytes })].join();
  match(warned(524e6, rule), /525 MB of history/);
  deepEqual([warned(525e6, rule), warned(1e8, rule, { prefix: '', bytesPerSecond: '1kB' })], ['', '']);
  match(warned(1e9, { prefix: '', keys: '1' }), /without bytesPerSecond/);
});

test('the span of history follows the compactions that clients make, and their end', () => {
  const span = new HistorySpan(undefined);
  let second = 0;
  for (; second < 550; second++) span.tick(1000 * second, second, Math.max(0, second - (second % 100) - 100));
  equal(Math.round(span.ms / 10_000), 20);
  for (; second < 1400; second++) span.tick(1000 * second, second, 400);
  equal(Math.round(span.ms / 10_000), 100);
});

test('a file has the checksum that release 0.5.0 gives it', () => {
  equal(checksumOf(parsed({ prefix: '/a/', keys: '1' }, { eachUser: 'true', requestsPerSecond: '2' })), 8430520);
});
