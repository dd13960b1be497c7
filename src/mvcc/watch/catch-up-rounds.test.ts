// Proves: watchers that are behind catch up in bounded slices and responses, share their reads of the history, and keep
// no other watcher waiting for long.
import { deepEqual, equal, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { type Bytes, equalBytes, noBytes, utf8 } from '../../base/bytes.js';
import { endOfKey } from '../../base/keys/range-ends.js';
import { finish } from '../../base/tasks/work.js';
import { PlainHistory } from '../../server/fixtures/plain-history.js';
import { headroomBytes } from './event-batch.js';
import { EventSpan } from './event-span.js';
import { RecordingSink } from './fixtures/recording-sink.js';
import { WatchHub } from './hub.js';
import { variantBit } from './watcher.js';

test('a watcher that joins a round within a revision gets bytes that can be read again', () => {
  const history = new PlainHistory();
  const hub = new WatchHub(history, { valuesMax: 1, slicesMax: 2 });
  history.listener = hub;
  for (let count = 0; count < 3; count++)
    history.write(['a', 'a/1', 'a/2', 'a/2/x', 'b', 'b/1', 'c'].map((key) => [utf8(key), new Uint8Array(20_000)]));
  const spans: [EventSpan, Bytes][] = [];
  const stream = hub.open({
    writable: true,
    compacted() {},
    events: (watcher, batch) =>
      void spans.push([new EventSpan(history, watcher, batch), batch.bytes.slice(headroomBytes, batch.end)]),
  });
  const spec = { end: undefined, variant: 0, progressNotify: false, fragment: false };
  hub.watch(stream, { ...spec, id: 0, key: utf8('c'), startRevision: 2 });
  for (let count = 0; count < 2; count++) hub.rounds.step();
  hub.watch(stream, { ...spec, id: 1, key: utf8('a'), startRevision: 3 });
  while (hub.rounds.step());
  ok(spans.length >= 2);
  for (const [span, bytes] of spans) ok(equalBytes(finish(span.read())?.subarray(headroomBytes) ?? noBytes, bytes));
});

test('a response from history holds at most a thousand revisions', () => {
  const history = new PlainHistory();
  const hub = new WatchHub(history);
  for (let i = 0; i < 2500; i++) history.write([[utf8(`k${i % 3}`), utf8('v')]]);
  const sizes: number[] = [];
  const sink = new RecordingSink();
  const stream = hub.open(sink);
  const events = sink.events.bind(sink);
  sink.events = (watcher, batch) => {
    sizes.push(batch.encodedCount);
    equal(batch.revision, batch.mainOf(batch.indexAt(batch.encodedCount - 1)));
    events(watcher, batch);
  };
  hub.watch(stream, {
    id: 0,
    key: utf8('k'),
    end: undefined,
    startRevision: 1,
    variant: 0,
    progressNotify: false,
    fragment: false,
  });
  while (hub.catchUp());
  deepEqual(sizes, [1000, 1000, 500]);
});

const underK = { id: 0, key: utf8('k'), end: utf8('l'), variant: 0, progressNotify: false, fragment: false };

/** Opens a stream, and records the events and the header of each response. */
function responsesOf(hub: WatchHub, ...starts: number[]) {
  const sink = new RecordingSink();
  const responses: [events: number, header: number][] = [];
  const events = sink.events.bind(sink);
  sink.events = (watcher, batch) => {
    responses.push([batch.encodedCount, batch.revision]);
    events(watcher, batch);
  };
  const stream = hub.open(sink);
  for (const startRevision of starts) hub.watch(stream, { ...underK, startRevision });
  return { sink, stream, responses };
}

test('missed events come in one response, however far apart they are, unless they exceed the memory', () => {
  const history = new PlainHistory();
  for (let i = 0; i < 3; i++) {
    history.write([[utf8('k'), new Uint8Array(700_000)]]);
    for (let j = 0; j < 400; j++) history.write([[utf8('other'), noBytes]]);
  }
  const catchUp = ({ freeBytes = Number.POSITIVE_INFINITY }, ...starts: number[]) => {
    const hub = new WatchHub(history, { valuesMax: 10 });
    hub.unreadMemory = { usedBytes: 0, freeBytes };
    const { sink, responses } = responsesOf(hub, ...starts);
    sink.capacity = starts.length > 1 ? 1 : Number.POSITIVE_INFINITY;
    while (hub.catchUp());
    return responses;
  };
  deepEqual(catchUp({}, 2), [[3, 1204]]);
  deepEqual(catchUp({}, 2, 3, 500).sort(), [
    [1, 1204],
    [2, 1204],
    [3, 1204],
  ]);
  equal(catchUp({ freeBytes: 0 }, 2, 3, 500).length, 1, 'without memory, a full stream gets nothing more');
  deepEqual(catchUp({ freeBytes: 2 << 20 }, 2), [
    [2, 403],
    [1, 1204],
  ]);
});

test('a live watcher that fell behind does not wait for the long rounds of resuming watchers', () => {
  const history = new PlainHistory();
  for (let i = 0; i < 3000; i++) history.write([[utf8('other'), noBytes]]);
  const hub = new WatchHub(history, { valuesMax: 10, watchersMax: 1 });
  for (let i = 0; i < 5; i++) responsesOf(hub, 2);
  const { sink, stream, responses } = responsesOf(hub, 0);
  history.listener = hub;
  sink.writable = false;
  history.write([[utf8('k'), noBytes]]);
  hub.catchUp();
  sink.writable = true;
  hub.drained(stream);
  let slices = 0;
  for (; responses.length === 0 && hub.catchUp(); slices++);
  equal(responses.length, 1);
  ok(slices <= 25, `it waited for ${slices} slices`);
});

test('a watcher that fell behind for a moment gets no response that would exceed the 4 MB that clients accept', () => {
  const history = new PlainHistory();
  const hub = new WatchHub(history);
  history.listener = hub;
  const { sink, stream, responses } = responsesOf(hub, 0);
  sink.writable = false;
  for (let i = 0; i < 3; i++) history.write([[utf8('k'), new Uint8Array(1_500_000)]]);
  sink.writable = true;
  hub.drained(stream);
  while (hub.catchUp());
  deepEqual(responses.join(' '), '1,2 1,3 1,4');
});

test('a compaction cancels a watcher only if its client does not read', () => {
  const outcomeOf = (missed: number, fullMs: number, stalledMs: number) => {
    const history = new PlainHistory();
    const hub = new WatchHub(history);
    history.listener = hub;
    const { sink, stream, responses } = responsesOf(hub, 0);
    sink.writable = false;
    for (let i = 0; i < missed; i++) history.write([[utf8('k'), noBytes]]);
    history.pins.tick(fullMs);
    history.compact(history.revision);
    history.pins.tick(fullMs + stalledMs);
    sink.writable = true;
    hub.drained(stream);
    while (hub.catchUp());
    return sink.compactedAt.size > 0 ? 'canceled' : responses[0]?.[0];
  };
  equal(outcomeOf(500, 0, 0), 500, 'a burst');
  equal(outcomeOf(100, 60_000, 29_000), 100, 'etcd would have buffered these');
  equal(outcomeOf(500, 2000, 0), 'canceled');
  equal(outcomeOf(100, 0, 30_000), 'canceled');
});

test('a slice of history stays within its limits, for unwatched values, for lookups and within one huge revision', () => {
  const history = new PlainHistory();
  const limits = { valuesMax: 100, bytesMax: 10_000 };
  const hub = new WatchHub(history, limits);
  const names = Array.from({ length: 400 }, (_, at) => utf8(`k${at}`));
  for (const value of [utf8('old'), new Uint8Array(300), undefined]) history.write(names.map((key) => [key, value]));
  for (let i = 0; i < 200; i++) history.write([[utf8('other'), new Uint8Array(4000)]]);
  const done = { values: 0, bytes: 0, lookUps: 0 };
  const scan = history.values.scan.bind(history.values);
  history.values.scan = (from, sub, end, visit) =>
    scan(from, sub, end, (main, at, tombstone, value, skippedBytes) => {
      done.values++;
      done.bytes += value.length;
      return visit(main, at, tombstone, value, skippedBytes);
    });
  const valueAt = history.valueAt.bind(history);
  history.valueAt = (key, revision) => {
    done.lookUps++;
    return valueAt(key, revision);
  };
  const sink = new RecordingSink();
  const stream = hub.open(sink);
  const spec = { id: 0, key: utf8('k'), end: utf8('l'), startRevision: 2, progressNotify: false, fragment: false };
  for (const variant of [0, variantBit.prevKv]) hub.watch(stream, { ...spec, variant });
  while (hub.rounds.hasWork) {
    Object.assign(done, { values: 0, bytes: 0, lookUps: 0 });
    hub.catchUp();
    ok(done.values + done.lookUps <= limits.valuesMax + 1, JSON.stringify(done));
    ok(done.bytes < limits.bytesMax + 2 * 4100, JSON.stringify(done));
  }
  for (const events of sink.sent.values()) equal(events.length, 1200);
  const [plain, previous] = [...sink.sent.values()].map((events) => events.filter(({ prevKv }) => prevKv.length > 0));
  deepEqual([plain?.length, previous?.length], [0, 800]);
});

test('a watcher without previous values does not wait for lookups of other watchers', () => {
  const slicesOf = (variants: readonly number[]) => {
    const history = new PlainHistory();
    const hub = new WatchHub(history, { valuesMax: 100, bytesMax: 100_000, slicesMax: 1000 });
    for (let i = 0; i < 400; i++) history.write([[utf8('k'), new Uint8Array(5000)]]);
    const sink = new RecordingSink();
    const spec = { id: 0, key: utf8('k'), end: utf8('l'), startRevision: 3, progressNotify: false, fragment: false };
    const [plain] = variants.map((variant) => hub.watch(hub.open(sink), { ...spec, variant }));
    ok(plain?.ok);
    let slices = 1;
    while (hub.catchUp() && (sink.sent.get(plain.watcher)?.length ?? 0) < 399) slices++;
    return slices;
  };
  equal(slicesOf([0, variantBit.prevKv]), slicesOf([0, 0]));
});

test('one huge revision is read once for all of its watchers, and sent to one in each slice', () => {
  const history = new PlainHistory();
  const hub = new WatchHub(history, { sentBytesMax: 1_000_000 });
  const names = Array.from({ length: 300 }, (_, at) => utf8(`k${at}`));
  history.write(names.map((key) => [key, new Uint8Array(5000)]));
  let values = 0;
  const scan = history.values.scan.bind(history.values);
  history.values.scan = (from, sub, end, visit) => scan(from, sub, end, (...list) => ++values > 0 && visit(...list));
  const sink = new RecordingSink();
  const spec = { id: 0, key: utf8('k'), end: utf8('l'), startRevision: 2, progressNotify: false, fragment: false };
  for (let i = 0; i < 20; i++) hub.watch(hub.open(sink), { ...spec, variant: 0 });
  for (let sent = 0, isBehind = true; isBehind; sent = hub.eventsSent) {
    isBehind = hub.catchUp();
    ok(hub.eventsSent - sent <= names.length);
  }
  deepEqual(
    [...sink.sent.values()].map((events) => events.length),
    new Array(20).fill(300),
  );
  ok(values < 2 * names.length, `${values} values read`);
});

test('a response with many events is encoded in several slices, while other watchers are sent new events', () => {
  const history = new PlainHistory();
  const hub = new WatchHub(history, { encodedMax: 100 });
  history.listener = hub;
  history.write(Array.from({ length: 1000 }, (_, at) => [utf8(`k${at}`), utf8('v')] as const));
  const spec = { id: 0, key: utf8('k'), end: utf8('l'), progressNotify: false, fragment: false };
  const [late, early] = [new RecordingSink(), new RecordingSink()];
  for (const variant of [0, variantBit.noDelete]) hub.watch(hub.open(late), { ...spec, startRevision: 2, variant });
  hub.watch(hub.open(early), { ...spec, startRevision: 0, variant: 0 });
  let slices = 1;
  for (; hub.catchUp(); slices++) if (slices < 15) history.write([[utf8('k1'), utf8(String(slices))]]);
  ok(slices >= 20, `${slices} slices`);
  const mains = [...late.sent.values()].map((events) => events.slice(1000).map(({ main }) => main));
  const revisions = [...early.sent.values()].map((events) => events.map(({ main }) => main));
  deepEqual(mains, [revisions[0], revisions[0]]);
  equal(revisions[0]?.length, 14);
});

test('a revision that does not fit in memory cancels only the watchers that need most of it', () => {
  const history = new PlainHistory();
  const hub = new WatchHub(history, { valuesMax: 10, responseBytesMax: 5000 });
  history.write(Array.from({ length: 200 }, (_, i) => [utf8(`k${i}`), utf8('v')] as const));
  const [large, next] = [history.revision, history.revision + 1];
  history.write([[utf8('k1'), utf8('w')]]);
  const sink = new RecordingSink();
  const stream = hub.open(sink);
  const spec = { id: 0, variant: 0, progressNotify: false, fragment: false, key: utf8('k'), end: undefined };
  hub.watch(stream, { ...spec, startRevision: large });
  hub.watch(stream, { ...spec, startRevision: large, key: utf8('k1'), end: endOfKey(utf8('k1')) });
  hub.watch(stream, { ...spec, startRevision: next });
  for (let slices = 0; hub.catchUp(); slices++) ok(slices < 1000);
  deepEqual(
    [...stream.watchers.values()].map(
      (each) => sink.compactedAt.get(each) ?? sink.sent.get(each)?.map(({ main }) => main),
    ),
    [next, [large, next], [next]],
  );
  hub.close(stream);
  equal(hub.memoryBytes, 0);
});
