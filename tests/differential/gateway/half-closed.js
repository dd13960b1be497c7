/** Clients that end their side of the connection right after their request, as `nc -N` does, and then read. */
import { connect } from 'node:net';
import { waitFor } from '../../harness/wait.js';

const clients = 500;

/** Returns the number of clients that got their response. */
export async function askHalfClosed({ port }) {
  for (let i = 0; i < clients; i++) {
    const key = Buffer.from(`half/${i}`).toString('base64');
    const put = await ask(port, '/v3/kv/put', `{"key":"${key}","value":"${key}"}`);
    if (!put.startsWith('HTTP/1.1 200 OK\r\n')) throw new Error(`put ${i} was answered with ${JSON.stringify(put)}`);
  }
  // A lock is either granted and reported, or its key is removed.
  const name = (text) => Buffer.from(text).toString('base64');
  const locks = [];
  for (let i = 0; i < 20; i++) locks.push(await ask(port, '/v3/lock/lock', `{"name":"${name(`lock/${i % 10}`)}"}`));
  const granted = locks.filter((response) => response.startsWith('HTTP/1.1 200 ')).length;
  const held = async () => {
    const keys = await ask(port, '/v3/kv/range', `{"key":"${name('lock/')}","range_end":"${name('lock0')}"}`);
    return Number(/"count":"(\d+)"/.exec(keys)?.[1] ?? 0);
  };
  // A key is removed after the response.
  await waitFor(`exactly the ${granted} granted locks to be held`, async () => (await held()) === granted);
  return clients + locks.length;
}

function ask(port, path, body) {
  return new Promise((resolve, reject) => {
    let response = '';
    const socket = connect({ port, host: '127.0.0.1', allowHalfOpen: true }, () => {
      socket.end(`POST ${path} HTTP/1.1\r\nHost: h\r\nContent-Length: ${body.length}\r\n\r\n${body}`);
    });
    socket.on('data', (chunk) => {
      response += chunk;
    });
    socket.on('error', reject);
    socket.on('close', () => resolve(response));
  });
}
