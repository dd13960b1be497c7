// Proves: a stream whose user reads nothing blocks its own peer, and no other stream.
import { deepEqual, equal, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { ReceiveWindow } from './receive-window.js';
import { Stream } from './stream.js';

test('other streams continue while one is blocked', () => {
  const granted = new Map<number, number>();
  const credit = new ReceiveWindow(
    { windowUpdate: (id, increment) => granted.set(id, (granted.get(id) ?? 0) + increment) },
    1_000,
    100,
  );
  const [stuck, read] = [new Stream(1), new Stream(3)];
  stuck.receiveWindow = read.receiveWindow = 100;
  ok(credit.spend(100));
  stuck.receiveWindow -= 100;
  for (let i = 0; i < 1_000; i++) {
    read.receiveWindow -= 30;
    ok(credit.spend(30) && read.receiveWindow >= 0, `frame ${i}`);
    credit.consumed(read, 30);
  }
  equal(stuck.receiveWindow, 0);
  deepEqual([...granted.keys()], [3, 0]);
  const owed = 30_000 - (granted.get(3) ?? 0);
  ok(owed < 50, `${owed} bytes are owed`);
  equal(credit.spend(1_001), false);
});

test('extra credit is added to what is owed, and a peer that has ended its stream gets neither', () => {
  const granted: number[] = [];
  const credit = new ReceiveWindow({ windowUpdate: (_, increment) => granted.push(increment) }, 1_000, 100);
  const stream = new Stream(1);
  credit.consumed(stream, 10);
  credit.grant(stream, 500);
  equal(stream.receiveWindow, 510);
  stream.remoteClosed = true;
  credit.consumed(stream, 99);
  deepEqual(granted, [510]);
});

test('a tick answers an upload that has made progress, but not a series of requests', () => {
  const granted: number[] = [];
  const credit = new ReceiveWindow({ windowUpdate: (_, increment) => granted.push(increment) }, 1 << 20, 100);
  for (const [second, length] of [100, 16_384, 1, 1, 1].entries()) {
    credit.spend(length);
    credit.tick(1, 1000 * second);
  }
  for (const stream of [3, 5, 5, 7]) {
    credit.spend(10_000);
    credit.tick(stream, 5000 * stream);
  }
  deepEqual(granted, [16_486]);
});
