// Proves: anything that is thrown becomes a text, which names its causes.
import { equal, match, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { failureText } from './failure-text.js';

test('causes follow the message, and none is repeated', () => {
  const refused = new AggregateError([new Error('no IPv4'), new Error('no IPv6')], 'refused');
  equal(failureText(new TypeError('fetch failed', { cause: refused })), 'fetch failed: refused: no IPv4: no IPv6');
  equal(failureText(new Error('load: timeout', { cause: new Error('timeout') })), 'load: timeout');
  equal(failureText(new Error('HTTP', { cause: { status: 503 } })), 'HTTP: { status: 503 }');
  equal(failureText(new SuppressedError(new Error('close'), new Error('write'), 'both')), 'both: close: write');
  const circular = new Error('again');
  circular.cause = circular;
  equal(failureText(circular), 'again');
});

test('a long message does not displace its cause', () => {
  const text = failureText(new Error('x'.repeat(5000), { cause: new Error('disk full') }), 100);
  match(text, /^x{80,}: disk full$/);
  ok(text.length <= 100);
});

test('errors that resist conversion have a text too', () => {
  const fail = () => {
    throw new Error('no');
  };
  const { proxy, revoke } = Proxy.revocable({}, {});
  revoke();
  const hostile = [
    ...[Object.create(null), Symbol('s'), 1n].map((message) => Object.assign(new Error(), { message })),
    ...['message', 'cause'].map((name) => Object.defineProperty(new Error('a'), name, { get: fail })),
    { [Symbol.for('nodejs.util.inspect.custom')]: fail },
    proxy,
  ];
  for (const thrown of hostile) match(failureText(thrown), /\w/);
});
