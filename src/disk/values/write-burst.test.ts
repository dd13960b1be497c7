// Proves: compression waits only while writes are fast, its backlog is small and the disk has room.
import { equal } from 'node:assert/strict';
import { test } from 'node:test';
import { WriteBurst } from './write-burst.js';

const mib = 2 ** 20;

/** Takes the backlog at each second. */
function decisions(backlogsMiB: number[], freeMiB = 100_000) {
  const burst = new WriteBurst();
  const postpones = (size: number, second: number) =>
    burst.postpones(1000 * second, size * mib, size * mib, () => freeMiB * mib);
  return backlogsMiB.map((size, second) => (postpones(size, second) ? 'wait' : 'go')).join(' ');
}

test('compression resumes when a burst ends', () => {
  equal(decisions([100, 100.5, 150, 200, 200.5]), 'go go wait wait go');
});

test('the backlog stays below 1 GiB and an eighth of the free space', () => {
  equal(decisions([900, 1000, 1100]), 'go wait go');
  equal(decisions([0, 90, 110], 800), 'go wait go');
});
