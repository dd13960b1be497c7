// Proves: doctor reports a voter whose /readyz keeps failing, with its reason, and no other member.
import { deepEqual } from 'node:assert/strict';
import { test } from 'node:test';
import { readinessFindings } from './readiness.js';

const failing = '[+]serializable_read ok\n[-]linearizable_read failed: cannot renew leases\n';

test('only a voter that fails twice is reported', async () => {
  const pages: Record<string, string[]> = {
    cutOff: [failing, failing],
    electing: [failing, 'ok\n'],
    learner: [failing, failing],
    old: ['404 page not found\n'],
    silent: [],
  };
  const members = Object.keys(pages).map((name) => ({ name, endpoint: name, isLearner: name === 'learner' }));
  const findings = await readinessFindings(members, async (at) => pages[at]?.shift() ?? Promise.reject(new Error(at)));
  deepEqual(
    findings.map(({ level, text }) => [level, text]),
    [['broken', 'cutOff is not ready: cannot renew leases']],
  );
});
