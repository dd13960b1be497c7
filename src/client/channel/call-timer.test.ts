// Proves: the timer is fast while a call is open, slow while there are only streams, and stops without either.
import { deepEqual } from 'node:assert/strict';
import { mock, test } from 'node:test';
import { CallTimer } from './call-timer.js';

test('beats per second', () => {
  mock.timers.enable({ apis: ['setTimeout'] });
  let beats = 0;
  const quickened: boolean[] = [];
  const callTimer = new CallTimer({ tick: () => beats++, onSpeedUp: (hadStopped) => void quickened.push(hadStopped) });
  const perSecond = () => {
    beats = 0;
    for (let i = 0; i < 40; i++) mock.timers.tick(25);
    return beats;
  };
  const rates: number[] = [];
  callTimer.hold(true);
  rates.push(perSecond(), perSecond(), perSecond());
  callTimer.hold(false);
  rates.push(perSecond(), perSecond());
  callTimer.release(false);
  callTimer.release(true);
  rates.push(perSecond(), perSecond(), perSecond());
  deepEqual(rates, [40, 2, 2, 40, 40, 39, 0, 0]);
  callTimer.hold(false);
  deepEqual(quickened, [true, false, true]);
  callTimer.stop();
  mock.timers.reset();
});
