// Proves: a peer that falls silent is pinged soon, but a quiet one not more often than it accepts.
import { deepEqual, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { Keepalive, keepaliveDefaults } from './keepalive.js';

test('the first ping comes after a short silence, the next ones at the interval', () => {
  const pings = new Keepalive({ ...keepaliveDefaults, intervalMs: 10_000, idleMs: 2_000, timeoutMs: 5_000 }, 0);
  const pingTimes: number[] = [];
  for (let nowMs = 0; nowMs <= 30_000; nowMs += 500) {
    if (pings.poll(nowMs) !== 'ping') continue;
    pingTimes.push(nowMs);
    pings.recordActivity(nowMs + 1);
  }
  deepEqual(pingTimes, [2_000, 12_000, 22_000]);
});

test('a peer that does not answer is dead', () => {
  const pings = new Keepalive({ ...keepaliveDefaults, intervalMs: 10_000, timeoutMs: 5_000 }, 0);
  const found = [9_999, 10_000, 14_999, 15_000].map((nowMs) => pings.poll(nowMs));
  deepEqual(found, ['nothing', 'ping', 'nothing', 'dead']);
});

test('a peer that needs long for a call accepts all pings, however often it is suspected', () => {
  const [client, server] = [
    new Keepalive({ ...keepaliveDefaults, intervalMs: 10_000, idleMs: 2_000 }, 0),
    new Keepalive(keepaliveDefaults, 0),
  ];
  let pings = 0;
  for (let nowMs = 0; nowMs <= 600_000; nowMs += 25) {
    client.suspect();
    if (client.poll(nowMs) !== 'ping') continue;
    ok(server.recordPing(nowMs + (pings++ % 2) * 500, false, 1));
    client.recordActivity(nowMs + 1);
  }
  ok(pings > 60);
});
