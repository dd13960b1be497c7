// Proves: requests of the JSON gateway that arrive in one write each get a response of their own, in order.
import { deepEqual } from 'node:assert/strict';
import { connect } from 'node:net';
import { test } from 'node:test';
import { startTestedClient } from './fixtures/member.js';

const { member } = await startTestedClient({ heartbeatMs: 20 });

/** The path, the body, and a field that only this kind of response has. */
const kinds = [
  ['put', '{"key":"Yg==","value":"Yg==","prev_kv":true}', 'prev_kv'],
  ['range', '{"key":"Yg=="}', 'kvs'],
  ['txn', '{"success":[{"request_range":{"key":"Yg=="}}]}', 'responses'],
] as const;
type Kind = (typeof kinds)[number];

async function responsesTo(batch: readonly Kind[]): Promise<object[]> {
  const socket = connect(Number(new URL(member.clientUrl).port), '127.0.0.1');
  const requests = batch.map(([path, body], i) => {
    const last = i === batch.length - 1 ? 'Connection: close\r\n' : '';
    return `POST /v3/kv/${path} HTTP/1.1\r\nHost: 127.0.0.1\r\n${last}Content-Length: ${body.length}\r\n\r\n${body}`;
  });
  socket.write(requests.join(''));
  const all = Buffer.concat(await socket.toArray()).toString();
  const bodies = all.split(/HTTP\/1\.1 200 OK\r\n.*?\r\n\r\n/s).slice(1);
  return bodies.map((body) => JSON.parse(body));
}

test('any three requests in one write', async () => {
  await responsesTo([kinds[0]]);
  for (const batch of kinds.flatMap((a) => kinds.flatMap((b) => kinds.map((c) => [a, b, c])))) {
    const responses = await responsesTo(batch);
    deepEqual(
      responses.map((response) => kinds.find(([, , field]) => field in response)),
      batch,
    );
  }
});
