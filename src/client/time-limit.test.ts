// Proves: limits end in their time, and one that is too long for a timer does not end at once.
import { equal, ok } from 'node:assert/strict';
import { once } from 'node:events';
import { test } from 'node:test';
import { EtcdError } from './errors.js';
import { signalOf } from './time-limit.js';

test('a time limit aborts with the error of a call that is late', async () => {
  const signal = signalOf({ timeoutMs: 1 });
  ok(signal);
  // The timer itself does not keep the process running.
  const keepAlive = setInterval(() => {}, 1_000);
  if (!signal.aborted) await once(signal, 'abort');
  clearInterval(keepAlive);
  ok(signal.reason instanceof EtcdError && signal.reason.is('contextDeadlineExceeded'));
});

test('limits that no timer can count are none', () => {
  const { signal } = new AbortController();
  for (const timeoutMs of [undefined, 0, 30 * 86_400_000, Number.POSITIVE_INFINITY])
    equal(signalOf({ signal, timeoutMs }), signal);
});
