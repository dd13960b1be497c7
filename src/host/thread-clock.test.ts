// Proves: members in one process do not count each other's queued work, so they leave their program its share.
import { ok } from 'node:assert/strict';
import { test } from 'node:test';
import { ThreadTime } from '../base/tasks/thread-time.js';
import { TimeShares } from '../server/time-shares.js';
import { ThreadClock } from './thread-clock.js';

test('three busy members each run one slice between two short turns of their program', () => {
  let nowMs = 0;
  const members = Array.from({ length: 3 }, () => {
    const clock = new ThreadClock(() => nowMs);
    const shares = new TimeShares(new ThreadTime(clock.busyMs), () => false);
    shares.add({ name: 'long', hasWork: () => true, step: () => (nowMs += 2) });
    return () => clock.work(() => shares.run(() => {}));
  });
  for (let turn = 0; turn < 100; turn++) {
    nowMs += 0.1;
    for (const work of members) work();
  }
  ok(nowMs < 100 * 7, `100 turns took ${nowMs} ms`);
});
