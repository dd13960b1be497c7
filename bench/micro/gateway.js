/**
 * `node bench/micro/gateway.js`: what the JSON gateway and the HTTP/1.1 server add to a put and a get, in CPU time.
 *
 * No sockets take part. The requests of a client go into its connection one by one, and the response is what it would
 * write. The methods behind the gateway always send the same response.
 */
import { join } from 'node:path';
import { create, toBinary } from '@bufbuild/protobuf';
import { root } from '../../tools/run.js';

const load = (path) => import(join(root, 'dist', path));
const { ClientCounters } = await load('base/metrics/counters.js');
const { silentLogger } = await load('base/logger.js');
const { PutResponseSchema, RangeResponseSchema } = await load('gen/etcdserverpb/rpc_pb.js');
const { Gateway } = await load('http/json/gateway.js');
const { withAccess } = await load('http/access.js');
const { portRouter } = await load('http/router.js');
const { Http1Server, http1Limits } = await load('net/http1/server.js');
const { Turn } = await load('net/turn.js');

const requests = 200_000;
const rounds = 5;
const base64 = (text) => Buffer.from(text).toString('base64');
const key = base64('key000012345');
const value = base64('x'.repeat(256));

const header = { clusterId: 0xcdf818194e3a8c32n, memberId: 0x8e9e05c52164694dn, revision: 54_889n, raftTerm: 2n };
const kv = {
  key: Buffer.from(key, 'base64'),
  createRevision: 701n,
  modRevision: 54_001n,
  version: 3n,
  value: Buffer.from(value, 'base64'),
};
const encoded = (schema, message) => toBinary(schema, create(schema, message));
const answers = {
  '/etcdserverpb.KV/Put': encoded(PutResponseSchema, { header }),
  '/etcdserverpb.KV/Range': encoded(RangeResponseSchema, { header, kvs: [kv], count: 1n }),
};

/** What the HTTP/1.1 connection uses of a socket. */
class Socket {
  destroyed = false;
  writableLength = 0;
  written = 0;
  received = () => {};

  on(event, callback) {
    if (event === 'data') this.received = callback;
  }

  write(bytes) {
    this.written += bytes.length;
    this.last = bytes;
  }

  isPaused = () => false;
  cork() {}
  uncork() {}
  end() {}
}

const answering = ([path, answer]) => [path, { kind: 'unary', message: (call) => call.reply(answer) }];
const clock = () => performance.now();
const gateway = new Gateway(new Map(Object.entries(answers).map(answering)), {
  counters: new Map(),
  traffic: new ClientCounters(),
  messageBytesMax: 1 << 20,
  slow: { longerThanMs: Number.POSITIVE_INFINITY, clock, onSlow() {} },
  guard: { isOpen: true },
});
const routes = new Map([['/v3/', gateway.serve]]);
const serve = withAccess({ cors: [], hostWhitelist: [] }, silentLogger, portRouter('client', routes));
const turn = new Turn();
const server = new Http1Server(serve, http1Limits(1.5 * 2 ** 20), turn);

function measure(name, path, bodies) {
  const socket = new Socket();
  server.connect(socket);
  const asked = bodies.map((body) =>
    Buffer.from(`POST ${path} HTTP/1.1\r\nHost: 127.0.0.1:2379\r\nContent-Length: ${body.length}\r\n\r\n${body}`),
  );
  let best = Number.POSITIVE_INFINITY;
  for (let round = 0; round < rounds; round++) {
    const began = process.cpuUsage();
    for (let i = 0; i < requests; i++) {
      socket.received(asked[i % asked.length]);
      turn.settle();
    }
    const { user, system } = process.cpuUsage(began);
    best = Math.min(best, (user + system) / requests);
  }
  if (process.argv.includes('--show')) console.log(socket.last.toString());
  console.log(`${name.padEnd(40)} ${best.toFixed(2)} us`);
}

measure('put', '/v3/kv/put', [`{"key":"${key}","value":"${value}"}`]);
measure('get', '/v3/kv/range', [`{"key":"${key}"}`]);
const lengths = [1, 20, 100, 400].map((length) => `{"key":"${key}","value":"${base64('x'.repeat(length))}"}`);
measure('put, values of four lengths', '/v3/kv/put', lengths);
process.exit();
