/**
 * A server that only rejects attackers. It shows what a flood costs the machine when another server is the target.
 *
 * It sends GOAWAY on each connection when the first bytes arrive, like a server that detects floods instantly.
 */
import { createServer } from 'node:net';
import { rawFrame, uint32Bytes } from '../../../../dist/wire/fixtures/raw-frames.js';
import { errorCode, frameType } from '../../../../dist/wire/http2/protocol.js';

const goAway = rawFrame(
  frameType.goAway,
  0,
  0,
  Buffer.concat([uint32Bytes(0), uint32Bytes(errorCode.enhanceYourCalm)]),
);

const server = createServer((socket) => {
  socket.on('error', () => {});
  socket.once('data', () => socket.end(goAway));
  socket.on('data', () => {});
});
server.listen(0, '127.0.0.1', () => process.send(server.address().port));
process.on('disconnect', () => process.exit());
