// Proves: a watch at /v3/history/watch gets progress after its past events without asking, and only there.
import { deepEqual, equal } from 'node:assert/strict';
import { test } from 'node:test';
import { type JsonCall, JsonClient } from '../../server/fixtures/json-client.js';
import { MemoryServers } from '../../server/fixtures/memory-servers.js';

const key = btoa('a');

/** The revisions of the events, and `progress N` for each notification. */
const messagesOf = ({ lines }: JsonCall): string[] =>
  lines
    .filter(({ result }) => !result.created)
    .flatMap(
      ({ result: { events, header } }) =>
        events?.map(({ kv }: { kv: { mod_revision: string } }) => kv.mod_revision) ?? `progress ${header.revision}`,
    );

test('progress follows the past events', () => {
  const servers = new MemoryServers(1);
  const client = new JsonClient(servers);
  for (const each of [key, key, btoa('other')]) client.post('/v3/kv/put', { key: each });
  const open = (path: string) =>
    client
      .open(path)
      .say({ create_request: { key, start_revision: 1 } })
      .finish();
  const [past, plain] = [open('/v3/history/watch'), open('/v3/watch')];
  const tick = () => {
    client.gateway.tick(servers.nowMs);
    servers.pass(200);
  };
  tick();
  tick();
  deepEqual([...new Set(messagesOf(past))], ['2', '3', 'progress 4']);
  deepEqual(messagesOf(plain), ['2', '3']);
  past.leave();
  const { length } = past.lines;
  tick();
  equal(past.lines.length, length);
});
