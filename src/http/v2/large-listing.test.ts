// Proves: a large listing is written in slices, as fast as its client reads, and shows the store at one moment. No write
// waits for it, and what is kept for it is limited.

import { deepEqual, equal, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { type Bytes, concatBytes, text } from '../../base/bytes.js';
import { runTasks } from '../../base/fixtures/run-tasks.js';
import { TaskQueue } from '../../base/tasks/task-queue.js';
import { MemoryCluster } from '../../server/fixtures/memory-cluster.js';
import { MemoryServers } from '../../server/fixtures/memory-servers.js';
import { requestV2, serveV2 } from '../../server/fixtures/v2-member.js';
import { retainedBytesHigh } from '../../v2/listings.js';
import { Exchange, type Serve } from '../exchange.js';

const count = 5000;

test('a write does not wait for a listing, and is not in it', () => {
  const few = new MemoryCluster(1, { servesV2: true });
  const member = few.untilLeader();
  const taskQueue = new TaskQueue();
  const serve = serveV2(member, taskQueue);
  const order: string[] = [];
  const send = (name: string, method: string, target: string) =>
    requestV2(serve, method, `/keys${target}`, { onResponse: () => order.push(name) });
  const turn = () => {
    few.turn();
    runTasks(taskQueue, few.nowMs);
  };
  for (let i = 0; i < count; i++) send('fill', 'PUT', `/d${i % 7}/${i}?value=1`);
  few.until(() => order.length === count, 'all keys');
  order.length = 0;

  const all = '/?recursive=true&sorted=true';
  const first = send('first', 'GET', all);
  turn();
  const write = send('write', 'PUT', '/late?value=1');
  for (let i = 0; i < 2; i++) turn();
  const second = send('second', 'GET', all);
  const small = send('small', 'GET', '/d1/1');
  let turns = 0;
  for (; order.length < 4 && turns < 100; turns++) turn();

  deepEqual(order, ['write', 'small', 'first', 'second']);
  ok(turns > 2, `${turns} turns`);
  equal(JSON.parse(requestV2(serve, 'GET', '/stats/store').body).getsSuccess, 3, 'each is counted once');
  const keysIn = (body: string) => JSON.parse(body).node.nodes.map(({ key }: { key: string }) => key);
  const directories = ['/d0', '/d1', '/d2', '/d3', '/d4', '/d5', '/d6'];
  deepEqual(keysIn(first.body), directories);
  deepEqual(keysIn(second.body), [...directories, '/late']);
  equal(first.body.match(/"value"/g)?.length, count);
  ok(write.body.includes('"key":"/late"') && small.body.includes('"key":"/d1/1"'));
});

test('a few large values are listed in slices, too', () => {
  const few = new MemoryCluster(1, { servesV2: true });
  const taskQueue = new TaskQueue();
  const serve = serveV2(few.untilLeader(), taskQueue);
  const writes = Array.from({ length: 10 }, (_, i) =>
    requestV2(serve, 'PUT', `/keys/d/${i}?value=${'<'.repeat(100_000)}`),
  );
  few.until(() => writes.every(({ status }) => status === 201), 'all keys');
  const listing = requestV2(serve, 'GET', '/keys/d');
  let turns = 0;
  for (; taskQueue.hasActiveTasks; turns++) runTasks(taskQueue, few.nowMs);
  ok(turns >= writes.length, `${turns} turns`);
  equal(JSON.parse(listing.body).node.nodes.length, writes.length);
});

/** A client that has room for one piece, and then only when the test says so. */
class SlowClient extends Exchange {
  readonly pieces: Bytes[] = [];
  readonly #receiver;
  ended = false;
  writable = true;
  isCutOff = false;

  constructor(serve: Serve, path: string) {
    super({ method: 'GET', path, query: '', headers: {}, host: '', secure: false }, 0);
    this.#receiver = serve(this);
    this.#receiver.received?.();
  }

  read(): void {
    this.writable = true;
    this.#receiver.drained?.();
  }

  write(bytes: Bytes): void {
    this.pieces.push(bytes);
    this.writable = false;
  }

  end(): void {
    this.ended = true;
  }

  abort(): void {
    this.ended = this.isCutOff = true;
  }

  protected writeHead(): void {}
  pause(): void {}
  resume(): void {}
}

function slowlyListed() {
  const few = new MemoryCluster(1, { servesV2: true });
  const member = few.untilLeader();
  const taskQueue = new TaskQueue();
  const serve = serveV2(member, taskQueue);
  const send = (method: string, target: string) => {
    const response = requestV2(serve, method, `/keys${target}`);
    few.until(() => response.status !== 0, 'the answer');
  };
  for (let i = 0; i < 3; i++) send('PUT', `/d/${i}?value=${String(i).repeat(300_000)}`);
  return { client: new SlowClient(serve, '/v2/keys/d'), taskQueue, send, listings: member.assembled.v2.listings };
}

test('a client that does not read gets one piece, and later the rest as it was', () => {
  const { client, taskQueue, send, listings } = slowlyListed();
  for (let second = 0; second < 10; second++) runTasks(taskQueue, 1000 * second);
  equal(client.pieces.length, 1);
  ok(concatBytes(client.pieces).length < 200_000);
  send('PUT', '/d/1?value=new');
  send('DELETE', '/d?recursive=true');
  while (!client.ended) {
    client.read();
    runTasks(taskQueue, 10_000);
  }
  const { nodes } = JSON.parse(text(concatBytes(client.pieces))).node;
  ok(['0', '1', '2'].every((digit, at) => nodes[at].value === digit.repeat(300_000)));
  equal(listings.retainedBytes, 0);
  ok(!taskQueue.hasActiveTasks);
});

test('a client that has stopped reading is cut off when much is kept, and one that has left is forgotten', () => {
  for (const hasLeft of [false, true]) {
    const { client, taskQueue, send, listings } = slowlyListed();
    send('PUT', '/d/2?value=new');
    client.ended = hasLeft;
    listings.retainedBytes += retainedBytesHigh;
    runTasks(taskQueue, 0);
    equal(client.isCutOff, false);
    runTasks(taskQueue, 1000);
    equal(client.isCutOff, !hasLeft);
    equal(listings.retainedBytes, retainedBytesHigh);
    ok(!taskQueue.hasActiveTasks);
  }
});

test('a listing is cut off when its client loses the permission', () => {
  const servers = new MemoryServers(1, { servesV2: true });
  const taskQueue = new TaskQueue();
  const serve = serveV2(servers.untilLeader(), taskQueue);
  const written = requestV2(serve, 'PUT', `/keys/a?value=${'x'.repeat(300_000)}`);
  servers.until(() => written.status === 201, 'the key');
  const client = new SlowClient(serve, '/v2/keys/a');
  servers.enableAuth();
  client.read();
  runTasks(taskQueue, 0);
  deepEqual([client.pieces.length, client.isCutOff], [1, true]);
});
