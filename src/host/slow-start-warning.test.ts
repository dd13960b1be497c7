// Proves: a program without a log learns once why `startMember` waits, and hears nothing of a start that has ended.
import { deepEqual } from 'node:assert/strict';
import { test } from 'node:test';
import { warnOfSlowStart } from './slow-start-warning.js';

test('the latest advice of a slow start becomes one warning', (t) => {
  t.mock.timers.enable({ apis: ['setInterval'] });
  const { mock } = t.mock.method(process, 'emitWarning', () => {});
  const { log, stop } = warnOfSlowStart();
  log.warn('a peer is down');
  t.mock.timers.tick(6000);
  for (let report = 0; report < 2; report++) {
    log.error('not starting yet', { 'what-to-do': 'wait' });
    t.mock.timers.tick(6000);
  }
  log.warn('a late line', { 'what-to-do': 'nothing' });
  stop();
  t.mock.timers.tick(6000);
  deepEqual(
    mock.calls.map((call) => call.arguments[0]),
    ['startMember is waiting: not starting yet {"what-to-do":"wait"}'],
  );
});
