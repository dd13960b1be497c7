/**
 * Sends spans to an OpenTelemetry collector over plaintext gRPC.
 *
 *     const exporter = new TraceExporter({ address: 'localhost:4317', batch, log });
 *     exporter.add(span);
 *     await exporter.close();
 *
 * Callers never block. While the collector is unresponsive, a limited number of spans are buffered and the rest are
 * dropped. A warning is logged at most once a minute.
 */
import { fromBinary } from '@bufbuild/protobuf';
import { urlOf } from '../base/addresses/urls.js';
import type { Bytes } from '../base/bytes.js';
import { errorText } from '../base/error-text.js';
import type { Logger } from '../base/logger.js';
import { ExportTraceServiceResponseSchema } from '../gen/otlp/trace_pb.js';
import { type GrpcCode, grpcCode } from '../wire/grpc/service.js';
import type { Header } from '../wire/http2/hpack-encoder.js';
import type { Span } from '../wire/traces/span.js';
import { flushThreshold, type SpanBatch } from '../wire/traces/span-batch.js';
import { CallFailed, UnaryClient } from './unary.js';

export interface TraceExporterOptions {
  /** `host:port` of the collector. */
  readonly address: string;
  /** Sent with each request, as for a collector that requires a key. */
  readonly headers?: Readonly<Record<string, string>>;
  readonly batch: SpanBatch;
  readonly log: Logger;
  /** How long spans are batched before they are sent. */
  readonly sendIntervalMs?: number;
}

const path = '/opentelemetry.proto.collector.trace.v1.TraceService/Export';
/** The default of OpenTelemetry's libraries. */
const defaultSendIntervalMs = 5_000;
const dialTimeoutMs = 5_000;
const responseTimeoutMs = 10_000;
/** How long shutdown waits for the collector. */
const closeTimeoutMs = 1_000;
const reportIntervalMs = 60_000;

/** The errors after which OTLP lets a client send the same spans again. */
const transientCodes: readonly GrpcCode[] = [
  grpcCode.canceled,
  grpcCode.deadlineExceeded,
  grpcCode.aborted,
  grpcCode.outOfRange,
  grpcCode.unavailable,
  grpcCode.dataLoss,
];

interface SpanRequest {
  readonly message: Bytes;
  readonly spans: number;
}

export class TraceExporter {
  readonly #address: string;
  readonly #metadata: readonly Header[];
  readonly #batch: SpanBatch;
  readonly #log: Logger;
  readonly #timer: NodeJS.Timeout;
  #client: UnaryClient | undefined;
  /** The spans that have left the batch but are not delivered yet. */
  #request: SpanRequest | undefined;
  #sending: Promise<void> | undefined;
  /** A request is sent at once if the batch has this many spans. */
  #flushThreshold = flushThreshold;
  #reportedMs = Number.NEGATIVE_INFINITY;

  constructor({ address, headers = {}, batch, log, sendIntervalMs = defaultSendIntervalMs }: TraceExporterOptions) {
    this.#address = address;
    this.#metadata = Object.entries(headers).map(([name, value]) => ({ name: name.toLowerCase(), value }));
    this.#batch = batch;
    this.#log = log;
    this.#timer = setInterval(() => this.#send(), sendIntervalMs).unref();
  }

  add(span: Span): void {
    this.#batch.add(span);
    // After a failure, only the timer tries again.
    if (this.#batch.count >= this.#flushThreshold && this.#request === undefined) this.#send();
  }

  /** Flushes the remaining spans, with a short timeout. */
  async close(): Promise<void> {
    clearInterval(this.#timer);
    this.#flushThreshold = 1;
    this.#send();
    const timeout = new Promise((resolve) => setTimeout(resolve, closeTimeoutMs).unref());
    await Promise.race([this.#sending, timeout]);
    this.#client?.close();
  }

  #send(): void {
    this.#sending ??= this.#sendAll().finally(() => {
      this.#sending = undefined;
    });
  }

  async #sendAll(): Promise<void> {
    const batch = this.#batch;
    do {
      if (batch.count > 0) this.#request ??= { spans: batch.count, message: batch.take() };
      if (this.#request === undefined) return;
      const error = await this.#export(this.#request);
      if (error !== undefined || batch.dropped > 0) this.#report(error);
    } while (this.#request === undefined && batch.count >= this.#flushThreshold);
  }

  /** Sends spans to the collector. Returns the reason if it did not accept all of them. */
  async #export({ message, spans }: SpanRequest): Promise<string | undefined> {
    try {
      this.#client ??= await UnaryClient.dial(
        urlOf('http', this.#address),
        {},
        { dialTimeoutMs, metadata: this.#metadata },
      );
      const response = await this.#client.call(path, message, responseTimeoutMs);
      this.#request = undefined;
      const { partialSuccess } = fromBinary(ExportTraceServiceResponseSchema, response);
      this.#batch.dropped += Number(partialSuccess?.rejectedSpans ?? 0);
      return partialSuccess?.errorMessage || undefined;
    } catch (cause) {
      this.#client?.close();
      this.#client = undefined;
      if (cause instanceof CallFailed && !transientCodes.includes(cause.code)) {
        this.#request = undefined;
        this.#batch.dropped += spans;
      }
      return errorText(cause);
    }
  }

  #report(error: string | undefined): void {
    const nowMs = performance.now();
    if (nowMs - this.#reportedMs < reportIntervalMs) return;
    this.#reportedMs = nowMs;
    const { dropped } = this.#batch;
    this.#batch.dropped = 0;
    this.#log.warn('failed to send traces', { address: this.#address, 'dropped-spans': dropped, error });
  }
}
