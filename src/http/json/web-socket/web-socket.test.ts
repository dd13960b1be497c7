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
  for (let at = 0; at < bytes.length; ) {
    const isLong = bytes[at + 1] === 126;
    const start = at + (isLong ? 4 : 2);
    const length = isLong ? (bytes[at + 2] as number) * 256 + (bytes[at + 3] as number) : (bytes[at + 1] as number);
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
