// Proves: the busiest prefix is named at the depth that says most, and no prefix gets a rate that it does not have.
import { deepEqual, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { allowAllGuard } from '../../auth/guard.js';
import { utf8 } from '../../base/bytes.js';
import { Meter } from './meter.js';

/** The rates after 9 s in which every tick of 100 ms has `perTick` requests. */
function ratesOf(perTick: number, keyOf: (serial: number) => string): Record<string, number> {
  const meter = new Meter(allowAllGuard, 0);
  for (let serial = 0; serial < 90 * perTick; serial++) {
    if (serial % perTick === 0) meter.tick((100 * serial) / perTick);
    const weight = meter.sampleWeight();
    if (weight > 0) meter.prefixes.count(utf8(keyOf(serial)), weight, 10);
  }
  return Object.fromEntries(meter.prefixes.busiest(9000).map(({ name, perSecond }) => [name, perSecond.requests]));
}

function checkNear(rates: Record<string, number>, expected: Record<string, number>): void {
  deepEqual(Object.keys(rates), Object.keys(expected));
  for (const [name, rate] of Object.entries(expected))
    ok(Math.abs((rates[name] ?? 0) - rate) <= 0.2 * rate, JSON.stringify(rates));
}

test('keys with an ID as their second folder count for their first, also beyond the size of the table', () => {
  for (const [perTick, ids] of [
    [12, 30],
    [12, Infinity],
    [6000, Infinity],
  ] as const) {
    const rates = ratesOf(perTick, (n) => (n % 6 === 0 ? 'cfg/a' : `sessions/u${n % ids}/token`));
    checkNear(rates, { 'sessions/': (50 * perTick) / 6, 'cfg/': (10 * perTick) / 6 });
  }
});

test('a few busy subfolders keep their own rows', () => {
  const rates = ratesOf(6000, (n) => `/registry/${n % 20 === 0 ? 'events' : n % 4 === 1 ? 'pods' : 'leases'}/a/b`);
  checkNear(rates, { '/registry/leases/': 42_000, '/registry/pods/': 15_000, '/registry/events/': 3000 });
});

test('a single request that happens to be sampled gets no rate', () => {
  const rates = ratesOf(100, (n) => (n % 10 === 0 ? `once${n}/a` : 'busy/a'));
  for (const [name, rate] of Object.entries(rates)) ok(!name.startsWith('once') || rate <= 0.12, `${name} ${rate}`);
  const sum = Object.values(rates).reduce((a, b) => a + b);
  ok(Math.abs(sum - 1000) < 10, `${sum}`);
});
