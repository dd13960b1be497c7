// Proves: a collector gets the headers and attributes in OpenTelemetry's variables, and nothing is ignored silently.
import { deepEqual, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { Listener } from '../../../net/listener.js';
import { RecordingLogger } from '../../../server/fixtures/recording-logger.js';
import { TraceCollector } from '../../../server/fixtures/trace-collector.js';
import { createGrpcServer } from '../../../wire/grpc/server.js';
import { Span } from '../../../wire/traces/span.js';
import { readOtelVariables } from './otel-variables.js';
import { tracingOf } from './tracing.js';

test('headers and attributes reach the collector, and flags win', async (t) => {
  const collector = new TraceCollector();
  const listener = new Listener();
  const { port } = await listener.listen({ url: 'http://127.0.0.1:0' });
  t.after(() => listener.close(0));
  listener.serve({ grpc: createGrpcServer(collector.services) });
  const config = {
    enableDistributedTracing: true,
    distributedTracingAddress: `127.0.0.1:${port}`,
    distributedTracingServiceName: 'etcd',
    distributedTracingInstanceId: '',
    distributedTracingSamplingRate: 1_000_000,
  };
  const tracing = tracingOf(config, new RecordingLogger(), {
    OTEL_EXPORTER_OTLP_HEADERS: 'Authorization=Basic%20YQ==',
    OTEL_RESOURCE_ATTRIBUTES: 'site = north%2C1, service.name=other',
  });
  const context = tracing?.tracer.contextOf(undefined);
  ok(tracing && context);
  new Span(tracing.tracer, context, undefined, 'span', {}).end();
  await tracing.close();
  deepEqual(collector.authorizations, ['Basic YQ==']);
  const attributes = collector.received[0]?.resource?.attributes.map(
    ({ key, value }) => `${key} ${value?.value.value}`,
  );
  deepEqual(attributes, ['site north,1', 'service.name etcd']);
});

test('what is ignored is logged, without its value', () => {
  const log = new RecordingLogger();
  const env = {
    OTEL_EXPORTER_OTLP_HEADERS: 'general=1',
    OTEL_EXPORTER_OTLP_TRACES_HEADERS: 'secret,a=secret%0A,b=secret%,te=secret,c=1,',
    OTEL_BSP_SCHEDULE_DELAY: 'secret',
  };
  deepEqual(readOtelVariables(env, log), { headers: { c: '1' }, resource: {} });
  deepEqual([log.lines.length, JSON.stringify(log.lines).includes('secret')], [5, false]);
});
