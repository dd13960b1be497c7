// Proves: watchers and keepalives work over one POST or WebSocket. Each event arrives once, in order, whether its client
// reads slowly or has ended its request, and nothing is buffered for slow readers.
import { deepEqual, equal, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { utf8 } from '../../base/bytes.js';
import { forSeeds } from '../../base/fixtures/seeds.js';
import { type JsonCall, JsonClient } from '../../server/fixtures/json-client.js';
import { MemoryServers } from '../../server/fixtures/memory-servers.js';

const base64 = (plain: string) => Buffer.from(plain).toString('base64');
const key = base64('a');
const watchAll = { create_request: { key, range_end: base64('z') } };

const revisionsOf = (call: JsonCall): number[] =>
  call.lines.flatMap(({ result }) => result.events ?? []).map(({ kv }) => Number(kv.mod_revision));

function start() {
  const servers = new MemoryServers(1);
  return { servers, client: new JsonClient(servers) };
}

test('events follow after the request has ended', () => {
  const { servers, client } = start();
  const watch = client.open('/v3/watch').say(watchAll).finish();
  servers.turn();
  equal(watch.lines[0].result.created, true);
  for (let i = 0; i < 5; i++) client.post('/v3/kv/put', { key });
  client.post('/v3/kv/deleterange', { key });
  servers.turn();
  deepEqual(revisionsOf(watch), [2, 3, 4, 5, 6, 7]);
  equal(watch.lines.at(-1).result.events[0].type, 'DELETE');
  equal(watch.ended, false);
});

test('requests of a stream may be cut or joined anywhere', () => {
  forSeeds(30, (random) => {
    const { servers, client } = start();
    const count = 1 + random.below(5);
    const bytes = utf8(
      Array.from({ length: count }, () => JSON.stringify(watchAll)).join(random.pick(['', '\n', ' '])),
    );
    const watch = client.open('/v3/watch');
    for (let at = 0, end = 0; at < bytes.length; at = end) {
      end = at + 1 + random.below(bytes.length - at);
      watch.send(bytes.slice(at, end));
    }
    servers.turn();
    deepEqual(
      watch.lines.map(({ result }) => result.watch_id ?? '0'),
      Array.from({ length: count }, (_, id) => `${id}`),
    );
  });
});

test('slow readers get each event once, and nothing is buffered for them', () => {
  const { servers, client } = start();
  const watch = client.open('/v3/watch').say(watchAll);
  servers.turn();
  watch.writable = false;
  const before = watch.written.length;
  for (let i = 0; i < 200; i++) client.post('/v3/kv/put', { key, value: base64('x'.repeat(1000)) });
  ok(watch.written.length - before <= 1, `${watch.written.length - before} pieces were written`);
  watch.drain();
  servers.pass(1000);
  deepEqual(
    revisionsOf(watch),
    Array.from({ length: 200 }, (_, i) => i + 2),
  );
});

test('a new watch continues from a revision', () => {
  const { servers, client } = start();
  for (let i = 0; i < 5; i++) client.post('/v3/kv/put', { key });
  const watch = client.open('/v3/watch').say({ createRequest: { key, startRevision: '4' } });
  servers.pass(1000);
  deepEqual(revisionsOf(watch), [4, 5, 6]);
});

test('filters', () => {
  const { servers, client } = start();
  const watch = client.open('/v3/watch').say({ create_request: { key, filters: ['NOPUT'] } });
  servers.turn();
  client.post('/v3/kv/put', { key });
  client.post('/v3/kv/deleterange', { key });
  servers.turn();
  deepEqual(revisionsOf(watch), [3]);
});

test('an invalid request gets no response, and ends nothing', () => {
  const { servers, client } = start();
  const watch = client.open('/v3/watch').say(watchAll).say('{b}').say(watchAll);
  servers.turn();
  client.post('/v3/kv/put', { key });
  servers.turn();
  deepEqual([watch.lines.length, revisionsOf(watch), watch.ended], [2, [2], false]);
});

test('a client that leaves ends its watchers, and a stopping server ends all', () => {
  const { servers, client } = start();
  const { hub } = servers.member(1).assembled;
  const left = client.open('/v3/watch').say(watchAll);
  const stays = client.open('/v3/watch').say(watchAll);
  servers.turn();
  left.leave();
  client.post('/v3/kv/put', { key });
  servers.turn();
  deepEqual([revisionsOf(left), revisionsOf(stays)], [[], [2]]);
  client.gateway.drain();
  equal(stays.ended, true);
  ok(stays.lines.at(-1).error.message.length > 0);
  ok(hub !== undefined);
});

test('keepalives end after the last response', () => {
  const { servers, client } = start();
  client.post('/v3/lease/grant', { ID: 7, TTL: 60 });
  const call = client.open('/v3/lease/keepalive').say({ ID: 7 }).say({ ID: 8 }).finish();
  servers.until(() => call.ended, 'the end of the keepalives');
  deepEqual(
    call.lines.map(({ result }) => [result.ID, result.TTL]),
    [
      ['7', '60'],
      ['8', undefined],
    ],
  );
});
