// Proves: a client of the proxy gets the response of exactly one attempt, whenever the others fail.
import { deepEqual, equal } from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { type Bytes, noBytes } from '../../base/bytes.js';
import { Credentials } from '../../client/channel/credentials.js';
import { Dispatcher } from '../../client/channel/dispatcher.js';
import type { Link } from '../../client/channel/link.js';
import { Links } from '../../client/channel/links.js';
import { traitsOf } from '../../client/channel/method-traits.js';
import { kvService } from '../../gen/api.js';
import { errors } from '../../wire/errors.js';
import { grpcCode } from '../../wire/grpc/service.js';
import { unlimitedMemory } from '../../wire/transit/call-memory.js';
import { ForwardedCall } from './forwarded-call.js';

const nothing = () => {};

/** Starts a read whose first attempt is still pending, and whose hedged attempt has failed and waits for its retry. */
function hedgedRead(
  t: TestContext,
  kind: 'unary' | 'serverStream',
  path: string = kvService.range.path,
  mapping?: object,
) {
  const attempts: never[] = [];
  const connection = {
    http2: { open: true, grantOwed: nothing, streamWindowBytes: 1 },
    call: () => attempts[attempts.push({ connection, partBytesLeft: 0, cancel: nothing, pause: nothing } as never) - 1],
  };
  const links = new Links(() => new Promise(nothing), {} as never);
  links.replace([
    { url: 'a', authority: 'a' },
    { url: 'b', authority: 'b' },
  ] as never);
  for (const link of links.all) link.connection = connection as never;
  const monitor = { retrying: nothing, rested: nothing, closed: nothing };
  const idle = { headers: nothing, tick: nothing, resume: nothing };
  const dispatcher = new Dispatcher({ links, monitor, credentials: new Credentials({}), ...idle } as never);
  t.after(() => dispatcher.close());
  const sent: unknown[] = [];
  const codes: number[] = [];
  const send = (bytes: Bytes) => sent.push(...bytes);
  const client = {
    writable: true,
    memory: unlimitedMemory,
    send,
    sendPart: send,
    sendBorrowedPart: send,
    reply: send,
    beginMessage: nothing,
    end: nothing,
    fail(code: number) {
      sent.push('failed');
      codes.push(code);
    },
    refuseStream: () => sent.push('refused'),
  };
  const terms = { traits: traitsOf(path), token: '', timeoutMs: 0 };
  const call = new ForwardedCall(
    dispatcher,
    terms as never,
    client as never,
    { kind, mapping, receivedBytesMax: 9 } as never,
    noBytes,
  );
  const attempt = (at: number) => attempts[at] as never;
  const refuse = (at: number) => call.ended(attempt(at), errors.noLeader.code, errors.noLeader.text);
  const retry = () => {
    call.notBeforeMs = 0;
    dispatcher.processQueue();
  };
  dispatcher.submit(call);
  call.hedge(links.all[1] as Link, '');
  refuse(1);
  return { call, attempt, refuse, retry, sent, codes, client };
}

for (const [kind, event] of [
  ['serverStream', 'message'],
  ['unary', 'part'],
  ['unary', 'message'],
] as const)
  test(`a ${event} of a ${kind} call's first attempt cancels the retry of its second`, (t) => {
    const { call, attempt, retry, sent } = hedgedRead(t, kind);
    call[event](attempt(0), Uint8Array.of(7), 0, 1);
    retry();
    equal(call.attempts, 2);
    call.ended(attempt(0), grpcCode.ok, '');
    deepEqual(sent, [7]);
  });

test('a response whose status is an error is dropped, and the call is retried once', (t) => {
  const { call, attempt, refuse, retry, sent } = hedgedRead(t, 'unary');
  call.message(attempt(0), Uint8Array.of(7), 0, 1);
  refuse(0);
  retry();
  deepEqual([call.attempts, call.expectsPromptReply], [3, true]);
  call.message(attempt(2), Uint8Array.of(8), 0, 1);
  call.ended(attempt(2), grpcCode.ok, '');
  deepEqual(sent, [8]);
});

for (const [{ path }, kind, end] of [
  [kvService.range, 'unary', 'refused'],
  [kvService.rangeStream, 'serverStream', 'refused'],
  [kvService.deleteRange, 'unary', 'failed'],
] as const)
  test(`${path} is ${end} if its member fails in the middle of the response`, (t) => {
    const { call, attempt, refuse, sent } = hedgedRead(t, kind, path);
    Object.assign(attempt(0), { partBytesLeft: 1 });
    call.part(attempt(0), Uint8Array.of(7), 0, 1);
    refuse(0);
    deepEqual(sent, [7, end]);
  });

for (const [name, event] of [
  ['is answered', (call, attempt) => call.ended(attempt, grpcCode.ok, '')],
  ['fails', (call) => call.fail({ is: () => false } as never)],
  ['is canceled', (call) => call.cancelByClient()],
  ['is not read', (call, attempt) => call.part(attempt, Uint8Array.of(7), 0, 1)],
] satisfies [string, (call: ForwardedCall, attempt: never) => void][])
  test(`a call that ${name} frees its slot`, (t) => {
    const { call, attempt, client } = hedgedRead(t, 'unary');
    const release = t.mock.fn();
    Object.assign(call, { slot: { release }, current: attempt(0), earlierAttempts: [] });
    client.writable = false;
    event(call, attempt(0));
    equal(release.mock.callCount(), 1);
  });

test('a response that is mapped is collected from the parts of one attempt', (t) => {
  const mapping = { response: (bytes: Bytes) => bytes.toReversed() };
  const { call, attempt, retry, sent } = hedgedRead(t, 'unary', kvService.range.path, mapping);
  const part = (at: number, byte: number, partBytesLeft: number) =>
    call.part(Object.assign(attempt(at), { partBytesLeft }) as never, Uint8Array.of(0, byte, 0), 1, 2);
  retry();
  part(0, 7, 2);
  part(2, 1, 2);
  part(0, 8, 1);
  part(2, 2, 1);
  part(2, 3, 0);
  call.ended(attempt(2), grpcCode.ok, '');
  deepEqual(sent, [3, 2, 1]);
});

for (const [name, hasResponded, code, text, expected] of [
  [
    'its member of 0.9.0 drops the response',
    false,
    grpcCode.resourceExhausted,
    errors.responseExceedsMemory.text,
    grpcCode.outOfRange,
  ],
  ['its member of 0.9.0 cancels the response', true, grpcCode.canceled, 'reset', grpcCode.outOfRange],
  ['it is canceled before any response', false, grpcCode.canceled, 'reset', grpcCode.unavailable],
] as const)
  test(`Go's client is not told to repeat a write if ${name}`, (t) => {
    const { call, attempt, codes } = hedgedRead(t, 'unary', kvService.deleteRange.path);
    Object.assign(call, { current: Object.assign(attempt(0), { partBytesLeft: 1 }), earlierAttempts: [] });
    if (hasResponded) call.part(attempt(0), Uint8Array.of(7), 0, 1);
    call.ended(attempt(0), code, text);
    deepEqual(codes, [expected]);
  });

for (const [{ path }, expected] of [
  [kvService.deleteRange, grpcCode.outOfRange],
  [kvService.range, grpcCode.resourceExhausted],
] as const)
  test(`a response to ${path} that is too large for a namespace fails with the code ${expected}`, (t) => {
    const { call, attempt, codes } = hedgedRead(t, 'unary', path, { responseBytesMax: 2 });
    call.message(attempt(0), new Uint8Array(3), 0, 3);
    deepEqual(codes, [expected]);
  });
