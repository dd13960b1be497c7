// Proves: for random histories of puts, deletions, transactions, compactions and restarts, every range at every
// revision and with every option returns what a plain list of all changes gives, in one piece or in slices.

import { deepEqual, equal } from 'node:assert/strict';
import { test } from 'node:test';
import type { Bytes } from '../base/bytes.js';
import { forSeeds } from '../base/fixtures/seeds.js';
import { type LeaseId, noLease } from '../base/ids.js';
import { Random } from '../base/random.js';
import { finish, withBudget } from '../base/tasks/work.js';
import { type Fact, type NaiveRange, type NaiveResult, NaiveStore } from '../server/fixtures/naive-store.js';
import { KeyValue } from '../wire/messages/key-value.js';
import { RangeRequest } from '../wire/messages/kv-requests.js';
import { Reader } from '../wire/proto/reader.js';
import { PagedKeyIndex } from './index/paged-key-index.js';
import { KeyState } from './key-index.js';
import type { LeaseAttachments } from './lease-attachments.js';
import { loadStore } from './loader.js';
import { MemoryValues } from './memory-values.js';
import { stalledMsMax } from './pins.js';
import { PlainIndex } from './plain-index.js';
import { RangeCursor } from './range-cursor.js';
import { Store } from './store.js';

/** The lease of each key, as text. */
class PlainLeases implements LeaseAttachments {
  readonly attached = new Map<string, LeaseId>();

  has(): boolean {
    return true;
  }

  attach(lease: LeaseId, key: Bytes): void {
    this.attached.set(textOf(key), lease);
  }

  detach(key: Bytes): void {
    this.attached.delete(textOf(key));
  }
}

const bytesOf = (text: string) => Uint8Array.from(Buffer.from(text, 'latin1'));
const textOf = (bytes: Bytes) => Buffer.from(bytes).toString('latin1');

const keys = ['a', 'aa', 'ab', 'b', 'b\0', 'ba', 'c', 'd'];
const ends = [undefined, undefined, '', 'b', 'c', 'a', 'zz'];

function requestOf(query: NaiveRange): RangeRequest {
  const request = new RangeRequest();
  const key = bytesOf(query.key);
  const end = query.end === undefined ? new Uint8Array(0) : query.end === '' ? new Uint8Array(1) : bytesOf(query.end);
  request.bytes = Uint8Array.from([...key, ...end]);
  request.keyEnd = request.rangeEndStart = key.length;
  request.rangeEndEnd = key.length + end.length;
  request.revision = query.revision;
  request.limit = query.limit;
  request.sortOrder = query.order;
  request.sortTarget = query.target;
  request.keysOnly = query.keysOnly;
  request.countOnly = query.countOnly;
  request.minModRevision = query.minMod;
  request.maxModRevision = query.maxMod;
  request.minCreateRevision = query.minCreate;
  request.maxCreateRevision = query.maxCreate;
  return request;
}

function drawRange(random: Random, newest: number): NaiveRange {
  const filter = () => (random.oneIn(8) ? random.below(newest + 1) : 0);
  return {
    key: random.pick(keys),
    end: random.pick(ends),
    revision: random.oneIn(2) ? 0 : random.below(newest + 3) - 1,
    limit: random.oneIn(2) ? 0 : random.below(6) - 1,
    order: random.oneIn(2) ? 0 : random.below(3),
    target: random.oneIn(2) ? 0 : random.below(5),
    keysOnly: random.oneIn(3),
    countOnly: random.oneIn(6),
    minMod: filter(),
    maxMod: filter(),
    minCreate: filter(),
    maxCreate: filter(),
  };
}

const view = (kv: Fact) => `${kv.key}=${kv.value} ${kv.create}/${kv.main}/${kv.version} ${kv.lease}`;

/** Decodes the body of a response. */
function parse(body: Bytes): { kvs: string[]; more: boolean; count: number } {
  const result = { kvs: [] as string[], more: false, count: 0 };
  const kv = new KeyValue();
  const reader = new Reader();
  reader.open(body, 0, body.length);
  for (let tag = reader.tag(); tag !== 0; tag = reader.tag()) {
    if (tag === 0x12) {
      const end = reader.bytesField();
      equal(kv.decode(body, reader.fieldStart, end), 0);
      const { createRevision: create, modRevision: main, version, lease } = kv;
      result.kvs.push(view({ key: textOf(kv.key), value: textOf(kv.value), create, main, version, lease, sub: 0 }));
    } else if (tag === 0x18) result.more = reader.bool();
    else if (tag === 0x20) result.count = reader.int64();
    else throw new Error(`field ${tag}`);
  }
  equal(reader.failure, 0);
  return result;
}

/** Reads a range in one go, or in slices of random size with `between` called between them. */
function read(random: Random, store: Store, query: NaiveRange, between?: () => void, partBytes = 20) {
  const cursor = new RangeCursor(store);
  const request = requestOf(query);
  const error = cursor.open(request);
  if (error !== undefined) return error;
  while (!cursor.plan(between === undefined ? undefined : random.below(3))) between?.();
  request.bytes.fill(0); // The transport reuses its buffer.
  const body = new Uint8Array(cursor.bodyBytes);
  let at = 0;
  while (!cursor.done) {
    const limitAt = between === undefined ? body.length : Math.min(body.length, at + random.below(partBytes));
    at = cursor.fill(body, at, limitAt);
    cursor.pin();
    between?.();
  }
  equal(at, body.length, 'the length is as planned');
  equal(store.pins.size, 0);
  return parse(body);
}

function compare(result: ReturnType<typeof read>, expected: NaiveResult, query: NaiveRange): void {
  if (typeof expected === 'string' || typeof result === 'string') {
    equal(result, expected);
    return;
  }
  deepEqual(result, { ...expected, kvs: expected.kvs.map(view) }, JSON.stringify(query));
}

function runCompactions(store: Store): void {
  for (let now = 0; !store.compactor.idle; now += 10) store.compactor.step(now);
}

class Pair {
  readonly values = new MemoryValues();
  readonly naive = new NaiveStore();
  leases = new PlainLeases();
  store: Store;

  constructor(readonly random: Random) {
    this.store = this.#make();
  }

  #make(): Store {
    return new Store(
      {
        index: this.random.oneIn(2) ? new PlainIndex() : new PagedKeyIndex(),
        values: this.values,
        leases: this.leases,
      },
      { compactionBatchLimit: 3, compactionSleepMs: 10 },
    );
  }

  /** Simulates a restart, or the arrival of a snapshot with the same content. */
  restart(): void {
    if (this.random.oneIn(2)) this.store.reset(new PagedKeyIndex());
    else {
      this.leases = new PlainLeases();
      this.store = this.#make();
    }
    finish(withBudget(1 + this.random.below(5), (budget) => loadStore(this.store, budget)));
    // An unfinished compaction to 0 is forgotten, as in etcd.
    if (this.naive.compacted === 0) this.naive.compacted = this.store.compactedRevision;
  }

  write(): void {
    const { random, naive, store } = this;
    const txn = store.begin();
    const put = new Set<string>();
    for (let changes = random.below(4); changes > 0; changes--) {
      const key = random.pick(keys);
      if (random.oneIn(3)) {
        const end = random.pick(ends);
        // A transaction puts a key at most once and does not change it afterwards.
        if (naive.keysOf(key, end, naive.inner).some((fact) => put.has(fact.key))) continue;
        const deleted =
          end === undefined
            ? txn.deleteKey(bytesOf(key))
            : txn.deleteRange(bytesOf(key), end === '' ? undefined : bytesOf(end));
        equal(deleted, naive.delete(key, end));
      } else {
        const value = textOf(random.bytes(random.below(12)));
        const lease = random.oneIn(2) ? 0n : BigInt(random.below(3)) - 1n;
        if (put.has(key)) continue;
        put.add(key);
        txn.put(bytesOf(key), bytesOf(value), lease as LeaseId);
        naive.put(key, value, lease);
      }
      equal(txn.revision, naive.inner);
    }
    naive.end();
    equal(txn.end(), naive.revision);
  }

  compact(): void {
    const revision = this.random.below(this.naive.revision + 2);
    equal(this.store.compactor.schedule(revision), this.naive.compact(revision));
  }

  /**
   * Compares everything that is stored: what compactions drop, what they keep, and which keys are attached to leases.
   */
  compareAll(): void {
    const { store, naive } = this;
    equal(store.revision, naive.revision);
    equal(store.compactedRevision, naive.compacted);
    const stored: string[] = [];
    this.values.scan(
      0,
      0,
      Number.POSITIVE_INFINITY,
      (main, sub, tombstone) => stored.push(`${main}/${sub}/${tombstone}`) > 0,
    );
    deepEqual(
      stored,
      naive.facts.map((fact) => `${fact.main}/${fact.sub}/${fact.value === undefined}`),
    );
    const leased = naive.keysOf('', '', naive.revision).filter((fact) => fact.lease !== 0n);
    deepEqual(
      new Map([...this.leases.attached].sort()),
      new Map(leased.map((fact) => [fact.key, fact.lease as LeaseId])),
    );
    const state = new KeyState();
    for (const key of keys) {
      for (let revision = Math.max(naive.compacted, 1); revision <= naive.revision; revision++) {
        const fact = naive.at(key, revision);
        equal(store.index.findAt(bytesOf(key), revision, state), fact !== undefined);
        const value = store.valueAt(bytesOf(key), revision);
        equal(value?.length, fact && state.storedBytes);
      }
    }
  }
}

test('agrees with a naive store on random histories', () => {
  forSeeds(60, (random) => {
    const pair = new Pair(random);
    for (let turn = 0; turn < 40; turn++) {
      pair.write();
      if (random.oneIn(8)) pair.compact();
      if (random.oneIn(12)) pair.store.compactor.step(turn * 1000);
      if (random.oneIn(15)) pair.restart();
      for (let reads = 0; reads < 6; reads++) {
        const query = drawRange(random, pair.naive.revision);
        compare(read(random, pair.store, query), pair.naive.range(query), query);
      }
    }
    runCompactions(pair.store);
    pair.compareAll();
    pair.restart();
    pair.compareAll();
  });
});

test('a sliced range returns the state at its revision, whatever is written and compacted in the meantime', () => {
  forSeeds(80, (random) => {
    const pair = new Pair(random);
    for (let turn = 0; turn < 12; turn++) pair.write();
    for (let reads = 0; reads < 10; reads++) {
      const query = drawRange(random, pair.naive.revision);
      const expected = pair.naive.range(query);
      let now = 0;
      const between = () => {
        pair.write();
        if (random.oneIn(10)) pair.compact();
        pair.store.compactor.step(now++);
      };
      compare(read(random, pair.store, query, between), expected, query);
    }
    runCompactions(pair.store);
    pair.compareAll();
  });
});

test('a range may take many windows', () => {
  const pair = new Pair(new Random(1));
  const txn = pair.store.begin();
  for (let i = 0; i < 2500; i++) {
    const key = `k${String(i).padStart(5, '0')}`;
    txn.put(bytesOf(key), bytesOf(`v${i}`), noLease);
    pair.naive.put(key, `v${i}`, noLease);
  }
  txn.end();
  pair.naive.end();
  const all = { revision: 0, order: 0, target: 0, countOnly: false, minMod: 0, maxMod: 0, minCreate: 0, maxCreate: 0 };
  for (const keysOnly of [false, true]) {
    for (const limit of [0, 1023, 1024, 1025, 2048, 2499, 2500]) {
      const query = { ...all, key: 'a', end: '', keysOnly, limit };
      compare(read(pair.random, pair.store, query), pair.naive.range(query), query);
    }
  }
});

const plain = { revision: 0, limit: 0, order: 0, target: 0, keysOnly: false, countOnly: false };
const everything = { ...plain, key: 'a', end: '', minMod: 0, maxMod: 0, minCreate: 0, maxCreate: 0 };

/** Writes three windows of keys. */
function fill({ store, naive }: Pair, value: string): void {
  const txn = store.begin();
  for (let i = 0; i < 2500; i++) {
    txn.put(bytesOf(`k${i}`), bytesOf(`${value}${i}`), noLease);
    naive.put(`k${i}`, `${value}${i}`, noLease);
  }
  txn.end();
  naive.end();
}

function overwriteAndCompact(pair: Pair): void {
  fill(pair, 'new');
  equal(pair.store.compactor.schedule(pair.store.revision), undefined);
  runCompactions(pair.store);
}

test('compactions finish while a range is read, and the range stays whole', () => {
  forSeeds(12, (random) => {
    const pair = new Pair(random);
    fill(pair, 'old');
    const options = { keysOnly: random.oneIn(3), order: random.pick([0, 0, 2]), limit: random.pick([0, 2100]) };
    const query = { ...everything, ...options };
    const expected = pair.naive.range(query);
    const at = random.pick([0, 2550, 2600]);
    let slices = 0;
    const between = () => {
      // The first slices plan the range, by up to two keys each.
      if ([at, at + 5].includes(slices++)) overwriteAndCompact(pair);
    };
    compare(read(random, pair.store, query, between, 500), expected, query);
    equal(pair.store.pins.viewAt(2), undefined);
  });
});

test('a compacted range ends when it has stalled, when its space is needed, or without memory for its keys', () => {
  const overtaken = (change: (pair: Pair) => void = () => {}) => {
    const pair = new Pair(new Random(3));
    change(pair);
    fill(pair, 'old');
    const cursor = new RangeCursor(pair.store);
    cursor.open(requestOf(everything));
    equal(cursor.plan(2), false);
    overwriteAndCompact(pair);
    return { cursor, pins: pair.store.pins };
  };
  const { cursor, pins } = overtaken();
  for (let nowMs = 0; nowMs < 10 * stalledMsMax; nowMs += stalledMsMax / 2) {
    cursor.fill(new Uint8Array(10), 0, 10);
    pins.tick(nowMs);
  }
  equal(cursor.isInvalid, false);
  pins.tick(11 * stalledMsMax);
  deepEqual([cursor.isInvalid, pins.size, pins.viewAt(2)], [true, 0, undefined]);

  let needsSpace = () => {};
  const crowded = overtaken(({ values }) => {
    const view = values.view.bind(values);
    values.view = (lost = () => {}) => {
      needsSpace = lost;
      return view();
    };
  });
  equal(crowded.cursor.isInvalid, false);
  needsSpace();
  deepEqual([crowded.cursor.isInvalid, crowded.pins.size], [true, 0]);

  const space = { headroom: 3 };
  const filling = overtaken(({ values }) => Object.assign(values, { space }));
  filling.pins.tick(0);
  equal(filling.cursor.isInvalid, false);
  space.headroom = 1.9;
  filling.pins.tick(0);
  equal(filling.cursor.isInvalid, true);

  const short = overtaken(({ store }) => Object.assign(store, { checkMemory: () => 'tooManyRequests' }));
  deepEqual([short.cursor.isInvalid, short.pins.size], [true, 0]);
});
