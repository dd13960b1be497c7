// Proves: a combined signal aborts with the first of its sources, also with a timeout that nobody else refers to.
import { equal } from 'node:assert/strict';
import { once } from 'node:events';
import { test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { anySignal } from './any-signal.js';

setFlagsFromString('--expose-gc');
const collectGarbage = runInNewContext('gc') as () => void;

test('the first source to abort gives the reason', () => {
  const [first, second] = [new AbortController(), new AbortController()];
  const signal = anySignal(first.signal, second.signal);
  second.abort('second');
  first.abort('first');
  equal(signal.reason, 'second');
});

test('a timeout survives a garbage collection, however deep it is nested', async () => {
  const never = () => new AbortController().signal;
  const signal = anySignal(never(), anySignal(never(), AbortSignal.timeout(200)));
  // A weak reference keeps its target until the end of the turn.
  await nextTurn();
  collectGarbage();
  // Timers fire in order, so this one comes after the timeout on any machine.
  const later = new AbortController();
  setTimeout(() => later.abort(), 300);
  await once(later.signal, 'abort');
  equal((signal.reason as Error | undefined)?.name, 'TimeoutError');
});
