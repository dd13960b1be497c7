/** Gives each call of every client in this process a span. Import it once. */
import { tracingChannel } from 'node:diagnostics_channel';
import { context, propagation, SpanKind, SpanStatusCode, trace } from '@opentelemetry/api';

const tracer = trace.getTracer('quorate/client');
const spans = new WeakMap();

tracingChannel('quorate:client:call').subscribe({
  start(call) {
    // All watches of a client share one stream, and so do its leases, so a stream belongs to no single trace.
    if (call.stream) return;
    const span = tracer.startSpan(`${call.service}/${call.method}`, {
      kind: SpanKind.CLIENT,
      attributes: {
        'rpc.system': 'grpc',
        'rpc.service': call.service,
        'rpc.method': call.method,
        'etcd.key': call.key,
      },
    });
    spans.set(call, span);
    // The header `traceparent` makes the member's spans children of this one.
    propagation.inject(trace.setSpan(context.active(), span), call.headers);
  },
  error(call) {
    spans.get(call)?.setStatus({ code: SpanStatusCode.ERROR, message: call.error.message });
  },
  asyncEnd(call) {
    spans.get(call)?.end();
  },
});
