/** `node shop.js` handles one order, and sends its trace to the collector at `$OTEL_EXPORTER_OTLP_ENDPOINT`. */
import { context, propagation, trace } from '@opentelemetry/api';
import { AsyncLocalStorageContextManager } from '@opentelemetry/context-async-hooks';
import { W3CTraceContextPropagator } from '@opentelemetry/core';
import { OTLPTraceExporter } from '@opentelemetry/exporter-trace-otlp-grpc';
import { resourceFromAttributes } from '@opentelemetry/resources';
import { BatchSpanProcessor, TracerProvider } from '@opentelemetry/sdk-trace';
import { connect } from 'quorate/client';
import './trace-etcd.js';

const provider = new TracerProvider({
  resource: resourceFromAttributes({ 'service.name': 'shop' }),
  spanProcessors: [new BatchSpanProcessor({ exporter: new OTLPTraceExporter() })],
});
trace.setGlobalTracerProvider(provider);
context.setGlobalContextManager(new AsyncLocalStorageContextManager());
propagation.setGlobalPropagator(new W3CTraceContextPropagator());

const etcd = connect(process.env.ETCD ?? 'http://127.0.0.1:2379');

await trace.getTracer('shop').startActiveSpan('order', async (span) => {
  const { revision } = await etcd.put('orders/7', 'paid');
  // This revision does not exist yet, so the trace also shows a call that fails.
  await etcd.get('orders/7', { revision: revision + 1000 }).catch((error) => console.log(error.message));
  span.end();
  console.log(`trace ${span.spanContext().traceId}`);
});

await etcd.close();
await provider.shutdown();
