// Proves: all work on a long history is done in slices whose cost does not depend on its length, so other requests
// never wait for it.

import { equal, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { utf8 } from '../base/bytes.js';
import { noLease } from '../base/ids.js';
import { endOfKey } from '../base/keys/range-ends.js';
import { withBudget } from '../base/tasks/work.js';
import { PagedKeyIndex } from './index/paged-key-index.js';
import { MemoryValues } from './memory-values.js';
import { isAnyAlive } from './sliced-scans.js';
import { Store } from './store.js';
import { hashKv } from './store-hashes.js';
import { WatchHub } from './watch/hub.js';
import { variantBit } from './watch/watcher.js';

/**
 * Limit for one slice: values read plus index records looked at, about 2 ms. `tests/e2e/history` measures full size with
 * a clock.
 */
const workMax = 25_000;
const revisions = 30_000;
const key = utf8('counter');

/** A store that counts how much of its history is read. */
class Counted {
  readonly index = new PagedKeyIndex();
  readonly values = new MemoryValues();
  readonly store = new Store({
    index: this.index,
    values: this.values,
    leases: { has: () => true, attach() {}, detach() {} },
  });
  readonly hub = new WatchHub(this.store);
  #work = 0;

  constructor() {
    const { values } = this;
    const { history } = this.index;
    const main = history.main.bind(history);
    history.main = (record) => this.#count(main(record));
    const get = values.get.bind(values);
    values.get = (at, sub) => this.#count(get(at, sub));
    const scan = values.scan.bind(values);
    values.scan = (from, sub, end, visit) => scan(from, sub, end, (...row) => this.#count(visit(...row)));
  }

  #count<T>(result: T): T {
    this.#work++;
    return result;
  }

  put(...keys: readonly Uint8Array[]): void {
    const writing = this.store.begin();
    for (const each of keys) writing.put(each, utf8('value'), noLease);
    writing.end();
  }

  /** Calls `slice` until it returns true. Returns the number of calls. */
  inSlices(name: string, slice: () => boolean): number {
    for (let slices = 1; ; slices++) {
      this.#work = 0;
      const done = slice();
      ok(this.#work <= workMax, `${name}: ${this.#work} in slice ${slices}`);
      if (done) return slices;
    }
  }

  hash(): void {
    const hashing = withBudget(1 << 20, (budget) => hashKv(this.store, 0, budget));
    this.inSlices('hash', () => {
      const { done, value } = hashing.next();
      if (done === true) equal(typeof value, 'object');
      return done === true;
    });
  }

  compact(revision: number): void {
    const { compactor } = this.store;
    equal(compactor.schedule(revision), undefined);
    let nowMs = 0;
    this.inSlices(`compaction to ${revision}`, () => {
      nowMs += 1000;
      compactor.step(nowMs);
      return compactor.idle;
    });
  }

  /**
   * Starts `watchers` watchers, each a few revisions after the one before. Returns the number of events they are sent.
   */
  watch(watchers: number, from: number): number {
    let events = 0;
    for (let i = 0; i < watchers; i++) {
      const sink = {
        writable: true,
        compacted() {},
        events: (_: unknown, { encodedCount: encoded }: { encodedCount: number }) => (events += encoded),
      };
      const spec = { id: 0, key, end: endOfKey(key), progressNotify: false, fragment: false };
      this.hub.watch(this.hub.open(sink), {
        ...spec,
        startRevision: from + 7 * i,
        variant: i % 2 ? 0 : variantBit.prevKv,
      });
    }
    this.inSlices(`${watchers} watchers`, () => !this.hub.catchUp());
    return events;
  }
}

test('a key with a long history is watched, read, hashed and compacted in slices', () => {
  const counted = new Counted();
  const { store } = counted;
  while (store.revision <= revisions) counted.put(key);
  equal(counted.watch(1, 2), revisions);
  counted.watch(40, revisions - 5000);
  for (let revision = 2; revision < revisions; revision += 997)
    counted.inSlices('a get', () => store.valueAt(key, revision) !== undefined);
  counted.hash();
  while (store.revision <= 1.5 * revisions) counted.put(utf8('one'), utf8('two'));
  counted.compact(revisions >>> 1);
  counted.hash();
  equal(counted.watch(1, revisions >>> 1), (revisions >>> 1) + 2);
  counted.compact(store.revision);
  counted.hash();
  equal(counted.index.history.used, 0);
});

test('many deleted keys are searched, hashed and compacted in slices', () => {
  const counted = new Counted();
  const { store } = counted;
  for (let i = 0; i < revisions; i++) counted.put(utf8(`key ${i}`));
  const { revision } = store;
  const writing = store.begin();
  equal(writing.deleteRange(utf8('key'), undefined), revisions);
  writing.end();
  const search = isAnyAlive(store.index, store.revision, 100);
  const slices = counted.inSlices('search', () => {
    const { done, value } = search.next();
    if (done === true) equal(value, false);
    return done === true;
  });
  ok(slices > revisions / 110, 'deleted keys count too');
  counted.hash();
  counted.compact(revision);
  counted.hash();
  counted.compact(revision + 1);
  counted.hash();
  counted.put(key);
  counted.compact(revision + 2);
  equal(counted.index.liveKeys, 1);
  equal(counted.index.history.used, 0);
});
