// Proves: heads are parsed as by Go's server, and what could hide a request from one of two servers is refused with the
// text that Go gives.
import { deepEqual, equal, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { parseRequestHead, type RequestHead } from './request-head.js';

function parsed(text: string): RequestHead {
  const head = parseRequestHead(text.replaceAll('\n', '\r\n'));
  ok(!('statusLine' in head), JSON.stringify(head));
  return head;
}

test('method, target and headers', () => {
  const head = parsed(
    'POST /v3/kv/put?a=b HTTP/1.1\nHost: h:1\nX-One:  a b \nx-one: c\nCookie: d\nCookie: e\nContent-Length: 7',
  );
  deepEqual(
    { ...head, headers: { ...head.headers } },
    {
      method: 'POST',
      target: '/v3/kv/put?a=b',
      headers: { host: 'h:1', 'x-one': 'a b, c', cookie: 'd; e' },
      body: 7,
      isHttp10: false,
      keepAlive: true,
      expectsContinue: false,
    },
  );
});

test('how long the body is, and what follows it', () => {
  const facts = ({ body, keepAlive }: RequestHead) => [body, keepAlive];
  deepEqual(facts(parsed('GET / HTTP/1.1\nHost: h')), [0, true]);
  deepEqual(facts(parsed('GET / HTTP/1.1\nHost: h\nConnection: Close')), [0, false]);
  deepEqual(facts(parsed('GET / HTTP/1.0')), [0, false]);
  deepEqual(facts(parsed('GET / HTTP/1.0\nConnection: Keep-Alive')), [0, true]);
  deepEqual(facts(parsed('POST / HTTP/1.1\nHost: h\nTransfer-Encoding: Chunked')), ['chunked', true]);
  deepEqual(facts(parsed('POST / HTTP/1.1\nHost: h\nContent-Length: 3\nContent-Length: 3')), [3, true]);
  deepEqual(facts(parsed('POST / HTTP/1.1\nHost: h\nTransfer-Encoding: chunked\nContent-Length: 3')), [
    'chunked',
    false,
  ]);
  equal(parsed('POST / HTTP/1.1\nHost: h\nExpect: 100-Continue\nContent-Length: 3').expectsContinue, true);
});

test('lines without a carriage return', () => {
  const head = parseRequestHead('GET / HTTP/1.1\nHost: h\nA: b');
  equal('headers' in head && head.headers.a, 'b');
});

for (const [text, statusLine] of [
  ['nonsense', '400 Bad Request'],
  ['GET  / HTTP/1.1\nHost: h', '400 Bad Request'],
  ['GET / HTTP/1.1 \nHost: h', '400 Bad Request'],
  ['G(T / HTTP/1.1\nHost: h', '400 Bad Request'],
  ['GET / HTTP/1.1', '400 Bad Request: missing required Host header'],
  ['GET / HTTP/1.1\nHost: a b', '400 Bad Request: malformed Host header'],
  ['GET / HTTP/1.1\nHost: a\nHost: a', '400 Bad Request'],
  ['GET / HTTP/1.1\nHost: a\nX: \u0001', '400 Bad Request: invalid header value'],
  ['GET / HTTP/1.1\nHost: a\n folded', '400 Bad Request'],
  ['GET / HTTP/1.1\nHost: a\nno colon', '400 Bad Request'],
  ['POST / HTTP/1.1\nHost: a\nTransfer-Encoding : chunked', '400 Bad Request'],
  ['POST / HTTP/1.1\nHost: a\nContent-Length: 3\nContent-Length: 4', '400 Bad Request'],
  ['POST / HTTP/1.1\nHost: a\nContent-Length: +3', '400 Bad Request'],
  ['POST / HTTP/1.1\nHost: a\nContent-Length: ', '400 Bad Request'],
  ['POST / HTTP/1.1\nHost: a\nTransfer-Encoding: gzip, chunked', '501 Not Implemented'],
  ['POST / HTTP/1.1\nHost: a\nTransfer-Encoding: chunked\nTransfer-Encoding: chunked', '501 Not Implemented'],
  ['POST / HTTP/1.1\nHost: a\nExpect: more', '417 Expectation Failed'],
  ['GET / HTTP/2.0\nHost: a', '505 HTTP Version Not Supported: unsupported protocol version'],
] as const)
  test(`refused: ${JSON.stringify(text)}`, () => {
    deepEqual(parseRequestHead(text.replaceAll('\n', '\r\n')), { statusLine });
  });
