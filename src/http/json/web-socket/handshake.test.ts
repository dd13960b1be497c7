// Proves: the handshake is that of RFC 6455, and tokens are found wherever browsers can put them.
import { equal } from 'node:assert/strict';
import { test } from 'node:test';
import { authorizationOf, checkHandshake, handshakeHeaders, isWebSocketUpgrade } from './handshake.js';

// The example of section 1.3.
const headers = {
  connection: 'keep-alive, Upgrade',
  upgrade: 'websocket',
  'sec-websocket-key': 'dGhlIHNhbXBsZSBub25jZQ==',
  'sec-websocket-version': '13',
};
const head = { method: 'GET', path: '/v3/watch', query: '', host: '', headers, secure: false };

test('accepts the example of the RFC', () => {
  equal(isWebSocketUpgrade(headers), true);
  equal(checkHandshake(head), undefined);
  equal(handshakeHeaders(headers)['Sec-WebSocket-Accept'], 's3pPLMBiTxaQ9kYGzzhZRbK+xOo=');
});

test('refuses other methods, versions and keys', () => {
  equal(checkHandshake({ ...head, method: 'POST' })?.status, 405);
  equal(checkHandshake({ ...head, headers: { ...headers, 'sec-websocket-version': '8' } })?.status, 400);
  for (const key of [undefined, '', 'short', `${headers['sec-websocket-key']}\r\n`])
    equal(checkHandshake({ ...head, headers: { ...headers, 'sec-websocket-key': key } })?.status, 400);
  equal(isWebSocketUpgrade({ ...headers, upgrade: 'h2c' }), false);
  equal(isWebSocketUpgrade({ upgrade: 'websocket' }), false);
});

test('finds the token', () => {
  equal(authorizationOf({ authorization: 'x.1' }), 'x.1');
  equal(authorizationOf({ 'sec-websocket-protocol': 'Bearer, x.1' }), 'Bearer x.1');
  equal(authorizationOf({ cookie: 'a=b; token=x.1' }), 'Bearer x.1');
  equal(authorizationOf({}), undefined);
});
