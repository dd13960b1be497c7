/**
 * A span: one operation of a trace, with a beginning and an end.
 *
 *     const put = span.child('put', { key: 'a' });
 *     put.event('Send raft proposal');
 *     put.end();
 *
 * Ending a span also ends its open children, so only those that finish earlier must be ended explicitly.
 */
import type { Bytes } from '../../base/bytes.js';
import type { TraceContext } from './trace-context.js';

export type Attributes = Record<string, string | number | bigint | boolean>;

export const spanKind = { internal: 1, server: 2 } as const;
export type SpanKind = (typeof spanKind)[keyof typeof spanKind];

export interface SpanEvent {
  readonly name: string;
  readonly atMs: number;
  readonly attributes: Attributes;
}

/** What spans need from their tracer. */
export interface SpanHost {
  /** Unix time in fractional milliseconds. */
  nowMs(): number;
  newId(): Bytes;
  ended(span: Span): void;
}

export class Span {
  readonly id: Bytes;
  readonly startMs: number;
  endMs = 0;
  readonly events: SpanEvent[] = [];
  /** The error text, if the call failed because of the server. */
  failure: string | undefined = undefined;
  readonly #host: SpanHost;
  readonly #children = new Set<Span>();

  constructor(
    host: SpanHost,
    readonly context: TraceContext,
    readonly parent: Span | undefined,
    readonly name: string,
    readonly attributes: Attributes,
  ) {
    this.#host = host;
    this.id = host.newId();
    this.startMs = host.nowMs();
  }

  get kind(): SpanKind {
    return this.parent === undefined ? spanKind.server : spanKind.internal;
  }

  child(name: string, attributes: Attributes): Span {
    const child = new Span(this.#host, this.context, this, name, attributes);
    this.#children.add(child);
    return child;
  }

  event(name: string, attributes: Attributes = {}): void {
    this.events.push({ name, atMs: this.#host.nowMs(), attributes });
  }

  end(): void {
    if (this.endMs !== 0) return;
    for (const child of this.#children) child.end();
    this.endMs = this.#host.nowMs();
    if (this.parent !== undefined) this.parent.#children.delete(this);
    this.#host.ended(this);
  }
}
