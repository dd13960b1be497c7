// @ts-check
/** HPACK, the frames of HTTP/2, and gRPC on both sides of a connection. */
import { equal, ok } from 'node:assert/strict';
import { gzipSync } from 'node:zlib';
import { concatBytes, plainBytes, utf8 } from '../../../../dist/base/bytes.js';
import { inflaters } from '../../../../dist/net/inflate.js';
import { rawFrame, settingBytes, uint32Bytes } from '../../../../dist/wire/fixtures/raw-frames.js';
import { ClientConnection } from '../../../../dist/wire/grpc/client.js';
import { CallHead } from '../../../../dist/wire/grpc/client-call.js';
import { createGrpcServer } from '../../../../dist/wire/grpc/server.js';
import { Connection } from '../../../../dist/wire/http2/connection.js';
import { HpackDecoder } from '../../../../dist/wire/http2/hpack-decoder.js';
import { HpackEncoder } from '../../../../dist/wire/http2/hpack-encoder.js';
import { huffmanCodes } from '../../../../dist/wire/http2/huffman.js';
import { connectionDefaults } from '../../../../dist/wire/http2/limits.js';
import { ChunkPool } from '../../../../dist/wire/http2/output.js';
import { errorCode, flag, frameType, preface, settingId } from '../../../../dist/wire/http2/protocol.js';
import { Stream } from '../../../../dist/wire/http2/stream.js';
import { chunksOf, latin1, same, sameInChunks, some } from '../oracles.js';

/** @import { Bytes } from '../../../../dist/base/bytes.js' */
/** @import { Random } from '../../../../dist/base/random.js' */
/** @import { Method } from '../../../../dist/wire/grpc/service.js' */
/** @import { Header } from '../../../../dist/wire/http2/hpack-encoder.js' */
/** @import { Target } from '../engine.js' */

/** @type {(fields: Record<string, string>) => Header[]} */
const headersOf = (fields) => Object.entries(fields).map(([name, value]) => ({ name, value }));

/**
 * A field with a value in Huffman's code, which our encoder does not write.
 *
 * @param {string} value
 */
function huffmanField(value) {
  const codes = [...utf8(value)].flatMap((byte) => huffmanCodes[byte] ?? []);
  const bits = codes.map(({ code, bits }) => code.toString(2).padStart(bits, '0')).join('');
  const bytes = (bits.match(/.{1,8}/g) ?? []).map((byte) => Number.parseInt(byte.padEnd(8, '1'), 2));
  return Uint8Array.of(0x41, 0x80 | bytes.length, ...bytes);
}

const listBytesMax = 400;

/** @type {Target} A block is decoded twice, so that the second time uses the table and the cache. */
const hpack = {
  valid(random) {
    const fields = some(random, 4, () => ({ name: random.pick([':path', 'te', 'n']), value: random.pick(['/', 'v']) }));
    const resize = random.oneIn(3) ? [Uint8Array.of(0x3f, 0x45)] : [];
    return concatBytes([...resize, new HpackEncoder().encode(fields), huffmanField(random.pick(['a.test', 'é~']))]);
  },
  parse(input) {
    const decoder = new HpackDecoder(listBytesMax);
    const block = decoder.decode(input, 0, input.length) && decoder.decode(input, 0, input.length);
    if (block === undefined || block.tooLarge) return false;
    const fields = block.fields.map(({ name, value }) => ({ name, value }));
    ok(fields.reduce((sum, { name, value }) => sum + name.length + value.length + 32, 0) <= listBytesMax);
    // No valid name has a zero byte, which the encoder puts between a name and its value.
    if (fields.some(({ name }) => name.includes('\0'))) return true;
    const encoded = new HpackEncoder().encode(fields);
    const again = new HpackDecoder(listBytesMax).decode(encoded, 0, encoded.length);
    same(
      again?.fields.map(({ name, value }) => ({ name, value })),
      fields,
    );
    return true;
  },
};

/**
 * The frames of one direction of a stream, in one of their many forms, and a control frame.
 *
 * @type {(random: Random, id: number, parts: { head: Bytes, body: Bytes, trailers?: Bytes }) => Bytes[]}
 */
function streamFrames(random, id, { head, body, trailers }) {
  const [headCut, bodyCut] = [random.below(head.length), random.below(body.length)];
  const continued = [
    rawFrame(frameType.headers, 0, id, head.subarray(0, headCut)),
    rawFrame(frameType.continuation, flag.endHeaders, id, head.subarray(headCut)),
  ];
  const padded = concatBytes([Uint8Array.of(2), body.subarray(0, bodyCut), new Uint8Array(2)]);
  const control = random.pick([
    rawFrame(frameType.priority, 0, id, new Uint8Array(5)),
    rawFrame(frameType.windowUpdate, 0, random.pick([0, id]), uint32Bytes(100)),
    rawFrame(frameType.rstStream, 0, id, uint32Bytes(errorCode.cancel)),
    rawFrame(frameType.ping, random.below(2), 0, new Uint8Array(8)),
    rawFrame(frameType.settings, 0, 0, settingBytes(settingId.initialWindowSize, 9)),
    rawFrame(0x77, 0xff, id, random.bytes(3)),
  ]);
  return [
    ...(random.oneIn(3) ? continued : [rawFrame(frameType.headers, flag.endHeaders, id, head)]),
    rawFrame(frameType.data, flag.padded, id, padded),
    rawFrame(frameType.data, trailers === undefined ? flag.endStream : 0, id, body.subarray(bodyCut)),
    ...(trailers === undefined ? [] : [rawFrame(frameType.headers, flag.endHeaders | flag.endStream, id, trailers)]),
    control,
  ];
}

/** @type {(content: Bytes, isCompressed?: boolean) => Bytes} */
const grpcMessage = (content, isCompressed = false) =>
  concatBytes([Uint8Array.of(Number(isCompressed)), uint32Bytes(content.length), content]);

/** @param {Random} random */
function clientFrames(random) {
  const encoder = new HpackEncoder();
  const streams = some(random, 2, (index) => {
    const isCompressed = random.oneIn(16);
    const extra = random.pick([{}, { 'grpc-timeout': '1S' }, { token: 't' }]);
    const head = encoder.encode(
      headersOf({
        ...{ ':method': 'POST', ':scheme': 'http', ':path': random.pick(['/s/unary', '/s/bidi']), ':authority': 'a' },
        ...{ 'content-type': 'application/grpc', ...extra, ...(isCompressed && { 'grpc-encoding': 'gzip' }) },
      }),
    );
    const body = grpcMessage(isCompressed ? plainBytes(gzipSync('abc')) : random.bytes(random.below(12)), isCompressed);
    return streamFrames(random, 2 * index + 1, { head, body });
  });
  return concatBytes(streams.flat());
}

const host = { pool: new ChunkPool(), nowMs: 0, wake() {}, facts: { peer: '@', secure: false } };
const settings = rawFrame(frameType.settings, 0, 0);
const greeting = concatBytes([preface, settings]);

/**
 * Takes what a connection has to send, and asserts that it consists of whole frames.
 *
 * @param {Connection<any>} connection
 */
function outputOf({ sender: { output } }) {
  const bytes = concatBytes(output.take());
  output.written();
  let at = 0;
  while (at < bytes.length) at += 9 + (((bytes[at] ?? 0) << 16) | ((bytes[at + 1] ?? 0) << 8) | (bytes[at + 2] ?? 0));
  equal(at, bytes.length, 'the output consists of whole frames');
  return bytes;
}

/** @type {Target} */
const frames = {
  valid: clientFrames,
  parse(input) {
    const { failure } = sameInChunks(input, (chunks) => {
      /** @type {unknown[]} */
      const events = [];
      /** @type {import('../../../../dist/wire/http2/stream-events.js').StreamEvents<Stream>} */
      const listener = {
        accept: (id) => new Stream(id),
        headers: ({ id }, { listBytes }, ended) => events.push(id, listBytes, ended),
        data: ({ id }, bytes, start, end, ended) => events.push(id, latin1(bytes, start, end), ended),
        aborted: ({ id }, code) => events.push(id, code),
        drained() {},
        goAwayReceived() {},
        settingsReceived() {},
      };
      const connection = new Connection('server', connectionDefaults, listener, host);
      for (const chunk of [greeting, ...chunks]) connection.receive(chunk, 0);
      return { events, output: outputOf(connection), failure: connection.failure };
    });
    return failure === '';
  },
};

const messageBytesMax = 100;

/** @type {(kind: Method['kind']) => Method} */
const echo = (kind) => ({
  kind,
  message(call, bytes, start, end) {
    ok(!call.ended && start <= end && end <= bytes.length && end - start <= messageBytesMax, 'a message is in order');
    if (kind === 'unary') call.reply(bytes, start, end);
    else call.send(bytes, start, end);
  },
  halfClosed: (call) => call.end(),
});
const services = new Map([
  ['/s/unary', echo('unary')],
  ['/s/bidi', echo('bidi')],
]);
const server = createGrpcServer(services, { inflate: inflaters, messageBytesMax });

/** @type {Target} */
const grpcRequests = {
  valid: clientFrames,
  parse(input) {
    const connection = server.connect(host);
    for (const chunk of [greeting, ...chunksOf(input)]) connection.receive(chunk, 0);
    const { failure } = connection.http2;
    connection.tick(2000);
    outputOf(connection.http2);
    connection.http2.lost();
    equal(connection.http2.streams + connection.heldBytes, 0, 'a closed connection holds nothing');
    return failure === '';
  },
};

const callHead = new CallHead('/s/unary', 'a');

/** @type {Target} Whatever a server says, each call ends exactly once, and gets no message after that. */
const grpcResponses = {
  valid(random) {
    const encoder = new HpackEncoder();
    const streams = some(random, 2, (index) => {
      const head = encoder.encode(headersOf({ ':status': '200', 'content-type': 'application/grpc' }));
      const status = random.pick([{ 'grpc-status': '0' }, { 'grpc-status': '5', 'grpc-message': 'a%20b' }]);
      const trailers = encoder.encode(headersOf(status));
      return streamFrames(random, 2 * index + 1, { head, body: grpcMessage(random.bytes(random.below(12))), trailers });
    });
    const last = random.oneIn(4) ? [rawFrame(frameType.goAway, 0, 0, uint32Bytes(3, 0))] : [];
    return concatBytes([settings, ...streams.flat(), ...last]);
  },
  parse(input) {
    const connection = new ClientConnection(host);
    const ended = new Set();
    /** @type {import('../../../../dist/wire/grpc/client-call.js').ClientEvents} */
    const events = {
      message: (call) => ok(!ended.has(call), 'no message follows the end'),
      ended(call, code) {
        ok(!ended.has(call) && Number.isInteger(code), 'a call ends once, with a code');
        ended.add(call);
      },
    };
    connection.call(callHead, new Uint8Array(1), events);
    connection.open(callHead, events);
    connection.takeOutput();
    connection.http2.sender.output.written();
    for (const chunk of chunksOf(input)) connection.receive(chunk, 0);
    const isAccepted = ended.size > 0;
    outputOf(connection.http2);
    connection.http2.lost();
    equal(ended.size, 2, 'all calls end with their connection');
    return isAccepted;
  },
};

/** @type {Record<string, Target>} */
export const targets = {
  hpack,
  'http2-frames': frames,
  'grpc-requests': grpcRequests,
  'grpc-responses': grpcResponses,
};
