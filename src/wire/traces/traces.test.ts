// Proves: a collector decodes our spans as they were, whatever text they have; W3C headers continue their traces; the
// configured share of calls is traced; a full batch drops what comes later.
import { deepEqual, equal, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { fromBinary } from '@bufbuild/protobuf';
import { text } from '../../base/bytes.js';
import { forSeeds } from '../../base/fixtures/seeds.js';
import { Random } from '../../base/random.js';
import { ExportTraceServiceRequestSchema, type KeyValue } from '../../gen/otlp/trace_pb.js';
import { type Attributes, Span } from './span.js';
import { SpanBatch } from './span-batch.js';
import { parseTraceParent } from './trace-context.js';
import { Tracer } from './tracer.js';

const traceId = '0af7651916cd43dd8448eb211c80319c';
const parentId = 'b7ad6b7169203331';
const startMs = 1_790_000_000_000;

function tracerOf(random: Random, batch: SpanBatch, samplesPerMillion = 0): Tracer {
  let nowMs = startMs;
  return new Tracer({
    samplesPerMillion,
    nowMs: () => {
      nowMs += 0.125;
      return nowMs;
    },
    randomBytes: (length) => Uint8Array.from({ length }, () => random.below(256)),
    ended: (span) => batch.add(span),
  });
}

const newBatch = () => new SpanBatch({ 'service.name': 'etcd' }, { name: 'quorate', version: '1' });
const decoded = (batch: SpanBatch) => fromBinary(ExportTraceServiceRequestSchema, batch.take()).resourceSpans[0];
const valuesOf = (attributes: readonly KeyValue[]) =>
  Object.fromEntries(attributes.map(({ key, value }) => [key, value?.value.value]));

function anyAttributes(random: Random): Attributes {
  const texts = ['', 'a', 'key/ü', '\u0000', '日本', 'a'.repeat(100), 'b'.repeat(101), '\ud800'];
  return {
    text: random.pick(texts),
    number: random.pick([0, 1, -1, 2 ** 40]),
    id: random.pick([7n, 2n ** 63n - 1n]),
    yes: random.oneIn(2),
  };
}

test('spans are decoded as they were', () => {
  forSeeds(50, (random) => {
    const batch = newBatch();
    const tracer = tracerOf(random, batch);
    const context = tracer.contextOf(`00-${traceId}-${parentId}-01`, 'a=b');
    ok(context !== undefined);
    const call = new Span(tracer, context, undefined, 'call', anyAttributes(random));
    const inner = call.child('inner', anyAttributes(random));
    inner.event('sent', { to: 'raft' });
    if (random.oneIn(2)) call.failure = 'größer';
    call.end();

    const { resource, scopeSpans } = decoded(batch) ?? {};
    deepEqual(valuesOf(resource?.attributes ?? []), { 'service.name': 'etcd' });
    deepEqual([scopeSpans?.[0]?.scope?.name, scopeSpans?.[0]?.scope?.version], ['quorate', '1']);
    const spans = scopeSpans?.[0]?.spans ?? [];
    deepEqual(
      spans.map(({ name, kind, flags }) => [name, kind, flags]),
      [
        ['inner', 1, 0x101],
        ['call', 2, 0x301],
      ],
    );
    for (const [at, span] of [inner, call].entries()) {
      const got = spans[at];
      deepEqual([got?.traceId, got?.spanId, got?.traceState], [context.traceId, span.id, 'a=b']);
      deepEqual(got?.parentSpanId, at === 0 ? call.id : context.parentId);
      deepEqual([got?.startTimeUnixNano, got?.endTimeUnixNano], [nanoseconds(span.startMs), nanoseconds(span.endMs)]);
      const { text: given, number, id, yes } = span.attributes;
      const shown = String(given).replace('\ud800', '\ufffd');
      deepEqual(valuesOf(got?.attributes ?? []), { text: shown, number: BigInt(number ?? 0), id, yes });
    }
    deepEqual(
      spans[0]?.events.map(({ name, attributes }) => [name, valuesOf(attributes)]),
      [['sent', { to: 'raft' }]],
    );
    equal(spans[1]?.status?.message, call.failure);
  });
});

const nanoseconds = (ms: number) => BigInt(ms * 1000) * 1000n;

test('a key that is not text does not spoil a batch, and a long one is cut', () => {
  const batch = newBatch();
  const tracer = tracerOf(new Random(1), batch, 1_000_000);
  const context = tracer.contextOf(undefined);
  ok(context !== undefined);
  const attributes = { key: text(Uint8Array.of(0xff, 0x61)), long: 'ä'.repeat(1_000_000) };
  new Span(tracer, context, undefined, 'put', attributes).end();
  const [span] = decoded(batch)?.scopeSpans[0]?.spans ?? [];
  deepEqual(valuesOf(span?.attributes ?? []), { key: '\ufffda', long: 'ä'.repeat(2000) });
  equal(span?.parentSpanId.length, 0);
});

test('headers of W3C Trace Context', () => {
  const flagsOf = (header: string) => parseTraceParent(header, '')?.flags;
  equal(flagsOf(`00-${traceId}-${parentId}-01`), 1);
  equal(flagsOf(`00-${traceId}-${parentId}-03`), 3);
  equal(flagsOf(`01-${traceId}-${parentId}-ff-more`), 3);
  const invalid = [
    '',
    `00-${traceId}-${parentId}`,
    `00-${traceId}-${parentId}-01-more`,
    `00-${traceId}-${parentId}-04`,
    `ff-${traceId}-${parentId}-01`,
    `00-${traceId.toUpperCase()}-${parentId}-01`,
    `00-${'0'.repeat(32)}-${parentId}-01`,
    `00-${traceId}-${'0'.repeat(16)}-01`,
  ];
  for (const header of invalid) equal(flagsOf(header), undefined, header);
});

test('the client decides whether its calls are traced, and the share decides about all others', () => {
  const tracedOf = (share: number, header?: string) => {
    const tracer = tracerOf(new Random(3), newBatch(), share);
    return Array.from({ length: 1000 }, () => tracer.contextOf(header)).filter((context) => context !== undefined)
      .length;
  };
  deepEqual([tracedOf(0), tracedOf(1_000_000)], [0, 1000]);
  const half = tracedOf(500_000);
  ok(half > 400 && half < 600, `${half}`);
  deepEqual(
    [0, 1_000_000].map((share) => [`01`, `00`].map((flags) => tracedOf(share, `00-${traceId}-${parentId}-${flags}`))),
    [
      [1000, 0],
      [1000, 0],
    ],
  );
});

test('a full batch drops spans, and has room again once it was taken', () => {
  const batch = newBatch();
  const tracer = tracerOf(new Random(1), batch, 1_000_000);
  const context = tracer.contextOf(undefined);
  ok(context !== undefined);
  const addSpans = (count: number) => {
    for (let i = 0; i < count; i++) new Span(tracer, context, undefined, 'x', {}).end();
  };
  addSpans(3000);
  deepEqual([batch.count, batch.dropped], [2048, 952]);
  equal(decoded(batch)?.scopeSpans[0]?.spans.length, 2048);
  addSpans(1);
  deepEqual([batch.count, batch.dropped], [1, 952]);
});
