// Proves: a stream is refused only after the client had time to read that it must not open more.
import { deepEqual, equal } from 'node:assert/strict';
import { test } from 'node:test';
import type { Bytes } from '../../base/bytes.js';
import { Drain } from './drain.js';
import { streamIdMax } from './protocol.js';

function startDrain(): { drain: Drain; sent: string[]; ping: Bytes } {
  const sent: string[] = [];
  const ping = new Uint8Array(8);
  const drain = new Drain({
    goAway: (lastId) => sent.push(`goaway ${lastId}`),
    ping: (data, from) => {
      sent.push('ping');
      ping.set(data.subarray(from, from + 8));
    },
  });
  drain.start(1_000, 'bye');
  drain.start(1_200, 'bye');
  return { drain, sent, ping };
}

test('the first GOAWAY allows every stream, the second only those up to the last one', () => {
  const { drain, sent, ping } = startDrain();
  deepEqual(sent, [`goaway ${streamIdMax}`, 'ping']);
  equal(drain.allows(streamIdMax), true);
  equal(drain.isPingAck(new Uint8Array(8), 0), false, "the answer to somebody else's ping");
  equal(drain.isPingAck(ping, 0), true);
  drain.end(7);
  deepEqual(sent.slice(2), ['goaway 7']);
  deepEqual([drain.allows(7), drain.allows(9)], [true, false]);
  equal(drain.isPingAck(ping, 0), false, 'it ends once');
  equal(drain.isOverdue(9_999), false);
});

test('the server waits half a second for a client that does not answer', () => {
  const { drain } = startDrain();
  deepEqual([drain.isOverdue(1_499), drain.isOverdue(1_500)], [false, true]);
  equal(new Drain({ goAway() {}, ping() {} }).isOverdue(9_999), false);
});
