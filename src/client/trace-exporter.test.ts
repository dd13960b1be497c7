// Proves: spans reach their collector over a real socket. One that is gone, hangs or refuses them costs only spans, of
// which the log tells, and gets spans again when it is back.
import { deepEqual, equal, match, ok } from 'node:assert/strict';
import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { test } from 'node:test';
import { Listener } from '../net/listener.js';
import { RecordingLogger } from '../server/fixtures/recording-logger.js';
import { TraceCollector } from '../server/fixtures/trace-collector.js';
import { createGrpcServer } from '../wire/grpc/server.js';
import type { GrpcCode, Method, Services } from '../wire/grpc/service.js';
import { Span } from '../wire/traces/span.js';
import { SpanBatch } from '../wire/traces/span-batch.js';
import { Tracer } from '../wire/traces/tracer.js';
import { TraceExporter } from './trace-exporter.js';

async function serve(services: Services, port = 0): Promise<{ readonly port: number; close(): Promise<void> }> {
  const listener = new Listener();
  const place = await listener.listen({ url: `http://127.0.0.1:${port}` });
  listener.serve({ grpc: createGrpcServer(services) });
  return { port: place.port, close: () => listener.close(0) };
}

function exporterTo(port: number) {
  const log = new RecordingLogger();
  const batch = new SpanBatch({}, { name: 'test', version: '' });
  const exporter = new TraceExporter({ address: `127.0.0.1:${port}`, batch, log, sendIntervalMs: 20 });
  const tracer = new Tracer({
    samplesPerMillion: 1_000_000,
    nowMs: () => performance.now(),
    randomBytes: (length) => new Uint8Array(length).fill(1),
    ended: (span) => exporter.add(span),
  });
  const addSpans = (count: number) => {
    const context = tracer.contextOf(undefined);
    ok(context !== undefined);
    for (let i = 0; i < count; i++) new Span(tracer, context, undefined, `span ${i}`, {}).end();
  };
  return { log, batch, exporter, addSpans };
}

async function until(isTrue: () => boolean): Promise<void> {
  while (!isTrue()) await new Promise((resolve) => setTimeout(resolve, 5));
}

test('spans arrive in batches, and the last ones when the exporter closes', async () => {
  const collector = new TraceCollector();
  const server = await serve(collector.services);
  const { exporter, addSpans, log } = exporterTo(server.port);
  addSpans(1);
  await until(() => collector.spans.length === 1);
  addSpans(1500);
  await exporter.close();
  equal(collector.spans.length, 1501);
  deepEqual(log.lines, []);
  await server.close();
});

test('a collector that is gone costs spans, and gets the next ones when it is back', async () => {
  const before = await serve(new Map());
  await before.close();
  const { exporter, addSpans, log, batch } = exporterTo(before.port);
  addSpans(1);
  await until(() => log.lines.length > 0);
  match(String(log.find('failed to send traces')?.error), /connection refused/);
  addSpans(5000);
  equal(batch.count + batch.dropped, 5000);
  equal(log.lines.length, 1);

  const collector = new TraceCollector();
  const after = await serve(collector.services, before.port);
  await until(() => collector.spans.length === 1 + 2048);
  await exporter.close();
  await after.close();
});

test('spans that the collector refuses are not sent again', async () => {
  let calls = 0;
  const server = await serve(
    new Map([
      [
        '/opentelemetry.proto.collector.trace.v1.TraceService/Export',
        {
          kind: 'unary' as const,
          message: (call) => {
            calls++;
            call.fail(3, 'no, thanks');
          },
        },
      ],
    ]) as Services,
  );
  const { exporter, addSpans, log } = exporterTo(server.port);
  addSpans(3);
  await until(() => log.lines.length > 0);
  const { error, 'dropped-spans': dropped } = log.find('failed to send traces') ?? {};
  deepEqual([error, dropped], ['no, thanks', 3]);
  await exporter.close();
  equal(calls, 1);
  await server.close();
});

test('a collector that hangs costs a limited number of spans in memory, and closing does not wait for it', async () => {
  const hanging = createServer();
  hanging.listen(0, '127.0.0.1');
  await once(hanging, 'listening');
  const { exporter, addSpans, batch } = exporterTo((hanging.address() as AddressInfo).port);
  addSpans(10_000);
  // One request is under way, and one batch waits.
  deepEqual([batch.count, batch.dropped], [2048, 10_000 - 2048 - 512]);
  await exporter.close();
  hanging.close();
});

test('spans are sent again after each error that OTLP calls retryable', async () => {
  const codes: GrpcCode[] = [1, 4, 10, 11, 14, 15];
  const collector = new TraceCollector();
  const failingFirst = (method: Method): Method => ({
    kind: 'unary',
    message(call, ...request) {
      const code = codes.pop();
      if (code === undefined) method.message(call, ...request);
      else call.fail(code, 'later');
    },
  });
  const server = await serve(new Map([...collector.services].map(([path, method]) => [path, failingFirst(method)])));
  const { exporter, addSpans, batch, log } = exporterTo(server.port);
  addSpans(1);
  await until(
    () => collector.spans.length + batch.dropped > 0 || Boolean(log.find('failed to send traces')?.['dropped-spans']),
  );
  await exporter.close();
  await server.close();
  equal(collector.spans.length, 1);
});
