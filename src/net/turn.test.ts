// Proves: output that the end of a turn produces is written in that turn, and costs no further one.
import { deepEqual } from 'node:assert/strict';
import { test } from 'node:test';
import { Turn } from './turn.js';

test('a turn that answers a request ends once', () => {
  const turn = new Turn();
  const events: string[] = [];
  turn.onEnd(() => {
    if (events.push('end') === 1) turn.markDirty({ flush: () => events.push('flush') });
  });
  turn.begin();
  turn.settle();
  turn.settle();
  deepEqual(events, ['end', 'flush']);
});
