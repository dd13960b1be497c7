// Proves: a URL is reached directly and through an HTTP proxy, with and without TLS, and failures say why.
import { deepEqual, equal, ok, rejects } from 'node:assert/strict';
import { createServer, type RequestListener } from 'node:http';
import { createServer as createSecureServer } from 'node:https';
import { connect } from 'node:net';
import { test } from 'node:test';
import { silentLogger } from '../base/logger.js';
import { listen } from './fixtures/test-server.js';
import { ofServer, stranger, testCa } from './fixtures/tls-files.js';
import { type HttpRequest, request } from './http-client.js';
import { parseProxy } from './proxy-rules.js';
import { SecureDialing } from './tls/secure-dialing.js';

const dialing = new SecureDialing({ ca: testCa.cert }, silentLogger);
const serve: RequestListener = async (incoming, response) => {
  const { method, url, headers } = incoming;
  if (url === '/never') return;
  const body = Buffer.concat(await incoming.toArray()).toString();
  response.statusCode = 201;
  response.end([method, url, headers.host, body, headers['proxy-authorization']].join(' '));
};

/** What clients have asked the proxy for. */
const requested: string[] = [];
/** Bytes that servers have sent through it. */
let tunneledBytes = 0;
const plain = `http://127.0.0.1:${await listen(createServer(serve))}`;
const secure = `https://localhost:${await listen(createSecureServer({ ...ofServer } as object, serve))}`;
const forwarding = createServer((request, response) => {
  requested.push(`${request.method} ${request.url}`);
  return serve(request, response);
});
forwarding.on('connect', ({ url = '' }, client) => {
  requested.push(`CONNECT ${url}`);
  if (url.startsWith('closed')) {
    client.end('HTTP/1.1 403 Forbidden\r\n\r\n');
    return;
  }
  const far = connect(Number(url.split(':')[1]), '127.0.0.1', () => client.write('HTTP/1.1 200 OK\r\n\r\n'));
  far.on('data', (chunk) => {
    tunneledBytes += chunk.length;
  });
  client.pipe(far).pipe(client);
});
const proxy = `127.0.0.1:${await listen(forwarding)}`;

const send = (url: string, more: Partial<HttpRequest> = {}) => {
  const { origin, pathname, search } = new URL(url);
  return request(origin, { method: 'GET', path: pathname + search, dialing, proxy: 'none', ...more });
};

test('without a proxy', async () => {
  const put = await send(`${plain}/a?b=c`, { method: 'PUT', body: 'value=x%3Dy%26z' });
  deepEqual([put.status, put.body], [201, `PUT /a?b=c ${plain.slice(7)} value=x%3Dy%26z `]);
  equal((await send(`${secure}/a`)).body, `GET /a ${secure.slice(8)}  `);
});

test('through a proxy, which sees nothing of secure requests but the host', async () => {
  const login = Buffer.from('me:a b').toString('base64');
  const open = await send(`${plain}/a`, { proxy: parseProxy(`http://me:a%20b@${proxy}`, 'http') });
  equal(open.body, `GET ${plain}/a ${plain.slice(7)}  Basic ${login}`);
  const hidden = await send(`${secure}/a`, { proxy: parseProxy(`http://${proxy}`, 'http') });
  equal(hidden.body, `GET /a ${secure.slice(8)}  `);
  ok(tunneledBytes > 0);
  deepEqual(requested, [`GET ${plain}/a`, `CONNECT ${secure.slice(8)}`]);
});

test('failures', async () => {
  await rejects(send('http://127.0.0.1:1'), { message: 'dial tcp 127.0.0.1:1: connect: connection refused' });
  await rejects(send(`${plain}/never`, { timeoutMs: 1 }), { message: 'context deadline exceeded' });
  await rejects(send(`${plain}/a`, { responseBytesMax: 3 }), { message: 'response body too large' });
  const through = { proxy: parseProxy(`http://${proxy}`, 'http') };
  await rejects(send('https://closed.test/', through), { message: `Forbidden (from the proxy ${proxy})` });
  const misled = new SecureDialing({ ca: stranger.cert }, silentLogger);
  await rejects(send(secure, { dialing: misled }), /certificate signed by unknown authority/);
});
