/** Sets up distributed tracing from the options. */
import { getRandomValues } from 'node:crypto';
import type { Bytes } from '../../../base/bytes.js';
import type { Logger } from '../../../base/logger.js';
import { preciseWallClock } from '../../../base/timers/wall-clock.js';
import { productVersion } from '../../../base/version.js';
import { TraceExporter } from '../../../client/trace-exporter.js';
import { SpanBatch } from '../../../wire/traces/span-batch.js';
import { Tracer } from '../../../wire/traces/tracer.js';
import type { Config } from '../options.js';
import { readOtelVariables } from './otel-variables.js';

type TracingConfig = Pick<Config, 'enableDistributedTracing' | (keyof Config & `distributedTracing${string}`)>;

export interface Tracing {
  readonly tracer: Tracer;
  /** Flushes the remaining spans. */
  close(): Promise<void>;
}

/** Returns undefined if tracing is off. */
export function tracingOf(config: TracingConfig, log: Logger, env = process.env): Tracing | undefined {
  if (!config.enableDistributedTracing) return undefined;
  const { distributedTracingServiceName: name, distributedTracingInstanceId: id } = config;
  const { headers, resource: attributes } = readOtelVariables(env, log);
  const resource = { ...attributes, 'service.name': name, ...(id !== '' && { 'service.instance.id': id }) };
  const batch = new SpanBatch(resource, { name: 'quorate', version: productVersion });
  const exporter = new TraceExporter({ address: config.distributedTracingAddress, headers, batch, log });
  const tracer = new Tracer({
    samplesPerMillion: config.distributedTracingSamplingRate,
    nowMs: preciseWallClock(Date, performance),
    randomBytes: pooledRandomBytes(),
    ended: (span) => exporter.add(span),
  });
  log.info('distributed tracing setup enabled');
  return { tracer, close: () => exporter.close() };
}

/** Returns a buffered source of random bytes, because a system call per ID would cost as much as the span itself. */
function pooledRandomBytes(): (length: number) => Bytes {
  const pool = new Uint8Array(4096);
  let at = pool.length;
  return (length) => {
    if (at + length > pool.length) {
      getRandomValues(pool);
      at = 0;
    }
    at += length;
    return pool.slice(at - length, at);
  };
}
