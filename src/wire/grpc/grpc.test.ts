// Proves: calls between our client and our server behave as gRPC requires, with grpc-go's status codes and texts.
import { deepEqual, equal } from 'node:assert/strict';
import { test } from 'node:test';
import { type Bytes, concatBytes, utf8 } from '../../base/bytes.js';
import { bound, chat, head, lines, Record, setUp, unary } from '../../server/fixtures/echo-service.js';
import { RawClient } from '../../server/fixtures/raw-client.js';
import { rawFrame } from '../fixtures/raw-frames.js';
import { errorCode, flag, frameType } from '../http2/protocol.js';
import { CallHead, type ClientCall } from './client-call.js';
import { type Call, grpcCode } from './service.js';

test('a unary call', () => {
  const { pipe } = setUp();
  const record = new Record();
  for (let i = 0; i < 5; i++) pipe.client.call(head(unary), utf8(`hello ${i}`), { ...bound(record), ended() {} });
  pipe.settle();
  deepEqual(record.messages, ['hello 0', 'hello 1', 'hello 2', 'hello 3', 'hello 4']);
  equal(pipe.client.calls, 0);
  equal(pipe.server.http2.streams, 0);
});

test('a status other than OK carries its text, whatever characters it contains', () => {
  const { pipe } = setUp();
  for (const path of [unary, lines, chat]) {
    const record = new Record();
    const call = pipe.client.open(head(path), record);
    call.send(utf8('fail 100% naïve: 鍵\n'));
    call.halfClose();
    pipe.settle();
    deepEqual(record.status, [grpcCode.notFound, '100% naïve: 鍵\n']);
  }
});

test('a streaming call: messages in both directions, and each side ends its half', () => {
  const { pipe, methods } = setUp();
  const record = new Record();
  const call = pipe.client.open(head(chat), record);
  call.send(utf8('one'));
  pipe.settle();
  deepEqual(record.messages, ['one']);
  call.send(utf8('two'));
  call.halfClose();
  pipe.settle();
  deepEqual(record.messages, ['one', 'two']);
  deepEqual(record.status, [0, '']);
  deepEqual(methods.chat.events, ['open', 'one', 'two', 'halfClosed']);
});

test('a server-streaming call takes exactly one message', () => {
  const { pipe } = setUp();
  const say = (...messages: string[]) => {
    const record = new Record();
    const call = pipe.client.open(head(lines), record);
    for (const message of messages) call.send(utf8(message));
    call.halfClose();
    pipe.settle();
    return [record.messages, ...(record.status ?? [])];
  };
  const cardinality = 'cardinality violation: received';
  deepEqual(say('x'), [['x', 'x'], 0, '']);
  deepEqual(say(), [[], 13, `${cardinality} no request message from non-client-streaming RPC`]);
  deepEqual(say('x', 'y'), [[], 13, `${cardinality} multiple request messages for non-client-streaming RPC`]);
});

test('a unary call without a message, and one with half a message', () => {
  const { server } = setUp();
  const client = new RawClient(server).greet();
  client.send(client.openCall(1, unary), rawFrame(frameType.data, flag.endStream, 1));
  deepEqual(statusOf(client, 1), ['200', '2', 'EOF']);
  client.send(client.openCall(3, unary), rawFrame(frameType.data, flag.endStream, 3, Uint8Array.of(0, 0, 0, 0, 9, 1)));
  deepEqual(statusOf(client, 3), ['200', '2', 'unexpected EOF']);
});

function statusOf(client: RawClient, id: number): (string | undefined)[] {
  const headers = client.headersOf(id);
  return [headers[':status'], headers['grpc-status'], headers['grpc-message']];
}

test('unknown methods and services', () => {
  const { pipe } = setUp();
  const say = (path: string) => {
    const record = new Record();
    pipe.client.call(head(path), utf8('x'), record);
    pipe.settle();
    return record.status;
  };
  deepEqual(say('/test.Echo/Nope'), [12, 'unknown method Nope for service test.Echo']);
  deepEqual(say('/no.Such/Unary'), [12, 'unknown service no.Such']);
  deepEqual(say('/nothing'), [12, 'malformed method name: "/nothing"']);
  deepEqual(say('no/slash'), [12, 'malformed method name: "no/slash"']);
});

test('requests that are not gRPC get the same HTTP status as from grpc-go', () => {
  const { server } = setUp();
  const client = new RawClient(server).greet();
  const send = (id: number, ...pairs: [string, string][]) => {
    const headers = pairs.map(([name, value]) => ({ name, value }));
    const base = [
      { name: ':scheme', value: 'http' },
      { name: ':path', value: unary },
    ];
    const block = client.encoder.encode([...base, ...headers]);
    client.send(rawFrame(frameType.headers, flag.endHeaders | flag.endStream, id, block));
    return statusOf(client, id);
  };
  const grpc: [string, string] = ['content-type', 'application/grpc'];
  const json: [string, string] = ['content-type', 'application/json'];
  deepEqual(send(1, [':method', 'GET'], json), ['415', '3', 'invalid gRPC request content-type "application/json"']);
  deepEqual(send(3, [':method', 'POST']), ['415', '3', 'invalid gRPC request content-type ""']);
  const notPost = 'Received a HEADERS frame with :method "GET" which should be POST';
  deepEqual(send(5, [':method', 'GET'], grpc, ['host', 'a']), ['405', '13', notPost]);
  const timeout = 'malformed grpc-timeout: transport: timeout unit is not recognized: "12x"';
  deepEqual(send(7, [':method', 'POST'], grpc, ['grpc-timeout', '12x']), ['400', '13', timeout]);
  const binary = 'malformed binary metadata "ab*d" in header "x-bin": illegal base64 data at input byte 2';
  deepEqual(send(11, [':method', 'POST'], grpc, ['x-bin', 'ab*d']), ['400', '13', binary]);
  const hosts = 'num values of :authority: 0, num values of host: 2, both must only have 1 value as per HTTP/2 spec';
  deepEqual(send(13, [':method', 'POST'], grpc, ['host', 'a'], ['host', 'b']), ['400', '13', hosts]);
  deepEqual(send(15, [':method', 'POST'], grpc, ['host', 'a'], ['grpc-timeout', '0S']), [
    '200',
    '4',
    'context deadline exceeded',
  ]);
  deepEqual(send(17, [':method', 'POST'], grpc), ['400', '13', 'no host or :authority header present']);
});

test('the response repeats the subtype of the content type', () => {
  const { server } = setUp();
  const client = new RawClient(server).greet();
  const block = client.encoder.encode([
    { name: ':method', value: 'POST' },
    { name: ':scheme', value: 'http' },
    { name: ':path', value: unary },
    { name: ':authority', value: 'a' },
    { name: 'content-type', value: 'application/grpc+proto' },
  ]);
  client.send(rawFrame(frameType.headers, flag.endHeaders, 1, block), client.message(1, 3));
  equal(client.headersOf(1)['content-type'], 'application/grpc+proto');
});

test('an unknown compression is refused, and the response lists the supported ones', () => {
  const { server } = setUp({ inflate: { gzip: () => 'malformed' } });
  const client = new RawClient(server).greet();
  client.send(client.openCall(1, unary, [{ name: 'grpc-encoding', value: 'snappy' }]), client.message(1, 3));
  const headers = client.headersOf(1);
  equal(headers['grpc-status'], '12');
  equal(headers['grpc-message'], 'grpc: Decompressor is not installed for grpc-encoding "snappy"');
  equal(headers['grpc-accept-encoding'], 'gzip');
  // A message with the compressed flag, although the call has named no compression.
  client.send(client.openCall(3, unary), rawFrame(frameType.data, flag.endStream, 3, Uint8Array.of(1, 0, 0, 0, 1, 7)));
  equal(client.headersOf(3)['grpc-message'], 'grpc: compressed flag set with identity or empty encoding');
  client.send(client.openCall(5, unary), rawFrame(frameType.data, flag.endStream, 5, Uint8Array.of(7, 0, 0, 0, 1, 7)));
  equal(client.headersOf(5)['grpc-message'], 'grpc: received unexpected payload format 7');
});

test('a compressed message is decompressed', () => {
  const inflate = { gzip: (bytes: Bytes, start: number, end: number) => bytes.slice(start, end).reverse() };
  const { server, methods } = setUp({ inflate });
  const client = new RawClient(server).greet();
  const packed = concatBytes([Uint8Array.of(1, 0, 0, 0, 3), utf8('cba')]);
  client.send(
    client.openCall(1, unary, [{ name: 'grpc-encoding', value: 'gzip' }]),
    rawFrame(frameType.data, flag.endStream, 1, packed),
  );
  deepEqual(methods.unary.events, ['open', 'abc']);
  equal(client.headersOf(1)['grpc-status'], '0');
});

test('a deadline ends the call on both sides', () => {
  const { pipe, methods } = setUp();
  const record = new Record();
  pipe.client.call(head(unary), utf8('wait'), record, 50);
  pipe.settle();
  equal(methods.unary.calls[0]?.deadlineMs, pipe.nowMs + 50);
  pipe.pass(49);
  equal(record.status, undefined);
  pipe.pass(1);
  deepEqual(record.status, [4, 'context deadline exceeded']);
  deepEqual(methods.unary.events, ['open', 'wait', 'canceled']);
  equal(pipe.server.http2.streams, 0);
});

test('a call that the server resets at its deadline has exceeded it', () => {
  for (const [waitedMs, status] of [
    [49, [1, 'stream terminated by RST_STREAM with error code: CANCEL']],
    [50, [4, 'context deadline exceeded']],
  ] as const) {
    const { pipe } = setUp();
    const record = new Record();
    const call = pipe.client.call(head(unary), utf8('wait'), record, 50);
    pipe.settle();
    pipe.client.receive(new Uint8Array(0), pipe.nowMs + waitedMs);
    pipe.client.aborted(call, errorCode.cancel);
    deepEqual(record.status, status);
  }
});

test('the server ends a call at its deadline even if the client does not', () => {
  const { server, methods } = setUp();
  const client = new RawClient(server).greet();
  const slow = [{ name: 'grpc-timeout', value: '100m' }];
  client.send(client.openCall(1, chat, slow), client.openCall(3, chat));
  client.pass(100);
  deepEqual(statusOf(client, 1), ['200', '4', 'context deadline exceeded']);
  deepEqual(methods.chat.events, ['open', 'open', 'canceled']);
  equal(methods.chat.calls[0]?.ended, true);
  equal(methods.chat.calls[1]?.ended, false);
});

test('a deadline in the middle of a response resets the stream', () => {
  const { server, methods } = setUp();
  const client = new RawClient(server).greet();
  const wait = concatBytes([Uint8Array.of(0, 0, 0, 0, 4), utf8('wait')]);
  client.send(client.openCall(1, unary, [{ name: 'grpc-timeout', value: '100m' }]));
  client.send(rawFrame(frameType.data, flag.endStream, 1, wait));
  methods.unary.calls[0]?.beginMessage(1 << 20);
  client.pass(100);
  deepEqual(client.resets(1), [errorCode.cancel]);
  deepEqual(statusOf(client, 1), ['200', undefined, undefined]);
  deepEqual(methods.unary.events, ['open', 'wait', 'canceled']);
});

test('a canceled call is reported to its method once', () => {
  const { pipe, methods } = setUp();
  const record = new Record();
  const call = pipe.client.open(head(chat), record);
  call.send(utf8('hi'));
  pipe.settle();
  call.cancel();
  pipe.settle();
  deepEqual(record.status, [1, 'context canceled']);
  deepEqual(methods.chat.events, ['open', 'hi', 'canceled']);
  methods.chat.calls[0]?.send(utf8('too late'));
  methods.chat.calls[0]?.fail(grpcCode.internal, 'too late');
  pipe.settle();
  equal(pipe.server.http2.sender.output.pendingBytes, 0);
});

test('metadata is found by name, and the first of several values wins', () => {
  const { pipe, methods } = setUp();
  const metadata = [
    { name: 'token', value: 'secret.7', index: 'secret' },
    { name: 'hasleader', value: 'true' },
    { name: 'twice', value: '1' },
    { name: 'twice', value: '2' },
  ] as const;
  for (let i = 0; i < 3; i++) {
    pipe.client.call(new CallHead(unary, 'localhost', { metadata }), utf8('wait'), new Record());
    pipe.settle();
    const call = methods.unary.calls[i] as Call;
    const names = ['token', 'hasleader', 'twice', 'absent'];
    deepEqual(
      names.map((name) => call.metadata(name)),
      ['secret.7', 'true', '1', undefined],
    );
    equal(call.path, unary);
    equal(call.peer, 'pipe');
  }
});

test('calls above the limit of streams wait for their turn', () => {
  const { pipe } = setUp({ concurrentStreamsMax: 3 });
  pipe.settle();
  const record = new Record();
  const statuses: number[] = [];
  const events = { ...bound(record), ended: (_call: ClientCall, code: number) => void statuses.push(code) };
  for (let i = 0; i < 20; i++) pipe.client.call(head(unary), utf8(String(i)), events);
  pipe.settle();
  deepEqual(
    record.messages,
    Array.from({ length: 20 }, (_, i) => String(i)),
  );
  deepEqual(statuses, new Array(20).fill(0));
});

test('a limit of 0 streams means no limit, as in grpc-go', () => {
  const client = new RawClient(setUp({ concurrentStreamsMax: 0 }).server).greet();
  client.send(client.openCall(1, unary), client.message(1, 1));
  equal(client.headersOf(1)['grpc-status'], '0');
});
