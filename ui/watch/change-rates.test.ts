// Proves: the rate of changes is the true one from the first second on, and falls to nothing after they end.
import { deepEqual } from 'node:assert/strict';
import { test } from 'node:test';
import { ChangeRates } from './change-rates';

test('100 changes a second, for 20 seconds', () => {
  const rates = new ChangeRates(0);
  for (let ms = 0; ms < 20_000; ms += 10) {
    rates.count(`load/${ms}`, ms);
    deepEqual(rates.busiest(ms), ms < 1000 ? [] : [['load/', 100]]);
  }
  deepEqual(rates.busiest(25_000), [['load/', 50]]);
  deepEqual(rates.busiest(30_000), []);
});
