// Proves: costly requests are spread over turns, in order, and small ones pass them.
import { deepEqual } from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { RecordingCall } from '../../server/fixtures/recording-call.js';
import { PacedMethod } from './paced-method.js';

test('one turn serves only as many large requests as it has time for', async (t) => {
  let nowMs = 0;
  t.mock.method(performance, 'now', () => nowMs);
  const served: number[] = [];
  const method = new PacedMethod({
    kind: 'unary',
    message(_call, bytes, start) {
      served.push(bytes[start] ?? 0);
      nowMs += 3;
    },
  });
  const reused = new Uint8Array(2000);
  const calls = [2000, 2000, 2000, 2000, 2000, 2000, 10].map((length, id) => {
    const call = new RecordingCall(method);
    method.message(call, reused.fill(id), 0, length);
    return call;
  });
  method.canceled(calls[3] as RecordingCall);
  deepEqual(served.splice(0), [0, 1, 6]);
  await nextTurn();
  deepEqual(served.splice(0), [2, 4]);
  await nextTurn();
  deepEqual(served.splice(0), [5]);
});
