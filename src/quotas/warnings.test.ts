// Proves: rules that cannot apply, or that allow too much history, get a warning, and sound ones get none.
import { deepEqual, equal, match, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { configuredSpanMs, HistorySpan } from './history-span.js';
import { checksumOf, rulesFromYaml } from './rules.js';
import { type HistoryLimits, historyWarnings, ruleWarnings } from './warnings.js';

function parsed(...rules: object[]) {
  const result = rulesFromYaml({ rules });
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

const rated = { eachChildOf: '/t/', bytesPerSecond: '1MB' };
const ample = { members: 3, spanMs: 10_000, quotaBytes: Infinity, memoryBytes: Infinity };
const ofHistory = (limits: Partial<HistoryLimits>, ...rules: object[]) =>
  [...historyWarnings(parsed(...rules), { ...ample, ...limits })].join();

test('the history of the smallest writes must fit the quota and the memory', () => {
  match(ofHistory({ memoryBytes: 164e6 }, rated), /165 MB of history.*memory/);
  match(ofHistory({ quotaBytes: 164e6 }, rated), /165 MB of history.*quota/);
  equal(ofHistory({ quotaBytes: 165e6, memoryBytes: 165e6 }, rated), '');
  equal(ofHistory({ quotaBytes: 1e7 }, rated, { prefix: '', bytesPerSecond: '1kB' }), '');
});

test('every tenant needs a rate, but a limit that tenants share does not', () => {
  const sized = { eachChildOf: '/t/', keys: '1' };
  const shop = { prefix: '/t/shop/', bytesPerSecond: '1kB' };
  const others = { ...rated, except: ['shop'] };
  match(ofHistory({}, sized), /without bytesPerSecond/);
  match(ofHistory({}, sized, shop), /rule 1: without bytesPerSecond, a child of "\/t\/"/);
  match(ofHistory({}, others, { ...shop, prefix: '/t/shops/' }), /the prefix "\/t\/shop\/"/);
  equal(ofHistory({}, sized, others, shop, { prefix: '/t/', keys: '9' }), '');
});

test('a number of revisions bounds nothing', () => {
  const config = { mode: 'revision', retention: 100_000 } as const;
  match(ofHistory({ spanMs: configuredSpanMs(config) }, rated), /mode=periodic/);
  equal(new HistorySpan(config).ms, Infinity);
});

test('compactions by clients shorten the retention only while they go on', () => {
  const span = new HistorySpan({ mode: 'periodic', retentionMs: 50_000 });
  const seconds = [0, 1, 2, 3, 3, 3, 3].map((compacted, second) => {
    span.tick(1000 * second, second + 2, compacted);
    return span.ms / 1000;
  });
  deepEqual(seconds, [100, 100, 100, 1, 2, 3, 100]);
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
