// Proves: each watcher is sent exactly the events of its range, pattern, start revision and filters, in order, once, and with no
// revision split. This holds for any schedule of transactions (in one turn or many), full streams, catch-up slices,
// compactions and snapshots.
import { deepEqual, equal, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { type Bytes, compareBytes, equalBytes, noBytes, text, utf8 } from '../../base/bytes.js';
import { plainlyMatches } from '../../base/fixtures/plain-glob.js';
import { forSeeds } from '../../base/fixtures/seeds.js';
import { Glob } from '../../base/keys/glob.js';
import { endOfKey } from '../../base/keys/range-ends.js';
import type { Random } from '../../base/random.js';
import { workSizes } from '../../base/tasks/work-sizes.js';
import { PlainHistory } from '../../server/fixtures/plain-history.js';
import { KeyValue } from '../../wire/messages/key-value.js';
import { RecordingSink, type Sent } from './fixtures/recording-sink.js';
import { WatchHub } from './hub.js';
import { variantBit, type Watcher } from './watcher.js';

type WatchRequest = { key: Bytes; end: Bytes | undefined; from: number; variant: number; pattern?: string | undefined };

function expectedEvents(
  history: PlainHistory,
  requested: WatchRequest,
): { main: number; tombstone: boolean; key: Bytes }[] {
  return history.changes.filter((change) => {
    if (change.main < requested.from || compareBytes(change.key, requested.key) < 0) return false;
    if (requested.end !== undefined && compareBytes(change.key, requested.end) >= 0) return false;
    if (requested.pattern !== undefined && !plainlyMatches(requested.pattern, text(change.key))) return false;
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

  constructor(
    readonly random: Random,
    readonly hasPatterns: boolean,
  ) {
    this.history.listener = this.hub;
  }

  step(kind = this.random.below(12)): void {
    const { random, history, hub } = this;
    switch (kind) {
      case 0:
      case 1: {
        const { key, end } = someRange(random);
        const startRevision = random.oneIn(2) ? 0 : random.below(history.revision + 4);
        const pattern = this.hasPatterns ? random.pick([undefined, '*', '*/*', 'a**', '**1']) : undefined;
        const spec = {
          key,
          end,
          glob: pattern === undefined ? undefined : (Glob.parse(utf8(pattern)) as Glob),
          startRevision,
          variant: random.below(8),
          id: 0,
          progressNotify: false,
          fragment: false,
        };
        const watched = hub.watch(random.pick(this.streams), spec);
        ok(watched.ok);
        const from = startRevision === 0 ? history.revision + 1 : startRevision;
        this.requested.set(watched.watcher, { key, end, from, variant: spec.variant, pattern });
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
        hub.endTurn();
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

test('watchers are sent the whole history, filtered', () => runWorlds(false));

test('so are watchers with patterns, also when a turn cannot match all of them', (t) => {
  t.mock.property(workSizes, 'readCost', 12);
  runWorlds(true);
});

function runWorlds(hasPatterns: boolean): void {
  forSeeds(400, (random) => {
    const world = new World(random, hasPatterns);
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
}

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
