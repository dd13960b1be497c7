// Proves: each watcher is sent exactly the events of its range, start revision and filters, in order, once, and with no
// revision split. This holds for any schedule of transactions (in one turn or many), full streams, catch-up slices,
// compactions and snapshots.
import { deepEqual, equal, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { type Bytes, compareBytes, equalBytes, noBytes, utf8 } from '../../base/bytes.js';
import { forSeeds } from '../../base/fixtures/seeds.js';
import { endOfKey } from '../../base/keys/range-ends.js';
import type { Random } from '../../base/random.js';
import { finish } from '../../base/tasks/work.js';
import { PlainHistory } from '../../server/fixtures/plain-history.js';
import { KeyValue } from '../../wire/messages/key-value.js';
import { Reader } from '../../wire/proto/reader.js';
import { type EventBatch, headroomBytes } from './event-batch.js';
import { EventSpan } from './event-span.js';
import { WatchHub } from './hub.js';
import { variantBit, type Watcher, type WatchSink } from './watcher.js';

type Sent = { readonly main: number; readonly tombstone: boolean; readonly kv: Bytes; readonly prevKv: Bytes };

function decodeEvents(batch: EventBatch): Sent[] {
  const events: Sent[] = [];
  const reader = new Reader();
  reader.open(batch.bytes, batch.start, batch.end);
  while (reader.tag() === 0x5a) {
    const outer = reader.enter();
    let tombstone = false;
    let kv = noBytes;
    let prevKv = noBytes;
    for (let tag = reader.tag(); tag !== 0; tag = reader.tag()) {
      if (tag === 0x08) tombstone = reader.bool();
      else if (tag === 0x12) kv = reader.view().slice();
      else if (tag === 0x1a) prevKv = reader.view().slice();
    }
    const decoded = new KeyValue();
    decoded.decode(kv, 0, kv.length);
    events.push({ main: decoded.modRevision, tombstone, kv, prevKv });
    reader.leave(outer);
  }
  equal(reader.failure, 0);
  equal(events.length, batch.encodedCount);
  return events;
}

class RecordingSink implements WatchSink {
  writable = true;
  /** Number of responses until the sink is full. */
  capacity = Number.POSITIVE_INFINITY;
  readonly sent = new Map<Watcher, Sent[]>();
  readonly compactedAt = new Map<Watcher, number>();
  readonly headers = new Map<Watcher, number>();
  /** The header of the last response that fit in the stream. */
  #lastHeader = 0;

  events(watcher: Watcher, batch: EventBatch): void {
    ok(this.writable || batch.revision === this.#lastHeader, 'a full stream gets only the rest of one batch');
    this.#lastHeader = batch.revision;
    ok(!this.compactedAt.has(watcher));
    const events = decodeEvents(batch);
    const before = this.sent.get(watcher) ?? [];
    this.sent.set(watcher, before);
    ok(events.length > 0 && batch.revision >= (events.at(-1)?.main ?? 0));
    ok((before.at(-1)?.main ?? 0) < (events[0]?.main ?? 0), 'no revision is split or repeated');
    ok((this.headers.get(watcher) ?? 0) < (events[0]?.main ?? 0), 'resuming from a header skips nothing');
    this.headers.set(watcher, batch.revision);
    for (const event of events) before.push(event);
    if (--this.capacity <= 0) this.writable = false;
  }

  compacted(watcher: Watcher, compactedRevision: number): void {
    this.compactedAt.set(watcher, compactedRevision);
  }
}

type WatchRequest = { key: Bytes; end: Bytes | undefined; from: number; variant: number };

function expectedEvents(
  history: PlainHistory,
  requested: WatchRequest,
): { main: number; tombstone: boolean; key: Bytes }[] {
  return history.changes.filter((change) => {
    if (change.main < requested.from || compareBytes(change.key, requested.key) < 0) return false;
    if (requested.end !== undefined && compareBytes(change.key, requested.end) >= 0) return false;
    return (requested.variant & (change.tombstone ? variantBit.noDelete : variantBit.noPut)) === 0;
  });
}

const keys = ['a', 'a/1', 'a/2', 'a/2/x', 'b', 'b/1', 'c'].map(utf8);

function someRange(random: Random): { key: Bytes; end: Bytes | undefined } {
  const key = random.pick(keys);
  const end = random.pick([endOfKey(key), utf8(random.pick(['b', 'a0', 'z'])), undefined]);
  return end !== undefined && compareBytes(key, end) >= 0 ? { key, end: endOfKey(key) } : { key, end };
}

class World {
  readonly history = new PlainHistory();
  readonly hub = new WatchHub(this.history, {
    revisionsMax: 3,
    valuesMax: 5,
    liveEventsMax: 2,
    encodedMax: 2,
    slicesMax: 2,
    collectingSlicesMax: 5,
    watchersMax: 4,
    sentBytesMax: 3000,
  });
  readonly sinks = [new RecordingSink(), new RecordingSink(), new RecordingSink()];
  readonly streams = this.sinks.map((sink) => this.hub.open(sink));
  readonly requested = new Map<Watcher, WatchRequest>();
  compactedEver = -1;
  /** Watchers that a compaction may cancel: they began too early, or have lost a view. */
  readonly mayEnd = new Set<Watcher>();

  constructor(readonly random: Random) {
    this.history.listener = this.hub;
  }

  step(kind = this.random.below(12)): void {
    const { random, history, hub } = this;
    switch (kind) {
      case 0:
      case 1: {
        const { key, end } = someRange(random);
        const startRevision = random.oneIn(2) ? 0 : random.below(history.revision + 4);
        const spec = {
          key,
          end,
          startRevision,
          variant: random.below(8),
          id: 0,
          progressNotify: false,
          fragment: false,
        };
        const watched = hub.watch(random.pick(this.streams), spec);
        ok(watched.ok);
        const from = startRevision === 0 ? history.revision + 1 : startRevision;
        this.requested.set(watched.watcher, { key, end, from, variant: spec.variant });
        if (from < history.compactedRevision) this.mayEnd.add(watched.watcher);
        return;
      }
      case 2: {
        const [watcher] = random.shuffle([...this.requested.keys()]);
        if (watcher === undefined) return;
        ok(hub.cancel(watcher.stream, watcher.id));
        equal(hub.cancel(watcher.stream, watcher.id), false);
        this.requested.delete(watcher);
        return;
      }
      case 3: {
        const at = random.below(3);
        const sink = this.sinks[at] as RecordingSink;
        const wasFull = !sink.writable;
        sink.writable = random.oneIn(2);
        sink.capacity = 1 + random.below(6);
        const stream = this.streams[at];
        if (wasFull && sink.writable && stream !== undefined) hub.drained(stream);
        return;
      }
      case 4:
        if (!random.oneIn(4) || history.revision - history.compactedRevision < 6) return;
        this.compactedEver = history.revision - random.below(5);
        history.compact(this.compactedEver);
        if (!random.oneIn(4)) return;
        history.pins.invalidateAll();
        for (const watcher of this.requested.keys()) this.mayEnd.add(watcher);
        return;
      case 5:
        hub.catchUp();
        return;
      case 6:
        if (!random.oneIn(4)) return;
        history.listener = undefined;
        for (let i = random.below(4); i > 0; i--) this.write();
        history.listener = hub;
        hub.restored();
        return;
      default:
        this.write();
    }
  }

  write(): void {
    const { random, history } = this;
    const some = random.shuffle([...keys]).slice(0, random.oneIn(3) ? 1 + random.below(6) : 1);
    // In a transaction of many turns, others watch, cancel, drain and catch up between the changes.
    const between = () => {
      for (let steps = random.below(3); steps > 0; steps--) this.step(random.pick([0, 2, 3, 5]));
    };
    const writes = some.map(
      (key) => [key, random.oneIn(3) ? undefined : random.bytes(random.below(random.oneIn(20) ? 40_000 : 90))] as const,
    );
    history.write(writes, 0, random.oneIn(4) ? between : undefined);
  }

  settle(): void {
    this.sinks.forEach((sink, at) => {
      sink.capacity = Number.POSITIVE_INFINITY;
      sink.writable = true;
      const stream = this.streams[at];
      if (stream !== undefined) this.hub.drained(stream);
    });
    for (let rounds = 0; this.hub.catchUp(); rounds++) ok(rounds < 10_000, 'catching up ends');
    equal(this.hub.rounds.hasWork, false);
  }

  verify(watcher: Watcher, requested: WatchRequest): void {
    const { sent, compactedAt } = watcher.stream.sink as RecordingSink;
    const events = sent.get(watcher) ?? [];
    const all = expectedEvents(this.history, requested);
    const compacted = compactedAt.get(watcher);
    if (compacted === undefined) equal(watcher.state, 'synced');
    else ok(compacted <= this.compactedEver && this.mayEnd.has(watcher));
    // A watcher whose history was compacted has seen everything up to some earlier revision.
    const expected = compacted === undefined ? all : all.slice(0, events.length);
    deepEqual(
      events.map((event) => `${event.main} ${event.tombstone}`),
      expected.map((change) => `${change.main} ${change.tombstone}`),
    );
    const wantsPrev = (requested.variant & variantBit.prevKv) !== 0;
    for (const [i, event] of events.entries()) this.checkEvent(event, expected[i]?.key ?? noBytes, wantsPrev);
  }

  checkEvent(event: Sent, key: Bytes, wantsPrev: boolean): void {
    const kv = new KeyValue();
    kv.decode(event.kv, 0, event.kv.length);
    ok(equalBytes(kv.key, key));
    if (!event.tombstone) ok(equalBytes(event.kv, this.history.valueAt(key, event.main) ?? noBytes));
    const isCreate = !event.tombstone && kv.createRevision === event.main;
    const previous = wantsPrev && !isCreate ? this.history.valueAt(key, event.main - 1) : undefined;
    if (event.prevKv.length > 0 || event.main - 1 >= this.compactedEver) {
      ok(equalBytes(event.prevKv, previous ?? noBytes));
    }
  }
}

test('a watcher that joins a round within a revision gets bytes that can be read again', () => {
  const history = new PlainHistory();
  const hub = new WatchHub(history, { valuesMax: 1, slicesMax: 2 });
  history.listener = hub;
  for (let count = 0; count < 3; count++) history.write(keys.map((key) => [key, new Uint8Array(20_000)]));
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

test('watchers are sent the whole history, filtered', () => {
  forSeeds(400, (random) => {
    const world = new World(random);
    for (let step = 0; step < 150; step++) world.step();
    world.settle();
    for (const [watcher, requested] of world.requested) world.verify(watcher, requested);
    let living = 0;
    for (const watcher of world.requested.keys()) if (watcher.state === 'synced') living++;
    equal(world.hub.watchers, living);
    equal(world.hub.slowWatchers, 0);
    const { pins, revision } = world.history;
    pins.tick(pins.nowMs);
    for (let at = 0; at <= revision; at++) equal(pins.viewAt(at), undefined);
    for (const stream of world.streams) world.hub.close(stream);
    equal(world.hub.watchers, 0);
    world.history.write([[utf8('a'), noBytes]]);
  });
});

test('the server chooses the next free id, and refuses an id that is in use', () => {
  const hub = new WatchHub(new PlainHistory());
  const stream = hub.open(new RecordingSink());
  const spec = {
    key: utf8('k'),
    end: undefined,
    startRevision: 0,
    variant: 0,
    progressNotify: false,
    fragment: false,
  };
  const ids = [0, 2, 0, -1, 0, 0].map((id) => {
    const watched = hub.watch(stream, { ...spec, id });
    return watched.ok ? watched.watcher.id : watched.error;
  });
  deepEqual(ids, [0, 2, 1, -1, 3, 4]);
  deepEqual(hub.watch(stream, { ...spec, id: 2 }), { ok: false, error: 'watchIdDuplicate' });
  ok(hub.cancel(stream, 2));
  ok(hub.watch(stream, { ...spec, id: 2 }).ok);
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

test('progress is reported only when all live watchers are current', () => {
  const history = new PlainHistory();
  const hub = new WatchHub(history);
  history.listener = hub;
  const stream = hub.open(new RecordingSink());
  equal(hub.areAllCurrent(stream), false);
  const spec = { id: 0, key: utf8('k'), end: undefined, variant: 0, progressNotify: false, fragment: false };
  hub.watch(stream, { ...spec, startRevision: 0 });
  equal(hub.areAllCurrent(stream), true);
  hub.watch(stream, { ...spec, startRevision: 3 });
  equal(hub.areAllCurrent(stream), false);
  history.write([[utf8('k'), utf8('1')]]);
  history.write([[utf8('k'), utf8('2')]]);
  equal(hub.areAllCurrent(stream), true);
  hub.watch(stream, { ...spec, startRevision: 2 });
  equal(hub.areAllCurrent(stream), false);
  while (hub.catchUp());
  equal(hub.areAllCurrent(stream), true);
});

test('a sink may cancel the watcher that is next', () => {
  const history = new PlainHistory();
  const hub = new WatchHub(history);
  history.listener = hub;
  let notified = 0;
  const events = () => {
    notified++;
    for (const stream of streams) hub.cancel(stream, 0);
  };
  const streams = [1, 2, 3].map(() => hub.open({ writable: true, events, compacted: () => {} }));
  for (const stream of streams) {
    hub.watch(stream, {
      id: 0,
      key: utf8('k'),
      end: undefined,
      startRevision: 0,
      variant: 0,
      progressNotify: false,
      fragment: false,
    });
  }
  history.write([[utf8('k'), utf8('1')]]);
  equal(notified, 1);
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
