/**
 * Sends requests that Go's client would never send, written frame by frame, and compares the responses of Go's server
 * with ours.
 */
import { connect } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { rawFrame, readFrames, uint32Bytes } from '../../../dist/wire/fixtures/raw-frames.js';
import { HpackDecoder } from '../../../dist/wire/http2/hpack-decoder.js';
import { HpackEncoder } from '../../../dist/wire/http2/hpack-encoder.js';
import { preface } from '../../../dist/wire/http2/protocol.js';

/** Intended differences and their reasons. */
const byChoice = {
  'te: gzip': 'RFC 9113, 8.2.2 forbids it, and h2spec expects the error',
  'no :scheme': 'RFC 9113, 8.3.1 requires it, and h2spec expects the error',
  'the end with the headers': 'Go never answers a unary call that ends without data',
  'data on an idle stream': 'RFC 9113, 5.1 requires an error, which Go does not send',
  'ids that go down': 'Go sends PROTOCOL_ERROR, RFC 9113, 5.1 requires STREAM_CLOSED',
};

/** Time for late responses to arrive. */
const waitMs = 400;
/** If the responses still differ after this time, they really differ. Even a busy machine is not that slow. */
const patienceMs = 60_000;

/**
 * Go resets a stream if it has responded before it has seen the end of the request. If both come together, that depends on
 * its threads.
 */
const resetAfterData = /( data .* end) \| \d+ reset 0$/s;

/** Runs every case against both ports. Returns how many had the same responses, and prints the others. */
export async function compareFrames(goPort, ourPort) {
  const cases = makeCases();
  let same = 0;
  let different = 0;
  const play = async ([name, frames]) => {
    const [go, ours] = [ask(goPort, frames), ask(ourPort, frames)];
    await sleep(waitMs);
    const isChoice = byChoice[name] !== undefined;
    const areAlike = () => go.said() === ours.said() && go.said() !== '';
    for (let ms = 0; !areAlike() && !isChoice && ms < patienceMs; ms += waitMs) await sleep(waitMs);
    if (areAlike()) same++;
    else if (!isChoice) {
      different++;
      console.log(`${name}:\n  Go's: ${go.said()}\n  ours: ${ours.said()}`);
    }
    for (const { socket } of [go, ours]) socket.destroy();
  };
  await Promise.all(Object.entries(cases).map(play));
  return { same, different };
}

function makeCases() {
  const usual = {
    ':method': 'POST',
    ':scheme': 'http',
    ':path': '/test.Echo/Unary',
    ':authority': 'x',
    'content-type': 'application/grpc',
    te: 'trailers',
  };
  /** A header block with the usual fields, changed or (if undefined) left out, followed by additional ones. */
  const block = (changed = {}, more = []) => {
    const fields = [...Object.entries({ ...usual, ...changed }), ...more].filter(([, value]) => value !== undefined);
    return new HpackEncoder().encode(fields.map(([name, value]) => ({ name, value })));
  };
  const headers = (id, bytes, end = false) => rawFrame(1, end ? 5 : 4, id, bytes);
  const data = (id, bytes, end = true) => rawFrame(0, end ? 1 : 0, id, bytes);
  const message = Uint8Array.of(0, 0, 0, 0, 1, 0x61);
  const asked = (changed, more) => [headers(1, block(changed, more)), data(1, message)];
  const ping = rawFrame(6, 0, 0, new Uint8Array(8));
  return {
    'as usual': asked(),
    'no message': [headers(1, block()), data(1, new Uint8Array(0))],
    'the end with the headers': [headers(1, block(), true)],
    'half a prefix': [headers(1, block()), data(1, message.subarray(0, 3))],
    'half a message': [headers(1, block()), data(1, Uint8Array.of(0, 0, 0, 0, 9, 0x61))],
    'two messages': [headers(1, block()), data(1, Buffer.concat([message, message]))],
    'no end': [headers(1, block()), data(1, message, false)],
    // These do not end, because Go may respond before or after it has seen the end, and then resets the stream or not.
    'an unknown flag': [headers(1, block()), data(1, Uint8Array.of(7, 0, 0, 0, 1, 9), false)],
    'compressed without a compression': [headers(1, block()), data(1, Uint8Array.of(1, 0, 0, 0, 1, 9), false)],
    'a length too large': [headers(1, block()), data(1, Uint8Array.of(0, 0, 0x20, 0, 1, 9), false)],
    GET: [headers(1, block({ ':method': 'GET' }), true)],
    JSON: [headers(1, block({ 'content-type': 'application/json' }), true)],
    'no type': [headers(1, block({ 'content-type': undefined }))],
    'a subtype': asked({ 'content-type': 'application/grpc+proto' }),
    'a parameter': asked({ 'content-type': 'application/grpc;charset=x' }),
    'a timeout of no unit': asked({}, [['grpc-timeout', '1x']]),
    'a timeout too long': asked({}, [['grpc-timeout', '123456789S']]),
    'no time at all': asked({}, [['grpc-timeout', '0n']]),
    'metadata that is no base64': asked({}, [['x-bin', '***']]),
    'metadata that stops being base64': asked({}, [['x-bin', 'abcde*']]),
    'two hosts': asked({}, [
      ['host', 'a'],
      ['host', 'b'],
    ]),
    'a host': asked({}, [['host', 'a']]),
    'connection: close': asked({}, [['connection', 'close']]),
    'te: gzip': asked({ te: 'gzip' }),
    'encoding: identity': asked({}, [['grpc-encoding', 'identity']]),
    'an unknown method': [headers(1, block({ ':path': '/test.Echo/Nope' }))],
    'an unknown service': [headers(1, block({ ':path': '/a.b/Nope' }))],
    'no slash': [headers(1, block({ ':path': 'nope' }))],
    'a path that is no text': [headers(1, block({ ':path': '/n"\xffé' }))],
    'the root': [headers(1, block({ ':path': '/' }))],
    'a star': [headers(1, block({ ':path': '*' }))],
    'an even id': [headers(2, block())],
    'ids that go down': [headers(3, block()), headers(1, block())],
    'pings, pings, pings': [ping, ping, ping, ping],
    'a window update of 0': [headers(1, block()), rawFrame(8, 0, 1, uint32Bytes(0))],
    'data on an idle stream': [data(1, message)],
    'an unknown frame': [rawFrame(99, 0, 0, new Uint8Array(4)), ...asked()],
    'two authorities': asked({}, [[':authority', 'y']]),
    'no authority': asked({ ':authority': undefined }),
    'no :scheme': asked({ ':scheme': undefined }),
    'upper case': asked({}, [['Abc', 'y']]),
  };
}

/**
 * Sends the frames. `said()` describes what the server has sent so far. The end of the connection is ignored, because
 * Go delays it.
 */
function ask(port, frames) {
  const isComplete = frames.some(([, , , type, flags]) => type === 0 && (flags & 1) === 1);
  const chunks = [];
  const socket = connect(port, '127.0.0.1');
  socket.on('data', (chunk) => chunks.push(chunk));
  socket.on('error', () => {});
  socket.write(Buffer.concat([preface, rawFrame(4, 0, 0), rawFrame(4, 1, 0), ...frames]));
  const said = () => {
    const decoder = new HpackDecoder(1_000_000);
    const all = readFrames(wholeFrames(Buffer.concat(chunks)))
      .map((frame) => wordsFor(frame, decoder))
      .filter((words) => words !== '')
      .join(' | ');
    return isComplete ? all.replace(resetAfterData, '$1') : all;
  };
  return { socket, said };
}

/** Drops the last frame if it is incomplete. */
function wholeFrames(bytes) {
  let end = 0;
  while (bytes.length >= end + 9 && bytes.length >= end + 9 + bytes.readUIntBE(end, 3))
    end += 9 + bytes.readUIntBE(end, 3);
  return bytes.subarray(0, end);
}

function wordsFor({ type, flags, id, payload }, decoder) {
  const number = (at) => Buffer.from(payload).readUInt32BE(at);
  switch (type) {
    case 0:
      return `${id} data ${Buffer.from(payload).toString('latin1')}`;
    case 1: {
      const fields = decoder.decode(payload, 0, payload.length).fields;
      // Go sends an empty message with a success. In gRPC this is optional.
      const said = fields.map(({ name, value }) => `${name}=${value}`).filter((field) => field !== 'grpc-message=');
      return `${id} headers ${said.join(' ')}${flags & 1 ? ' end' : ''}`;
    }
    case 3:
      return `${id} reset ${number(0)}`;
    case 6:
      return flags & 1 ? 'pong' : '';
    case 7:
      return `goaway ${number(4)}`;
    default:
      return '';
  }
}
