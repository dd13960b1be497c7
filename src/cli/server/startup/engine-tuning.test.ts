// Proves: long-lived objects do not send later, short-lived ones from the same code to the old generation.
import { deepEqual, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { getHeapSpaceStatistics } from 'node:v8';
import { HeapGrowth, keepNewObjectsYoung } from './engine-tuning.js';

const oldBytes = () =>
  getHeapSpaceStatistics().find(({ space_name }) => space_name === 'old_space')?.space_used_size ?? Number.NaN;

test('short requests leave nothing in the old generation beside many long ones', () => {
  keepNewObjectsYoung();
  const slots: object[] = new Array(1_000_000).fill({});
  const begin = (slot: number, id: number) => {
    slots[slot] = { id, slot, sent: 0, received: 0 };
  };
  const runShort = (count: number) => {
    for (let id = 0; id < count; id++) begin(0, id);
  };
  for (let id = 0; id < slots.length; id++) begin(id, id);
  // This moves the last of the long ones to the old generation.
  runShort(2_000_000);
  let grownBytes = 0;
  for (let round = 0; round < 10; round++) {
    const before = oldBytes();
    runShort(100_000);
    grownBytes += Math.max(0, oldBytes() - before);
  }
  ok(grownBytes < 5_000_000, `the old generation grew by ${grownBytes} bytes`);
});

test('only a small heap with memory to spare grows further, and most while full collections are frequent', () => {
  const percents = (timesMs: number[], heapMiB: number, limitMiB: number) => {
    const growth = new HeapGrowth();
    return timesMs.map((atMs) =>
      growth.percentAfter(atMs, { heapBytes: heapMiB * 2 ** 20, limitBytes: limitMiB * 2 ** 20 }),
    );
  };
  const burst = [0, 100, 200, 300, 400, 9000];
  const always = (percent: number) => burst.map(() => percent);
  deepEqual(percents(burst, 20, 8192), [240, 240, 240, 240, 280, 240]);
  deepEqual(percents([0, 1000, 2000, 3000, 4000, 5000], 20, 8192), always(240));
  deepEqual(percents(burst, 20, 512), always(240));
  deepEqual(percents(burst, 20, 240), always(200));
  deepEqual(percents(burst, 20, 96), always(100));
  deepEqual(percents(burst, 200, 8192), always(100));
});
