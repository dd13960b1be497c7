// Proves: a slow reader slows its sender down, memory stays within the windows, and every message arrives whole.

import { deepEqual, equal, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { utf8 } from '../../base/bytes.js';
import { forSeeds } from '../../base/fixtures/seeds.js';
import { chat, head, Record, setUp, unary } from '../../server/fixtures/echo-service.js';
import { TransitBudget } from '../transit/budget.js';
import { Lane } from '../transit/lane.js';
import type { Call } from './service.js';

test('a paused call receives no messages, and the server holds no more than its window', () => {
  const { pipe, methods } = setUp();
  const record = new Record();
  const call = pipe.client.open(head(chat), record);
  pipe.settle();
  const served = methods.chat.calls[0] as Call;
  served.pause();
  for (let i = 0; i < 100; i++) call.send(new Uint8Array(4_000).fill(65));
  call.halfClose();
  pipe.settle();
  deepEqual(methods.chat.events, ['open']);
  equal(pipe.server.heldBytes, 65_535);
  equal(call.writable, false);
  served.resume();
  pipe.settle();
  equal(record.messages.length, 100);
  deepEqual(record.status, [0, '']);
  equal(pipe.server.heldBytes, 0);
});

test('a slow client makes a stream unwritable, until it has drained', () => {
  const { pipe, methods } = setUp();
  const record = new Record();
  const call = pipe.client.open(head(chat), record);
  pipe.settle();
  call.pause();
  const served = methods.chat.calls[0] as Call;
  let sent = 0;
  const fill = () => {
    while (served.writable && sent < 1_000) served.send(new Uint8Array(10_000), 0, 10_000, sent++ % 2 === 0);
    if (sent === 1_000) served.end();
  };
  Object.assign(methods.chat, { drained: fill });
  fill();
  pipe.settle();
  ok(sent < 200, `sent ${sent}`);
  ok(pipe.server.http2.sender.queuedBytes < 80_000);
  call.resume();
  pipe.settle();
  equal(record.messages.length, 1_000);
  deepEqual(record.status, [0, '']);
});

test('a message sent in parts arrives whole', () => {
  const { pipe, methods } = setUp();
  const record = new Record();
  pipe.client.call(head(unary), utf8('wait'), record);
  pipe.settle();
  const call = methods.unary.calls[0] as Call;
  call.beginMessage(300_000);
  for (let i = 0; i < 300; i++) call.sendPart(new Uint8Array(1_000).fill(97));
  call.end();
  pipe.settle();
  deepEqual(
    record.messages.map(({ length }) => length),
    [300_000],
  );
  deepEqual(record.status, [0, '']);
});

test('a borrowed part may be overwritten at once, even if it has to wait for the window', () => {
  const { pipe, methods } = setUp();
  const record = new Record();
  pipe.client.call(head(unary), utf8('wait'), record);
  pipe.settle();
  const call = methods.unary.calls[0] as Call;
  const letters = [...'abcdefghijklmnopqrstuvwxyz'].map((letter) => letter.repeat(65_536));
  const part = new Uint8Array(65_536);
  call.beginMessage(letters.length * part.length);
  for (const text of letters) {
    part.set(utf8(text));
    call.sendBorrowedPart(part);
  }
  part.fill(0);
  call.end();
  pipe.settle();
  ok(record.messages[0] === letters.join(''));
});

test('a message of 2 MiB passes through a window of 64 KiB, and one more byte is refused', () => {
  const { pipe } = setUp();
  for (const [length, status] of [
    [2_097_152, [0, '']],
    [2_097_153, [8, 'grpc: received message larger than max (2097153 vs. 2097152)']],
  ] as const) {
    const record = new Record();
    pipe.client.call(head(unary), new Uint8Array(length).fill(65), record);
    pipe.settle();
    deepEqual(record.status, status);
    equal(pipe.server.heldBytes, 0);
  }
});

test('a request may wait for window until its deadline', () => {
  const { pipe } = setUp();
  pipe.settle();
  const record = new Record();
  pipe.client.call(head(unary), new Uint8Array(70_000), record);
  pipe.client.tick(pipe.nowMs + 3_600_000);
  pipe.settle();
  deepEqual(record.status, [0, '']);
});

test('more large messages than the budget holds take turns', () => {
  const { pipe } = setUp({ transit: new TransitBudget(() => 256 << 20) });
  const records = Array.from({ length: 40 }, () => new Record());
  for (const record of records) pipe.client.call(head(unary), new Uint8Array(400_000).fill(65), record);
  pipe.settle();
  for (const record of records) deepEqual([record.status, record.messages[0]?.length], [[0, ''], 400_000]);
});

test('with any chunks, windows, pauses and messages, every message is delivered whole and in order', () => {
  forSeeds(60, (random) => {
    const transit = new TransitBudget();
    for (const bytes of [1, 1 << 20]) transit.requests(bytes).bytesMax = 1 + random.below(300_000);
    const [streamWindowBytes, loanBytesMax] = [65_535 + random.below(100_000), 1 + random.below(300_000)];
    const limits = { streamWindowBytes, newLoanLane: () => new Lane(loanBytesMax) };
    const { pipe } = setUp({ transit, stalledReplyMs: 1e9 }, limits);
    const calls = Array.from({ length: 1 + random.below(6) }, () => {
      const record = new Record();
      return { record, sent: [] as string[], call: pipe.client.open(head(chat), record) };
    });
    for (let round = 0; round < 60; round++) {
      const { call, sent } = random.pick(calls);
      const roll = random.below(10);
      if (roll === 0) call.pause();
      else if (roll === 1) call.resume();
      else if (roll < 6) {
        const length = random.below(random.oneIn(4) ? 200_000 : 300);
        const message = String.fromCharCode(65 + random.below(26)).repeat(length);
        sent.push(message);
        call.send(utf8(message));
      } else for (let i = 0; i < 5; i++) pipe.step(random);
    }
    for (const { call } of calls) {
      call.resume();
      call.halfClose();
    }
    pipe.settle(random);
    for (const { record, sent } of calls) {
      deepEqual(record.messages, sent);
      deepEqual(record.status, [0, '']);
    }
    equal(pipe.server.heldBytes, 0);
    equal(pipe.server.http2.streams, 0);
    pipe.pass(1);
    equal(transit.usedBytes, 0);
    equal(pipe.server.http2.sender.queuedBytes, 0);
  });
});

test('a client allocates at most 16 MiB for a message that is announced but does not arrive', () => {
  const { pipe } = setUp();
  const call = pipe.client.open(head(chat), new Record());
  pipe.settle();
  // The prefix announces 1 GiB.
  pipe.client.data(call, Uint8Array.of(0, 64, 0, 0, 0), 0, 5, false);
  pipe.client.data(call, new Uint8Array(1000), 0, 1000, false);
  ok(call.loanBytes > 0);
  equal(call.inbox?.bytes.length, 16 << 20);
});
