/** Runs in a thread of its own: opens 3,000 connections that never complete a handshake. Ends when all are closed. */
import { connect } from 'node:net';
import { workerData } from 'node:worker_threads';

const begun = Buffer.from([0x16, 3, 1, 2, 0, 1]);
for (let i = 0; i < 3000; i++) {
  const socket = connect(workerData, '127.0.0.1');
  socket.on('error', () => {});
  // A third says nothing, a third stops within the first message, and a third speaks no TLS.
  socket.on('connect', () => i % 3 > 0 && socket.write(i % 3 === 1 ? begun : 'GET / HTTP/1.1\r\n\r\n'));
}
