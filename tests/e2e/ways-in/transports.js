// @ts-check
/** Makes one call on a connection of its own, over each protocol, and gives the test the socket to end it with. */
import { connect } from 'node:http2';
import { fromJson, toBinary } from '@bufbuild/protobuf';

/** @import { Socket } from 'node:net' */

/**
 * @typedef {object} Request
 * @property {import('@bufbuild/protobuf').DescMethod} method
 * @property {string} path The path in the JSON API.
 * @property {import('@bufbuild/protobuf').JsonObject} body
 * @property {number} [timeoutMs]
 *
 * @typedef {object} OpenCall
 * @property {Promise<boolean>} succeeded Whether the first thing to arrive is a response rather than an error.
 * @property {() => void} [cancel] Cancels the call as its protocol provides, and keeps the connection.
 *
 * @typedef {(socket: Socket, request: Request) => OpenCall} Transport
 */

/** @param {Request} request */
const timeoutHeader = ({ timeoutMs }) => (timeoutMs === undefined ? {} : { 'grpc-timeout': `${timeoutMs}m` });

/**
 * @param {import('node:stream').Readable} stream
 * @returns {Promise<boolean>}
 */
function firstJson(stream) {
  return new Promise((resolve) => {
    let text = '';
    stream.on('close', () => resolve(false));
    stream.on('data', (piece) => {
      text += piece;
      if (/"(header|code)":/.test(text)) resolve(text.includes('"header":'));
    });
  });
}

/**
 * @param {Socket} socket
 * @param {string} line
 * @param {Record<string, string | number | undefined>} headers
 */
function writeHead(socket, line, headers) {
  const lines = Object.entries({ host: '127.0.0.1', ...headers }).map(([name, value]) => `${name}: ${value}`);
  socket.write([line, ...lines, '', ''].join('\r\n'));
}

/** @type {(version: string, headers?: Record<string, string>) => Transport} */
const http1 = (version, headers) => (socket, request) => {
  const body = JSON.stringify(request.body);
  const all = { ...headers, ...timeoutHeader(request), 'content-length': body.length };
  writeHead(socket, `POST ${request.path} HTTP/${version}`, all);
  socket.write(body);
  return { succeeded: firstJson(socket) };
};

/**
 * @param {Socket} socket
 * @param {Request} request
 * @param {Record<string, string>} headers
 */
function http2Stream(socket, request, headers) {
  const session = connect('http://127.0.0.1', { createConnection: () => socket }).on('error', () => {});
  const abort = new AbortController();
  const stream = session.request(
    { ':method': 'POST', ...headers, ...timeoutHeader(request) },
    { signal: abort.signal },
  );
  return { stream: stream.on('error', () => {}), cancel: () => abort.abort() };
}

/** @type {Transport} */
function http2(socket, request) {
  const { stream, cancel } = http2Stream(socket, request, { ':path': request.path });
  stream.end(JSON.stringify(request.body));
  return { succeeded: firstJson(stream), cancel };
}

/** @type {Transport} */
function grpc(socket, request) {
  const { parent, name, input, methodKind } = request.method;
  const headers = { ':path': `/${parent.typeName}/${name}`, 'content-type': 'application/grpc', te: 'trailers' };
  const { stream, cancel } = http2Stream(socket, request, headers);
  const message = toBinary(input, fromJson(input, request.body));
  const prefix = Buffer.alloc(5);
  prefix.writeUInt32BE(message.length, 1);
  stream.write(Buffer.concat([prefix, message]));
  if (methodKind !== 'bidi_streaming') stream.end();
  const succeeded = new Promise((resolve) => {
    stream.on('data', () => resolve(true));
    for (const event of ['end', 'close']) stream.on(event, () => resolve(false));
  });
  return { succeeded, cancel };
}

/**
 * A frame with a mask of zeros.
 *
 * @param {number} opcode
 * @param {string} text
 */
function frameOf(opcode, text) {
  const length = text.length < 126 ? [0x80 | text.length] : [0x80 | 126, text.length >> 8, text.length & 0xff];
  return Buffer.concat([Uint8Array.of(0x80 | opcode, ...length, 0, 0, 0, 0), Buffer.from(text)]);
}

/** @type {Transport} */
function webSocket(socket, request) {
  writeHead(socket, `GET ${request.path} HTTP/1.1`, {
    connection: 'Upgrade',
    upgrade: 'websocket',
    'sec-websocket-version': 13,
    'sec-websocket-key': btoa('0123456789abcdef'),
    ...timeoutHeader(request),
  });
  socket.write(frameOf(1, `${JSON.stringify(request.body)}\n`));
  return { succeeded: firstJson(socket), cancel: () => void socket.write(frameOf(8, '')) };
}

export const http1Transports = {
  'JSON over HTTP/1.0': http1('1.0'),
  'JSON over HTTP/1.1': http1('1.1'),
  'JSON with Connection: close': http1('1.1', { connection: 'close' }),
};

export const transports = { gRPC: grpc, ...http1Transports, 'JSON over HTTP/2': http2, WebSocket: webSocket };
