// Proves: a client that waits gets the head of its response at once, and events as they happen. When it has left, nothing
// of it remains, and one that does not read is given up.
import { deepEqual, equal, match, ok } from 'node:assert/strict';
import { Duplex } from 'node:stream';
import { test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { Http1Server, http1Limits } from '../../net/http1/server.js';
import { MemoryCluster } from '../../server/fixtures/memory-cluster.js';
import { serveV2 } from '../../server/fixtures/v2-member.js';
import type { V2Event } from '../../v2/event.js';
import { Watchers } from '../../v2/watchers.js';
import type { Exchange } from '../exchange.js';
import { LongPoll } from './poll.js';

/** A member, and connections to it. */
class Stage {
  readonly few = new MemoryCluster(1, { servesV2: true });
  readonly #member = this.few.untilLeader();
  readonly #server = new Http1Server(serveV2(this.#member), http1Limits(1_000_000));

  get watchers(): number {
    return this.#member.assembled.v2.watchers.size;
  }

  stop(): void {
    this.#server.close();
  }

  connect(): Client {
    const client = new Client();
    this.#server.connect(client.socket);
    return client;
  }

  async put(path: string, value = '1'): Promise<void> {
    const client = this.connect();
    await client.send(`PUT /v2/keys${path}?value=${value}`);
    for (let i = 0; i < 100 && !client.received.includes('"action"'); i++) {
      this.few.turn();
      await nextTurn();
    }
    match(client.received, /^HTTP\/1\.1 20[01] /);
    client.socket.destroy();
  }
}

class Client {
  received = '';
  reads = true;
  readonly socket = new Duplex({
    read() {},
    write: (chunk: Buffer, _, done) => {
      if (!this.reads) return;
      this.received += chunk.toString();
      done();
    },
  });

  async send(line: string): Promise<void> {
    this.socket.push(`${line} HTTP/1.1\r\nHost: h\r\nContent-Length: 0\r\n\r\n`);
    for (let i = 0; i < 5; i++) await nextTurn();
  }

  /** The events received so far, without the frames of their chunks. */
  get paths(): readonly string[] {
    return [...this.received.matchAll(/"node":\{"key":"([^"]*)"/g)].map(([, path = '']) => path);
  }
}

test('the head of the response comes before the event', async () => {
  const stage = new Stage();
  await stage.put('/a');
  const client = stage.connect();
  await client.send('GET /v2/keys/a?wait=true');
  match(
    client.received,
    /^HTTP\/1\.1 200 OK\r\n(.*\r\n)*X-Etcd-Index: 4\r\n(.*\r\n)*Transfer-Encoding: chunked\r\n\r\n$/,
  );
  await stage.put('/b');
  await stage.put('/a', '2');
  deepEqual(client.paths, ['/a']);
  ok(client.received.endsWith('\r\n0\r\n\r\n'));
  equal(stage.watchers, 0);
  // The connection serves the next request.
  await client.send('GET /v2/keys/b');
  deepEqual(client.paths, ['/a', '/b']);
});

test('a member that stops cuts the response off, so that nobody takes it for a whole one', async () => {
  const stage = new Stage();
  const client = stage.connect();
  await client.send('GET /v2/keys/a?wait=true');
  stage.stop();
  deepEqual([client.socket.destroyed, stage.watchers], [true, 0]);
  match(client.received, /chunked\r\n\r\n$/);
});

test('a stream lasts until its client leaves', async () => {
  const stage = new Stage();
  const [one, other] = [stage.connect(), stage.connect()];
  for (const client of [one, other]) await client.send('GET /v2/keys/?wait=true&stream=true&recursive=true');
  await stage.put('/a');
  await stage.put('/b');
  deepEqual([one.paths, other.paths, stage.watchers], [['/a', '/b'], ['/a', '/b'], 2]);
  one.socket.destroy();
  other.socket.push(null);
  for (let i = 0; i < 5; i++) await nextTurn();
  equal(stage.watchers, 0);
});

test('a client that does not read is given up', async () => {
  const stage = new Stage();
  const client = stage.connect();
  await client.send('GET /v2/keys/a?wait=true&stream=true');
  client.reads = false;
  const value = 'x'.repeat(3000);
  let changes = 0;
  for (; stage.watchers > 0 && changes < 500; changes++) await stage.put('/a', value);
  // 128 KiB wait in the connection, and 100 events after them.
  ok(changes > 100 && changes < 200, `${changes} changes`);
});

test('a client that does not read is given up sooner if the events are large', () => {
  const watchers = new Watchers();
  const exchange = { writable: false, isAllowed: (): boolean => true, end() {} } as Exchange;
  const poll = new LongPoll(exchange, watchers, { path: '/a', recursive: false, stream: true });
  watchers.add(poll);
  const event = { line: new Uint8Array(4 << 20) } as Partial<V2Event> as V2Event;
  let events = 0;
  for (; watchers.size > 0; events++) poll.notify(event);
  equal(events, 9);
});

test('a key with very many levels is refused', async () => {
  const stage = new Stage();
  await stage.put('/a'.repeat(100));
  const client = stage.connect();
  await client.send(`PUT /v2/keys${'/a'.repeat(10_000)}?value=1`);
  match(client.received, /^HTTP\/1\.1 400 .*"errorCode":210.*at most 100 levels/s);
});

test('a body that breaks off is refused as by etcd, and changes nothing', async () => {
  const stage = new Stage();
  await stage.put('/a', 'old');
  for (const [rest, cause] of [
    ['Content-Length: 20\r\n\r\nvalue=ab', 'unexpected EOF'],
    ['Transfer-Encoding: chunked\r\n\r\n8\r\nvalue=ab\r\nzz\r\n', 'invalid byte in chunk length'],
  ]) {
    const client = stage.connect();
    client.socket.push(
      `PUT /v2/keys/a HTTP/1.1\r\nHost: h\r\nContent-Type: application/x-www-form-urlencoded\r\n${rest}`,
    );
    client.socket.push(null);
    for (let i = 0; i < 5; i++) await nextTurn();
    match(client.received, new RegExp(`^HTTP/1\\.1 400 .*"errorCode":210.*"cause":"${cause}"`, 's'));
  }
  stage.few.settle();
  const reader = stage.connect();
  await reader.send('GET /v2/keys/a');
  match(reader.received, /"value":"old"/);
});

test('a large value may be escaped byte by byte', async () => {
  const stage = new Stage();
  const client = stage.connect();
  const body = `value=${encodeURIComponent('配'.repeat(330_000))}`;
  const headers = `Host: h\r\nContent-Type: application/x-www-form-urlencoded\r\nContent-Length: ${body.length}`;
  client.socket.push(`PUT /v2/keys/a HTTP/1.1\r\n${headers}\r\n\r\n${body}`);
  for (let i = 0; i < 100 && client.received === ''; i++) {
    stage.few.turn();
    await nextTurn();
  }
  match(client.received.slice(0, 100), /^HTTP\/1\.1 201 /);
});
