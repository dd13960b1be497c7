/** The spans of requests within traced calls. Their attributes are in `kind-attributes.ts`. */
import type { Bytes } from '../base/bytes.js';
import type { Span } from '../wire/traces/span.js';
import { kindOf, requests } from './request-table.js';

/**
 * Starts a span below `call` for the request in `bytes[start, end)`, which is field `field` of an
 * `InternalRaftRequest`. Returns undefined if requests of its kind have no span of their own.
 */
export function startSpanFor(call: Span, field: number, bytes: Bytes, start: number, end: number): Span | undefined {
  const kind = kindOf(field);
  if (kind?.attributes === undefined) return undefined;
  const request = kind.decode(bytes, start, end);
  return request === undefined ? undefined : call.child(spanName(kind.name), kind.attributes(request));
}

/** Spans use the request's log name, except that etcd names the compaction span "compact". */
const spanName = (name: string) => (name === requests.compaction.name ? 'compact' : name);
