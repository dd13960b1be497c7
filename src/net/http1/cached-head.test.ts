// Proves: a head is recognized only if it means the same as the last one, apart from the length of the body. Endpoints
// that were chosen by the head serve the next request with it directly.
import { deepEqual, equal, ok } from 'node:assert/strict';
import { Duplex } from 'node:stream';
import { test } from 'node:test';
import { forSeeds } from '../../base/fixtures/seeds.js';
import { buffered, type Serve } from '../../http/exchange.js';
import { parseRequestHead, type RequestHead, withRequestLine } from '../../wire/http1/request-head.js';
import { findTargetEnd, matchMethod } from '../../wire/http1/request-line.js';
import { CachedHead } from './cached-head.js';
import { Http1Server, http1Limits } from './server.js';

const end = '\r\n\r\n';

function known(text: string): CachedHead {
  const request = parseRequestHead(text.trimEnd());
  ok(!('statusLine' in request));
  return CachedHead.of(Buffer.from(text), request, undefined);
}

/** The length of the body that follows the repeated head; undefined if it is not recognized. */
function repeated(head: CachedHead, text: string): RequestHead['body'] | undefined {
  const after = head.match(Buffer.from(`..${text}{}`), 2);
  if (after < 0) return undefined;
  equal(after, text.length + 2);
  return head.body;
}

test('the length of the body may differ', () => {
  const head = known(`POST /a HTTP/1.1\r\nHost: h\r\nContent-Length: 30\r\nX: 1${end}`);
  const withLength = (length: string) => `POST /a HTTP/1.1\r\nHost: h\r\nContent-Length: ${length}\r\nX: 1${end}`;
  deepEqual(
    [repeated(head, withLength('30')), repeated(head, withLength('4')), repeated(head, withLength('0'))],
    [30, 4, 0],
  );
  for (const length of ['', '-1', '3 4', '0x1', '3,3', '1234567890123456'])
    equal(repeated(head, withLength(length)), undefined);
  equal(repeated(head, withLength('30').replace('X: 1', 'X: 2')), undefined);
  equal(head.match(Buffer.from(withLength('30').slice(0, -1)), 0), -1);
});

test('a first line that differs in any byte is not recognized', () => {
  for (const line of ['POST /a?b HTTP/1.1\r\n', 'HEAD /a HTTP/1.0\n']) {
    const text = `${line}Host: h${end}`;
    equal(repeated(known(text), text), 0);
    for (let at = 0; at < line.length; at++)
      equal(repeated(known(text), `${text.slice(0, at)}x${text.slice(at + 1)}`), undefined);
  }
});

test('a second length, or a chunked body, leaves no room for another length', () => {
  const twice = `POST /a HTTP/1.1\r\nHost: h\r\nContent-Length: 3\r\nContent-Length: 3${end}`;
  equal(repeated(known(twice), twice), 3);
  equal(repeated(known(twice), twice.replace('3', '4')), undefined);
  const chunked = `POST /a HTTP/1.1\r\nHost: h\r\nTransfer-Encoding: chunked\r\nContent-Length: 3${end}`;
  equal(repeated(known(chunked), chunked), 'chunked');
  equal(repeated(known(chunked), chunked.replace('3', '4')), undefined);
});

const lines = [
  'Content-Length: 3',
  'content-length:12',
  'Content-Length: 3 ',
  'X: Content-Length: 4',
  'Host: h',
  'Y: 5',
];

test('a recognized head means what the parser reads in it', () => {
  let recognized = 0;
  forSeeds(2000, (random) => {
    const text = `POST /a HTTP/1.1\r\nHost: h\r\n${random
      .shuffle([...lines])
      .slice(0, random.below(6))
      .join('\r\n')}${end}`;
    const request = parseRequestHead(text.trimEnd());
    if ('statusLine' in request) return;
    const other = text.replace(/\d+(?=\D*$)|3/, () => `${random.below(20)}`);
    const body = repeated(known(text), other);
    if (body === undefined) return;
    if (other !== text) recognized++;
    const meant = parseRequestHead(other.trimEnd());
    deepEqual('statusLine' in meant ? meant : meant.body, body, other);
  });
  ok(recognized > 100, `${recognized}`);
});

test('headers are recognized after any first line', () => {
  forSeeds(500, (random) => {
    const headers = `Host: h\r\n${random
      .shuffle([...lines])
      .slice(0, random.below(6))
      .join('\r\n')}${end}`;
    const request = parseRequestHead(`POST /a HTTP/1.1\r\n${headers}`.trimEnd());
    if ('statusLine' in request) return;
    const line = random.pick([
      'GET /b HTTP/1.1',
      'PUT /a?b HTTP/1.0',
      'CONNECT h HTTP/1.1',
      'GET /b',
      'GET /c HTTP/2.0',
      'GET  HTTP/1.1',
      'GET /c d HTTP/1.1',
      'GET\t/c HTTP/1.1',
      'GETS /c HTTP/1.1',
      'GET /c\nX:1 HTTP/1.1',
      'DELETE /\xe9?c HTTP/1.1',
    ]);
    const input = Buffer.from(`${line}\r\n`, 'latin1');
    const method = matchMethod(input, 0) ?? '';
    const targetEnd = method === '' ? -1 : findTargetEnd(input, method.length + 1, input.length);
    const target = line.slice(method.length + 1, targetEnd);
    const similar = targetEnd < 0 ? undefined : withRequestLine(request, method, target, request.body);
    const meant = parseRequestHead(`${line}\r\n${headers}`.trimEnd());
    if (similar !== undefined) deepEqual(similar, meant);
    else ok(!line.endsWith('/b HTTP/1.1'), line);
  });
});

test('a client that repeats its headers gets what it asks for', async () => {
  const requested: string[] = [];
  const serve = buffered(({ method, path, query, body }, respond) => {
    requested.push(`${method} ${path} ${query} ${Buffer.from(body)}`);
    respond({ status: 200, headers: {}, body: '' });
  });
  const socket = new Duplex({ read() {}, write: (_chunk, _, done) => done() });
  new Http1Server(serve, http1Limits(1000)).connect(socket);
  const put = (path: string, body: string) =>
    `PUT ${path} HTTP/1.1\r\nHost: h\r\nContent-Length: ${body.length}${end}${body}`;
  const get = (path: string) => `GET ${path} HTTP/1.1\r\nHost: h${end}`;
  // Some clients do not escape what they ask for.
  const all =
    put('/\xc3\xb6?\xc3\xb6', '') +
    put('/a', '1') +
    put('/b?c', '23') +
    put('/b?c', '') +
    get('/a') +
    get('/b?d=e') +
    put('/%2F', '4');
  // In pieces of any length.
  for (let at = 0; at < all.length; at += 7) socket.push(Buffer.from(all.slice(at, at + 7), 'latin1'));
  socket.push(null);
  await new Promise((resolve) => socket.on('finish', resolve));
  deepEqual(requested, [
    'PUT /\xf6 %c3%b6 ',
    'PUT /a  1',
    'PUT /b c 23',
    'PUT /b c ',
    'GET /a  ',
    'GET /b d=e ',
    'PUT //  4',
  ]);
});

test('an endpoint may serve a repeated head directly', async () => {
  const requested: string[] = [];
  const handler = buffered(({ body, path }, respond) => {
    requested.push(`${path} ${Buffer.from(body)}`);
    respond({ status: 200, headers: {}, body: '' });
  });
  const serve: Serve = (exchange) => {
    requested.push('routed');
    exchange.head = { ...exchange.head, path: '/rewritten' };
    exchange.addHeaders({ 'X-Common': 'y' });
    exchange.cacheRoute(handler);
    return handler(exchange);
  };
  const socket = new Duplex({ read() {}, write: (chunk, _, done) => done(void received.push(chunk)) });
  const received: Buffer[] = [];
  new Http1Server(serve, http1Limits(1000)).connect(socket);
  for (const body of ['a', 'bcd'])
    socket.push(`POST /a HTTP/1.1\r\nHost: h\r\nContent-Length: ${body.length}${end}${body}`);
  socket.push(null);
  await new Promise((resolve) => socket.on('finish', resolve));
  deepEqual(requested, ['routed', '/rewritten a', '/rewritten bcd']);
  equal(
    Buffer.concat(received)
      .toString()
      .match(/X-Common: y/g)?.length,
    2,
  );
});
