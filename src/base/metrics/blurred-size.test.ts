// Proves: a blurred size is a close bound, and shows neither a difference of a few bytes nor where its next step is.
import { equal, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { forSeeds } from '../fixtures/seeds.js';
import { Random } from '../random.js';
import { BlurredSize } from './blurred-size.js';

const mebibyte = 1 << 20;
const blurOf = (random: Random) =>
  new BlurredSize({ random: (below) => random.below(below), scaled: (bytes) => bytes });

test('the bounds hold, and are off by at most 3 MiB', () => {
  forSeeds(20, (random) => {
    const [low, high] = [blurOf(random), blurOf(random)];
    for (let i = 0, bytes = 0; i < 500; i++) {
      bytes = Math.max(0, bytes + random.pick([1, -1, 1]) * random.below(random.pick([100, 1e5, 1e7])));
      for (const error of [bytes - low.lowerBound(bytes), high.upperBound(bytes) - bytes])
        ok(error >= 0 && error <= 3 * mebibyte, `${error} at ${bytes}`);
    }
    equal(low.lowerBound(0), 0);
    equal(low.lowerBound(Number.POSITIVE_INFINITY), Number.POSITIVE_INFINITY);
  });
});

test('a writer cannot tell from a published bound how far the next step is', () => {
  const blur = blurOf(new Random(1));
  const distances = new Set<number>();
  for (let bytes = 0, shown = blur.upperBound(0), steps = 0; steps < 50; bytes += 1000) {
    const next = blur.upperBound(bytes);
    if (next === shown) continue;
    distances.add(Math.round((shown - bytes) / 10_000));
    shown = next;
    steps++;
  }
  ok(distances.size > 30, `${distances.size} different distances`);
});
