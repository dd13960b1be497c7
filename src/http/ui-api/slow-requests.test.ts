// Proves: the list of slow requests stays short, however many there are and however long their keys.
import { deepEqual, equal } from 'node:assert/strict';
import { test } from 'node:test';
import { SlowRequests } from './slow-requests.js';

test('the newest slow requests are kept, with the beginnings of their keys', () => {
  let nowMs = 0;
  const requests = new SlowRequests(() => nowMs);
  for (; nowMs < 1000; nowMs++)
    requests.add({ operation: 'put', details: [['key', '\0'.repeat(2000)]], tookMs: 120, steps: [] });
  equal(requests.newest.length, 200);
  deepEqual([requests.newest[0]?.endedMs, requests.newest.at(-1)?.endedMs], [999, 800]);
  equal(requests.newest[0]?.details[0]?.[1], `${'\0'.repeat(200)}…`);
});
