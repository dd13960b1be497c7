// Proves: HashKV returns the same hashes as etcd's own store (tests/differential/hashkv) for all revisions of histories with
// compactions. This holds during and after a compaction, after a restart, with either index, and however the work is
// sliced.

import { deepEqual, equal } from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import type { LeaseId } from '../base/ids.js';
import { finish, withBudget } from '../base/tasks/work.js';
import { type ErrorName, errors } from '../wire/errors.js';
import type { KvHash } from './compaction-hashes.js';
import { PagedKeyIndex } from './index/paged-key-index.js';
import { loadStore } from './loader.js';
import { MemoryValues } from './memory-values.js';
import { PlainIndex } from './plain-index.js';
import { Store } from './store.js';
import { hashAll, hashKv } from './store-hashes.js';

interface Step {
  txn?: { key: string; value?: string; lease?: number; delete?: boolean; end?: string }[];
  compact?: number;
  hash?: number;
  answer?: KvHash & { error?: string };
}

const root = dirname(dirname(dirname(fileURLToPath(import.meta.url))));
const histories: Step[][] = JSON.parse(readFileSync(join(root, 'tests/differential/hashkv/vectors.json'), 'utf8'));
const leases = { has: () => true, attach: () => {}, detach: () => {} };
const bytesOf = (text: string) => Uint8Array.from(Buffer.from(text));
const newIndex = { plain: () => new PlainIndex(), paged: () => new PagedKeyIndex() };

function apply(store: Store, txn: NonNullable<Step['txn']>): void {
  const writing = store.begin();
  for (const { key, value = '', lease = 0, delete: isDelete, end } of txn) {
    if (!isDelete) writing.put(bytesOf(key), bytesOf(value), BigInt(lease) as LeaseId);
    else if (end === undefined) writing.deleteKey(bytesOf(key));
    else writing.deleteRange(bytesOf(key), end === '' ? undefined : bytesOf(end));
  }
  writing.end();
}

function hash(store: Store, revision: number, sliceBytes: number): KvHash | ErrorName | undefined {
  const result = finish(withBudget(sliceBytes, (budget) => hashKv(store, revision, budget)));
  equal(store.pins.size, 0);
  if (typeof result !== 'object') return result;
  return { hash: result.hash, compactRevision: result.compactRevision, revision: result.revision };
}

const byText = new Map<string, string>(Object.entries(errors).map(([name, { text }]) => [text, name]));
const expectedError = ({ answer }: Step) => answer?.error && byText.get(`etcdserver: ${answer.error}`);
const expected = (step: Step) => expectedError(step) ?? step.answer;

for (const [kind, make] of Object.entries(newIndex)) {
  test(`hashes are equal to etcd's, ${kind} index`, () => {
    for (const [number, steps] of histories.entries()) {
      const values = new MemoryValues();
      const store = new Store({ index: make(), values, leases }, { compactionBatchLimit: 4, compactionSleepMs: 10 });
      for (const [place, step] of steps.entries()) {
        const at = `history ${number}, step ${place}: ${JSON.stringify(step)}`;
        if (step.txn !== undefined) apply(store, step.txn);
        if (step.compact !== undefined) {
          equal(store.compactor.schedule(step.compact), expectedError(step), at);
          for (let now = 0; !store.compactor.idle; now += 10) store.compactor.step(now);
        }
        if (step.hash !== undefined) {
          for (const sliceBytes of [1, 5000, 1e9]) deepEqual(hash(store, step.hash, sliceBytes), expected(step), at);
        }
      }
      // A restart loses the hashes that compactions left. All others stay the same.
      const remembered = new Set(store.hashes.all.map((each) => each.revision));
      const again = new Store({ index: make(), values, leases });
      finish(loadStore(again));
      for (const step of steps.slice(-10)) {
        if (step.hash === undefined || remembered.has(step.hash)) continue;
        deepEqual(hash(again, step.hash, 1e9), expected(step));
      }
    }
  });
}

test('a hash is the same before, during and after a compaction', () => {
  for (const steps of histories) {
    const store = new Store(
      { index: new PlainIndex(), values: new MemoryValues(), leases },
      { compactionBatchLimit: 1, compactionSleepMs: 0 },
    );
    for (const { txn } of steps) if (txn !== undefined) apply(store, txn);
    // Without any live key the hashes would differ, as they do in etcd.
    apply(store, [{ key: 'z', value: 'alive' }]);
    const target = Math.floor(store.revision / 2);
    store.compactor.schedule(target);
    const before = hash(store, 0, 1e9);
    for (let now = 0; !store.compactor.idle; now++) {
      store.compactor.step(now);
      deepEqual(hash(store, 0, 1e9), before);
    }
  }
});

test('the hash of everything covers records and values, but not those that belong to one member only', () => {
  const values = new MemoryValues();
  const store = new Store({ index: new PlainIndex(), values, leases });
  const all = () => finish(withBudget(1, (budget) => hashAll(store, budget)));
  const empty = all();
  values.setRecord('meta', bytesOf('term'), bytesOf('1'));
  equal(all(), empty);
  values.setRecord('meta', bytesOf('confState'), bytesOf('{}'));
  const record = all();
  equal(record === empty, false);
  apply(store, [{ key: 'a', value: 'b' }]);
  equal(all() === record, false);
});

test('a compaction leaves the same hash, whether or not the one before it was over when it was scheduled', () => {
  const [longTimeouts, hasty] = [true, false].map((waits) => {
    const store = new Store({ index: new PlainIndex(), values: new MemoryValues(), leases });
    for (let i = 0; i < 5; i++) apply(store, [{ key: 'a', value: `${i}` }]);
    for (const revision of [3, 4]) {
      store.compactor.schedule(revision);
      while ((waits || revision === 4) && !store.compactor.idle) store.compactor.step(0);
    }
    return hash(store, 4, 1e9);
  });
  deepEqual(hasty, longTimeouts);
});
