// Proves: connections never use up the descriptors reserved for files. A port over its share closes the connection that
// was silent longest, then the newest. Health probes are answered even if clients hold all slots. The log reports it
// once a minute.
import { deepEqual, equal, match, rejects, throws } from 'node:assert/strict';
import { once } from 'node:events';
import { Agent, request } from 'node:https';
import { connect } from 'node:net';
import { test } from 'node:test';
import { type Fields, silentLogger } from '../base/logger.js';
import { ClientCounters } from '../base/metrics/counters.js';
import { Dialer } from '../client/connection.js';
import { bodiless } from '../http/exchange.js';
import { createGrpcServer } from '../wire/grpc/server.js';
import { ConnectionLimiter, createLimiters } from './connection-limiter.js';
import { listenerWith, ofServer, open, serve, trusting } from './fixtures/tls-files.js';
import { Http1Server, http1Limits } from './http1/server.js';
import { Listener } from './listener.js';

class FakeSocket {
  destroyed = false;
  #closed = () => {};

  constructor(public bytesRead = 0) {}

  once(_event: string, closed: () => void): this {
    this.#closed = closed;
    return this;
  }

  destroy(): this {
    this.destroyed = true;
    this.#closed();
    return this;
  }
}

const places = (all: readonly FakeSocket[]) => all.map(({ destroyed }) => (destroyed ? '-' : 'o')).join('');

function came(connections: ConnectionLimiter, bytesRead: readonly number[]): FakeSocket[] {
  return bytesRead.map((bytes) => {
    const socket = new FakeSocket(bytes);
    connections.admit(socket);
    return socket;
  });
}

test('the connection that was silent longest is closed first, then the newest', () => {
  const connections = new ConnectionLimiter(
    () => 4,
    0,
    () => {},
  );
  const first = came(connections, [1, 0, 1, 0]);
  const next = came(connections, [1]);
  equal(places([...first, ...next]), 'o-ooo');
  const last = came(connections, [1, 1, 1]);
  equal(places([...first, ...next, ...last]), 'o-o-oo--');
  first[0]?.destroy();
  equal(places(came(connections, [0, 1])), '-o');
});

test('health probes are answered when callers hold all slots, and further callers are closed', async () => {
  let closed = 0;
  const connections = new ConnectionLimiter(
    () => 2,
    1,
    () => closed++,
  );
  const listener = new Listener({ connections });
  listener.serve({
    grpc: createGrpcServer(new Map()),
    http1: new Http1Server(
      bodiless((_, respond) => respond({ status: 200, headers: {}, body: 'healthy' })),
      http1Limits(1000),
    ),
  });
  const { port } = await listener.listen({ url: 'http://127.0.0.1:0' });
  const silent = connect(port, '127.0.0.1');
  await once(silent, 'connect');
  const evicted = once(silent, 'close');
  const dialer = new Dialer();
  await dialer.dial({ port });
  // The second caller replaces the silent connection. The third finds no room.
  await dialer.dial({ port });
  await evicted;
  await rejects(dialer.dial({ port }));
  const response = await fetch(`http://127.0.0.1:${port}/health`, { headers: { connection: 'close' } });
  equal(await response.text(), 'healthy');
  equal(closed, 2);
  dialer.close();
  await listener.close(0);
});

test('open files reduce the share of clients, and the log reports closed connections once a minute', () => {
  const logged: [string, Fields | undefined][] = [];
  const log = {
    ...silentLogger,
    warn: (line: string, fields?: Fields) => logged.push([line, fields]),
    error() {},
    info() {},
  };
  const counters = new ClientCounters();
  let [files, nowMs] = [0, 0];
  const shares = {
    files: () => files,
    counters,
    log: { ...log, debug() {}, named: () => silentLogger },
    nowMs: () => nowMs,
  };
  const { clients, others } = createLimiters({ ...shares, limit: 158 });
  const open = came(clients, Array(40).fill(1));
  equal(places(open).lastIndexOf('o') + 1, 7 + 16);
  equal(places(came(others, Array(40).fill(1))).lastIndexOf('o') + 1, 1 + 34);
  open[0]?.destroy();
  files = 8;
  nowMs = 60_000;
  equal(places(came(clients, [1])), '-');
  equal(counters.connectionsRejected, 17 + 5 + 1);
  deepEqual(
    logged.map(([, fields]) => Object.values(fields ?? {})[0]),
    [1, 22],
  );
  match(logged[0]?.[0] ?? '', /file descriptors/);
  throws(() => createLimiters({ ...shares, limit: 150 }), /too low/);
});

test('memory limits connections too, other hosts still get in, and the greediest host gives back what is needed', () => {
  const logged: string[] = [];
  const log = { ...silentLogger, warn: (line: string) => logged.push(line) };
  let bytes = 64 * 96 * 1024;
  const shares = { limit: 10_000, files: () => 0, counters: new ClientCounters(), log, nowMs: () => 0 };
  const { clients, others, enforceMemoryLimit } = createLimiters({
    ...shares,
    memoryBytes: () => bytes,
    isSecure: true,
  });
  const connectFrom = (remoteAddress: string) => {
    const socket = Object.assign(new FakeSocket(1), { remoteAddress });
    clients.admit(socket);
    if (!socket.destroyed) clients.admitPermanently(socket);
    return socket;
  };
  for (let i = 0; i < 100; i++) connectFrom('leaking');
  equal(clients.count, 56);
  match(logged.join(), /memory limit/);
  const [other, probe] = [connectFrom('other'), came(clients, [1])];
  equal(places([other, ...probe, ...came(others, [1])]), 'ooo');
  bytes /= 4;
  enforceMemoryLimit();
  deepEqual([clients.count, places([other, ...probe])], [14, 'oo']);
  const spacious = createLimiters({ ...shares, limit: 158, memoryBytes: () => 2 ** 30 });
  equal(places(came(spacious.clients, Array(40).fill(1))).lastIndexOf('o') + 1, 7 + 16);
});

test('an HTTPS connection stays open after a large request, and is charged no more for it', async (t) => {
  const deps = { limit: 0, files: () => 0, counters: new ClientCounters(), log: silentLogger, nowMs: () => 0 };
  const { clients, clientBytes } = createLimiters({ ...deps, isSecure: true, memoryBytes: () => 4 << 20 });
  const listener = listenerWith({ connections: clients });
  const url = await open(listener, 'https', ofServer);
  listener.serve({ http1: new Http1Server(serve, http1Limits(1 << 20)) });
  const [first, second] = [0, 1].map(() => new Agent({ ...trusting, keepAlive: true }));
  t.after(() => [first?.destroy(), second?.destroy()]);
  const post = async (agent: Agent | undefined, bytes: number) => {
    const [response] = await once(request(url, { method: 'POST', agent }).end(Buffer.alloc(bytes)), 'response');
    await response.toArray();
    return `${response.statusCode} ${response.headers.connection ?? 'open'}`;
  };
  for (let count = 0; count < 10; count++) equal(await post(first, 4000), '200 open');
  equal(clientBytes(), 144 << 10);
  deepEqual([await post(second, 100_000), await post(first, 100_000)], ['200 open', '200 open']);
  equal(clientBytes(), 288 << 10);
  equal(deps.counters.connectionsRejected, 0);
});
