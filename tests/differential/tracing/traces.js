/** Writes traces as text that is the same for equal traces: a line for each span, indented below its parent. */
import { withPlainSpaces } from '../../harness/go-text.js';

const hex = (bytes) => Buffer.from(bytes).toString('hex');
const kinds = ['unspecified', 'internal', 'server'];
const statuses = ['', ' OK', ' ERROR'];

/** Attributes that must differ: each server has a port of its own, and the types of errors are those of Go. */
const ownAttributes = ['server.port', 'exception.type'];

/**
 * Returns the text of each trace under the name of its call. A trace that began in the server has no name, so its text is
 * the name. Traces without a call are left out, because only etcd sends requests to itself. For the same reason, so are the
 * ranges of an election.
 *
 * `received` is what a `TraceCollector` got from one server. The ids of traces are indices of `names`, plus 1.
 */
export function textsOf(received, names) {
  const traces = new Map();
  for (const span of received.flatMap(({ scopeSpans }) => scopeSpans.flatMap(({ spans }) => spans))) {
    const id = hex(span.traceId);
    traces.set(id, [...(traces.get(id) ?? []), span]);
  }
  const texts = new Map();
  for (const [id, spans] of traces) {
    const text = textOf(spans);
    if (text.startsWith('server')) texts.set(names[Number(`0x${id}`) - 1] ?? text, text);
  }
  return texts;
}

function textOf(spans) {
  const ids = new Set(spans.map(({ spanId }) => hex(spanId)));
  const write = (span, indent) => {
    const isElection = span.name.startsWith('v3electionpb.');
    const children = spans
      .filter(({ parentSpanId }) => hex(parentSpanId) === hex(span.spanId))
      .filter(({ name }) => !(isElection && name === 'range'));
    return [indent + lineOf(span), ...children.map((child) => write(child, `${indent}  `)).sort()].join('\n');
  };
  const tops = spans.filter(({ parentSpanId }) => !ids.has(hex(parentSpanId)));
  return tops
    .map((span) => write(span, '') + (span.parentSpanId.length > 0 ? `\nparent ${hex(span.parentSpanId)}` : ''))
    .sort()
    .join('\n');
}

function lineOf({ name, kind, attributes, events, status, traceState }) {
  const failure = status?.code ? `${statuses[status.code]} ${status.message}` : '';
  const what = events.map((event) => `${event.name} ${attributesText(event.attributes)}`).join(', ');
  const line = `${kinds[kind]} ${name} ${attributesText(attributes)} [${what}]${failure} ${traceState}`;
  return withPlainSpaces(line).trimEnd();
}

export function attributesText(attributes) {
  const shown = attributes.filter(({ key }) => !ownAttributes.includes(key));
  return `{${shown
    .map(({ key, value }) => `${key}=${value.value.value}`)
    .sort()
    .join(' ')}}`;
}
