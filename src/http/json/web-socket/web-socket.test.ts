// Proves: over WebSocket, each message is one request or one response, and the client's token counts.
import { deepEqual, equal } from 'node:assert/strict';
import { test } from 'node:test';
import { concatBytes, text, utf8 } from '../../../base/bytes.js';
import { type JsonCall, JsonClient } from '../../../server/fixtures/json-client.js';
import { MemoryServers } from '../../../server/fixtures/memory-servers.js';
import { opcode } from './frames.js';

const key = 'YQ==';
const upgrade = {
  connection: 'Upgrade',
  upgrade: 'websocket',
  'sec-websocket-key': 'dGhlIHNhbXBsZSBub25jZQ==',
  'sec-websocket-version': '13',
};

function open(client: JsonClient, path: string, headers = {}): JsonCall {
  return client.open(path, { ...upgrade, ...headers }, { method: 'GET' });
}

/** A short frame of the client. Its mask is zero. */
function say(socket: JsonCall, code: number, payload: string): void {
  const content = utf8(payload);
  socket.send(concatBytes([Uint8Array.of(0x80 | code, 0x80 | content.length, 0, 0, 0, 0), content]));
}

/** The frames of the server. */
function framesOf(socket: JsonCall): string[] {
  const bytes = concatBytes(socket.written);
  const frames: string[] = [];
  for (let at = 0; at < bytes.length;) {
    const short = bytes[at + 1] as number;
    const start = at + (short < 126 ? 2 : short === 126 ? 4 : 10);
    const length = short < 126 ? short : bytes.subarray(at + 2, start).reduce((sum, byte) => sum * 256 + byte, 0);
    frames.push(`${(bytes[at] as number) & 0xf} ${text(bytes.subarray(start, start + length))}`);
    at = start + length;
  }
  return frames;
}

const messagesOf = (socket: JsonCall) =>
  framesOf(socket)
    .filter((frame) => frame.startsWith(`${opcode.text} `))
    .map((frame) => JSON.parse(frame.slice(2)));

test('a watch', () => {
  const servers = new MemoryServers(1);
  const client = new JsonClient(servers);
  const socket = open(client, '/v3/watch');
  equal(socket.status, 101);
  say(socket, opcode.text, JSON.stringify({ create_request: { key } }));
  servers.turn();
  for (let i = 0; i < 3; i++) client.post('/v3/kv/put', { key });
  servers.turn();
  const events = messagesOf(socket).flatMap(({ result }) => result.events ?? []);
  deepEqual(
    events.map(({ kv }) => kv.mod_revision),
    ['2', '3', '4'],
  );
  say(socket, opcode.ping, 'still there?');
  equal(framesOf(socket).at(-1), `${opcode.pong} still there?`);
  say(socket, opcode.close, '');
  equal(socket.ended, true);
  const before = socket.written.length;
  client.post('/v3/kv/put', { key });
  servers.turn();
  equal(socket.written.length, before);
});

/** A watch whose next response has the previous values of `keys` deleted keys, each of 300 KB. */
function beforeLargeResponse(keys: number) {
  const servers = new MemoryServers(1);
  const client = new JsonClient(servers);
  const value = 'QUFB'.repeat(100_000);
  for (let i = 0; i < keys; i++) client.post('/v3/kv/put', { key: btoa(`k${i}`), value });
  const range = { key, range_end: 'AA==' };
  const socket = open(client, '/v3/watch');
  say(socket, opcode.text, JSON.stringify({ create_request: { ...range, prev_kv: true } }));
  servers.turn();
  const deleteAll = () => {
    client.post('/v3/kv/deleterange', range);
    servers.pass(1000);
  };
  return { socket, deleteAll };
}

for (const keys of [1, 5, 40]) {
  test(`a response of ${keys * 300} KB is one frame`, () => {
    const { socket, deleteAll } = beforeLargeResponse(keys);
    deleteAll();
    equal(framesOf(socket).length, 2);
    equal(messagesOf(socket)[1].result.events.length, keys);
  });
}

test('a pong waits for the end of a frame that the client reads slowly, and a close does not get into it', () => {
  for (const code of [opcode.ping, opcode.close]) {
    const { socket, deleteAll } = beforeLargeResponse(5);
    const write = socket.write.bind(socket);
    socket.write = (bytes) => {
      write(bytes);
      socket.writable = false;
    };
    deleteAll();
    say(socket, code, '');
    equal(socket.isAborted, code === opcode.close);
    if (code === opcode.close) continue;
    for (let i = 0; i < 100; i++) socket.drain();
    equal(messagesOf(socket)[1].result.events.length, 5);
    deepEqual(framesOf(socket).slice(2), [`${opcode.pong} `]);
  }
});

test('a request with one response', () => {
  const servers = new MemoryServers(1);
  const socket = open(new JsonClient(servers), '/v3/kv/put');
  say(socket, opcode.text, JSON.stringify({ key }));
  servers.until(() => socket.ended, 'the response');
  equal(messagesOf(socket)[0].header.revision, '2');
});

test('a token as a protocol, as browsers send it', () => {
  const servers = new MemoryServers(1);
  const client = new JsonClient(servers);
  servers.enableAuth();
  const ask = (headers: object) => {
    const socket = open(client, '/v3/kv/range', headers);
    say(socket, opcode.text, JSON.stringify({ key }));
    servers.until(() => socket.ended, 'the response');
    return messagesOf(socket)[0];
  };
  equal(ask({}).message, 'etcdserver: user name is empty');
  equal(ask({ 'sec-websocket-protocol': `Bearer, ${servers.login(1, 'root')}` }).message, undefined);
});

test('a client that does not read gets only its last ping answered', () => {
  const socket = open(new JsonClient(new MemoryServers(1)), '/v3/watch');
  socket.writable = false;
  for (let i = 0; i < 100; i++) say(socket, opcode.ping, String(i));
  socket.drain();
  socket.drain();
  deepEqual(framesOf(socket), [`${opcode.pong} 99`]);
});
