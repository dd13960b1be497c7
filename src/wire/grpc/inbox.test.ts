// Proves: inboxes reuse the buffers of finished messages, never share one, and allocate nothing for a mere prefix.
import { deepEqual, equal, notEqual, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { Inbox, InboxPool, retainMessage } from './inbox.js';

const frameBytes = 16_384;

function message(length: number, fill: number): Uint8Array {
  const bytes = new Uint8Array(5 + length).fill(fill, 5);
  new DataView(bytes.buffer).setUint32(1, length);
  return bytes;
}

function filled(pool: InboxPool, bytes: Uint8Array): Inbox {
  const inbox = new Inbox(pool);
  for (let at = 0; at < bytes.length; at += frameBytes) inbox.add(bytes, at, Math.min(bytes.length, at + frameBytes));
  return inbox;
}

test('the next message gets the buffer of a finished one, but not of one that is still held', () => {
  const pool = new InboxPool();
  const first = filled(pool, message(100_000, 1));
  const { bytes } = first;
  notEqual(filled(pool, message(100_000, 2)).bytes, bytes);
  first.drop(first.length);
  const next = filled(pool, message(90_000, 3));
  equal(next.bytes, bytes);
  deepEqual(next.bytes.subarray(0, next.length), message(90_000, 3));
  notEqual(filled(pool, message(90_000, 4)).bytes, bytes);
});

test('the start of the following message survives the reuse', () => {
  const pool = new InboxPool();
  const inbox = filled(pool, message(100_000, 1));
  inbox.add(message(20, 2), 0, 10);
  inbox.drop(100_005);
  filled(pool, message(100_000, 3));
  deepEqual(inbox.bytes.subarray(0, inbox.length), message(20, 2).subarray(0, 10));
});

test('an announced length takes no memory', () => {
  const inbox = new Inbox(new InboxPool());
  inbox.add(message(1_000_000, 1), 0, 5);
  ok(inbox.bytes.length <= 64);
});

test('a very large message is not copied when more data arrives behind it, or when it is kept', () => {
  const inbox = filled(new InboxPool(), message(10 << 20, 1));
  const { bytes, length } = inbox;
  inbox.add(message(100, 2), 0, 105);
  ok(inbox.bytes === bytes);
  ok(retainMessage(bytes, 5, length).buffer === bytes.buffer);
  ok(retainMessage(bytes, 5, 1000).buffer !== bytes.buffer);
});
