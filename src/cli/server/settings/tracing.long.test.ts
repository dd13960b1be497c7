// Proves: the program sends the traces of its clients to the configured collector, and begins none of its own by default.
import { deepEqual, equal } from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { create, toBinary } from '@bufbuild/protobuf';
import { utf8 } from '../../../base/bytes.js';
import { PutRequestSchema } from '../../../gen/etcdserverpb/rpc_pb.js';
import { Listener } from '../../../net/listener.js';
import { TraceCollector } from '../../../server/fixtures/trace-collector.js';
import { CallHead } from '../../../wire/grpc/client.js';
import { createGrpcServer } from '../../../wire/grpc/server.js';
import { Program } from '../../fixtures/launched-program.js';

test('the traces of clients reach the collector', async () => {
  const collector = new TraceCollector();
  const listener = new Listener();
  const { port } = await listener.listen({ url: 'http://127.0.0.1:0' });
  listener.serve({ grpc: createGrpcServer(collector.services) });
  const dir = mkdtempSync(join(tmpdir(), 'quorate-tracing-'));
  const program = new Program(dir, [
    '--enable-distributed-tracing',
    `--distributed-tracing-address=localhost:${port}`,
    '--distributed-tracing-instance-id=m1',
  ]);
  const client = await program.dial();
  const put = '/etcdserverpb.KV/Put';
  const request = toBinary(PutRequestSchema, create(PutRequestSchema, { key: utf8('a') }));
  await client.call(put, request);
  const parentId = 'b7ad6b7169203331';
  const traceparent = `00-0af7651916cd43dd8448eb211c80319c-${parentId}-01`;
  const head = new CallHead(put, 'localhost', { metadata: [{ name: 'traceparent', value: traceparent }] });
  await new Promise<void>((resolve) => {
    client.connection.call(head, request, { message() {}, ended: () => resolve() });
  });
  client.close();
  // A program that stops gives its collector only a second.
  while (collector.spans.length < 2) await new Promise((resolve) => setTimeout(resolve, 20));
  await program.stop();
  await listener.close(0);
  rmSync(dir, { recursive: true });

  const names = collector.received[0]?.resource?.attributes.map(({ key, value }) => [key, value?.value.value]);
  deepEqual(names, [
    ['service.name', 'etcd'],
    ['service.instance.id', 'm1'],
  ]);
  const { spans } = collector;
  deepEqual(
    spans.map(({ name }) => name),
    ['put', 'etcdserverpb.KV/Put'],
  );
  equal(Buffer.from(spans[1]?.parentSpanId ?? []).toString('hex'), parentId);
  deepEqual(spans[0]?.parentSpanId, spans[1]?.spanId);
});
