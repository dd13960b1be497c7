// Proves: readers get all items in their order, and the end after them, whether they come early or late.
import { deepEqual, equal, rejects } from 'node:assert/strict';
import { test } from 'node:test';
import { forSeeds } from '../base/fixtures/seeds.js';
import { Feed } from './feed.js';

interface Item {
  readonly number: number;
}

test('each item is read once, in order', async () => {
  const readings: Promise<void>[] = [];
  forSeeds(20, (random) => {
    const feed = new Feed<Item>();
    const count = random.below(3000);
    const read: Promise<Item | undefined>[] = [];
    for (let number = 0; number < count; number++) {
      while (random.below(3) === 0) read.push(feed.next());
      feed.push({ number });
    }
    while (read.length < count) read.push(feed.next());
    const timeout = feed.next();
    feed.end();
    const expected = Array.from({ length: count }, (_, number) => number);
    readings.push(
      Promise.all(read.slice(0, count)).then(async (items) => {
        deepEqual(
          items.map((item) => item?.number),
          expected,
        );
        equal(await timeout, undefined);
      }),
    );
  });
  await Promise.all(readings);
});

test('an error follows the items that are left, once', async () => {
  const feed = new Feed<Item>();
  feed.push({ number: 1 });
  feed.end(new Error('broken'));
  feed.push({ number: 2 });
  equal((await feed.next())?.number, 1);
  await rejects(feed.next(), /broken/);
  equal(await feed.next(), undefined);
});

test('of several readers that wait, the first gets the error', async () => {
  const feed = new Feed<Item>();
  const readers = [feed.next(), feed.next()];
  feed.end(new Error('broken'));
  const ends = await Promise.allSettled(readers);
  deepEqual(
    ends.map(({ status }) => status),
    ['rejected', 'fulfilled'],
  );
});
