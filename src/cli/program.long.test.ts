// Proves: the installed program serves, logs etcd's messages in etcd's order, ends by its signal, and refuses an
// impossible start with a one-line error.
import { deepEqual, equal, match, ok } from 'node:assert/strict';
import { once } from 'node:events';
import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { create, fromBinary, toBinary } from '@bufbuild/protobuf';
import { text, utf8 } from '../base/bytes.js';
import { PutRequestSchema, RangeRequestSchema, RangeResponseSchema } from '../gen/etcdserverpb/rpc_pb.js';
import { anyPort, Program } from './fixtures/launched-program.js';

const commonStart = [
  'bootstrap successfully',
  'kvstore restored',
  'starting etcd server',
  'now serving peer/client/metrics',
  'serving metrics',
  'serving peer traffic',
];
const firstStart = [
  'configuring peer listeners',
  'configuring client listeners',
  'starting an etcd server',
  'opened backend db',
  'starting local member',
  ...commonStart,
  'added member',
  'setting up initial cluster version using v3 API',
  'published local member to cluster through raft',
  'ready to serve client requests',
  'serving client traffic insecurely; this is strongly discouraged!',
];
const restart = [
  'server has already been initialized',
  'opened backend db',
  'restarting local member',
  ...commonStart,
  'published local member to cluster through raft',
  'ready to serve client requests',
];
const shutdown = [
  'received signal; shutting down',
  'closing etcd server',
  'skipped leadership transfer for single voting member cluster',
  'closed etcd server',
];

describe('the program', { concurrency: true }, () => {
  let dir = '';
  before(() => {
    dir = mkdtempSync(join(tmpdir(), 'quorate-program-'));
  });
  after(() => {
    // A process left behind by a failed test would keep the test run from ending.
    for (const { child } of Program.all) child.kill('SIGKILL');
    rmSync(dir, { recursive: true, force: true });
  });

  test('it starts, serves, ends by its signal, and starts again on the same data', async () => {
    const data = join(dir, 'life');
    const put = toBinary(PutRequestSchema, create(PutRequestSchema, { key: utf8('a'), value: utf8('1') }));
    const range = toBinary(RangeRequestSchema, create(RangeRequestSchema, { key: utf8('a') }));
    {
      const first = new Program(data, [`--listen-metrics-urls=${anyPort}`]);
      using client = await first.dial();
      await client.call('/etcdserverpb.KV/Put', put);
      deepEqual(await first.stop(), [null, 'SIGTERM']);
      deepEqual(first.order([...firstStart, ...shutdown]), [...firstStart, ...shutdown]);
    }
    const second = new Program(data, [`--listen-metrics-urls=${anyPort}`]);
    using client = await second.dial();
    const { kvs } = fromBinary(RangeResponseSchema, await client.call('/etcdserverpb.KV/Range', range));
    equal(text(kvs[0]?.value ?? utf8('nothing')), '1');
    deepEqual(await second.stop(), [null, 'SIGTERM']);
    deepEqual(second.order(restart), restart);
  });

  test('a busy port stops the program before anything is written', async () => {
    const server = createServer().listen(0, '127.0.0.1');
    await once(server, 'listening');
    const address = server.address();
    const port = typeof address === 'object' ? address?.port : 0;
    const program = new Program(join(dir, 'busy'), [`--listen-client-urls=http://127.0.0.1:${port}`]);
    deepEqual(await program.ended, [1, null]);
    server.close();
    const { level, error } = program.lines.at(-1) ?? {};
    deepEqual([level, error], ['fatal', `listen tcp 127.0.0.1:${port}: bind: address already in use`]);
  });

  test('without its certificate, the port for clients is not opened, and nothing is written', async () => {
    const data = join(dir, 'uncertified');
    const files = ['--cert-file=none.crt', '--key-file=none.key'];
    const program = new Program(data, ['--listen-client-urls=https://127.0.0.1:0', ...files]);
    deepEqual(await program.ended, [1, null]);
    const { level, msg, error } = program.lines.at(-1) ?? {};
    deepEqual([level, msg, error], ['fatal', 'listener failed', 'open none.crt: no such file or directory']);
    equal(existsSync(join(data, 'member', 'wal')), false);
  });

  test('a data directory that cannot be created is refused', async () => {
    const file = join(dir, 'file');
    writeFileSync(file, '');
    const program = new Program(join(file, 'data'));
    deepEqual(await program.ended, [1, null]);
    match(program.lines.at(-1)?.error ?? '', /^(mkdir|readdirent) .*: not a directory$/);
  });

  test('a log with a changed byte is neither served nor truncated', async () => {
    const data = join(dir, 'damage');
    const first = new Program(data);
    {
      using client = await first.dial();
      for (let i = 0; i < 50; i++) {
        const request = create(PutRequestSchema, { key: utf8('key'), value: new Uint8Array(100).fill(65) });
        await client.call('/etcdserverpb.KV/Put', toBinary(PutRequestSchema, request));
      }
    }
    await first.stop();
    const folder = join(data, 'member', 'wal');
    const [name = ''] = readdirSync(folder).sort();
    const file = join(folder, name);
    const bytes = readFileSync(file);
    const at = 4096;
    bytes[at] = (bytes[at] as number) ^ 1;
    writeFileSync(file, bytes);
    const program = new Program(data);
    deepEqual(await program.ended, [1, null]);
    const { level, error = '' } = program.lines.at(-1) ?? {};
    equal(level, 'fatal');
    ok(error.includes(name), error);
    match(error, /at position: \d+; .*alone, restore a backup/);
    deepEqual(readFileSync(file), bytes);
  });

  test('the data directory of a Go etcd with a damaged database is refused by name', async () => {
    const data = join(dir, 'go');
    const first = new Program(data, ['--snapshot-count=10']);
    {
      using client = await first.dial();
      const put = toBinary(PutRequestSchema, create(PutRequestSchema, { key: utf8('a') }));
      for (let i = 0; i < 30; i++) await client.call('/etcdserverpb.KV/Put', put);
      await first.line('saved snapshot to disk');
    }
    await first.stop();
    // A Go etcd has a log of the same format, and a database where Quorate keeps its values.
    const snap = join(data, 'member', 'snap');
    rmSync(join(snap, 'values'), { recursive: true });
    writeFileSync(join(snap, 'db'), '');
    for (const time of ['first', 'again']) {
      const program = new Program(data);
      deepEqual(await program.ended, [1, null], time);
      const last = program.lines.at(-1);
      equal(last?.level, 'fatal', time);
      match(String(last.error), /member\/snap\/db: .*restore a backup/);
    }
  });

  test('a start defragments only above the threshold, a request always does', async () => {
    const program = new Program(join(dir, 'defragment'), ['--bootstrap-defrag-threshold-megabytes=1000']);
    await program.line('Skipping defragmentation');
    using client = await program.dial();
    await client.call('/etcdserverpb.Maintenance/Defragment', new Uint8Array());
    const lines = ['starting defragment', 'defragmenting', 'finished defragmenting directory', 'finished defragment'];
    await program.line('finished defragment');
    deepEqual(program.order(lines), lines);
    await program.stop();
  });

  test('limits on requests and streams take effect on the wire', async () => {
    const program = new Program(join(dir, 'limits'), ['--max-request-bytes=1000', '--max-concurrent-streams=7']);
    using client = await program.dial();
    const put = (bytes: number) => {
      const request = create(PutRequestSchema, { key: utf8('key'), value: new Uint8Array(bytes) });
      return client.call('/etcdserverpb.KV/Put', toBinary(PutRequestSchema, request)).then(
        () => 'put',
        (cause: Error) => cause.message,
      );
    };
    equal(await put(900), 'put');
    equal(await put(1001), 'etcdserver: request is too large');
    equal(await put(600_000), 'grpc: received message larger than max (600009 vs. 525288)');
    equal(client.connection.http2.peer.streamsMax, 7);
    await program.stop();
  });
});
