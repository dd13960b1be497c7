/** Encoded spans that wait for export. Beyond a limit on their number and size, spans are dropped and counted. */
import type { Bytes } from '../../base/bytes.js';
import { Writer } from '../proto/writer.js';
import type { Attributes, Span } from './span.js';
import { writeAttributes, writeSpan } from './span-writer.js';

/** The queue limit. It and `flushThreshold` are the OpenTelemetry SDK's defaults. */
const spansMax = 2048;
/** A batch with this many spans should be sent without waiting for more. */
export const flushThreshold = 512;
/** Collectors accept messages of up to 4 MiB. */
const bytesMax = 2 << 20;

const tag = { resourceSpans: 0x0a, resource: 0x0a, resourceAttributes: 0x0a, scopeSpans: 0x12, scope: 0x0a } as const;
const scopeTag = { name: 0x0a, version: 0x12 } as const;

export class SpanBatch {
  readonly #resource: Bytes;
  readonly #scope: Bytes;
  readonly #spans = new Writer(0);
  count = 0;
  /** The number of spans dropped because the batch was full. */
  dropped = 0;

  /** `resource` describes this server, and `scope` is the library that makes the spans. */
  constructor(resource: Attributes, scope: { readonly name: string; readonly version: string }) {
    const writer = new Writer();
    writeAttributes(writer, tag.resourceAttributes, resource);
    this.#resource = writer.copy();
    writer.reset();
    writer.stringField(scopeTag.name, scope.name);
    writer.stringField(scopeTag.version, scope.version);
    this.#scope = writer.copy();
  }

  add(span: Span): void {
    if (this.count >= spansMax || this.#spans.at >= bytesMax) {
      this.dropped++;
      return;
    }
    writeSpan(this.#spans, span);
    this.count++;
  }

  /** Empties the batch. Returns its spans as an `ExportTraceServiceRequest`. */
  take(): Bytes {
    const spans = this.#spans;
    const request = new Writer(spans.at + this.#resource.length + this.#scope.length + 64);
    const resourceSpans = request.open(tag.resourceSpans);
    request.bytesField(tag.resource, this.#resource, 0, this.#resource.length);
    const scopeSpans = request.open(tag.scopeSpans);
    request.bytesField(tag.scope, this.#scope, 0, this.#scope.length);
    request.raw(spans.bytes, 0, spans.at);
    request.close(scopeSpans);
    request.close(resourceSpans);
    spans.reset();
    this.count = 0;
    return request.copy();
  }
}
