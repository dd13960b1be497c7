// Proves: a store handles what ordinary clients do. At every check, it holds what the naive store holds, and its hash
// equals that of a store on the plain index. Both still hold after it is loaded again, from its values or from a saved
// index.

import { deepEqual, equal, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { type Bytes, concatBytes, noBytes } from '../base/bytes.js';
import { forSeeds } from '../base/fixtures/seeds.js';
import type { LeaseId } from '../base/ids.js';
import { finish, withBudget } from '../base/tasks/work.js';
import type { Action, Condition, Delete, Operation, Put } from '../server/fixtures/action.js';
import { keyBytes, keyText } from '../server/fixtures/key-text.js';
import { type Fact, NaiveStore } from '../server/fixtures/naive-store.js';
import { ordinaryUse } from '../server/fixtures/ordinary-use.js';
import { KeyValue } from '../wire/messages/key-value.js';
import { checkIndex } from './fixtures/check-index.js';
import { PagedKeyIndex } from './index/paged-key-index.js';
import { compactSaved, isUsable, readSavedIndex, valueCrcAt, writeSavedIndex } from './index/saved-index.js';
import type { KeyIndex } from './key-index.js';
import { loadStore } from './loader.js';
import { MemoryValues } from './memory-values.js';
import { PlainIndex } from './plain-index.js';
import { Store } from './store.js';
import { hashKv } from './store-hashes.js';
import type { WriteTxn } from './write-txn.js';

const small = { chunkPagesLog2: 4, chunkRecordsLog2: 4 };
const leases = { has: () => true, attach: () => {}, detach: () => {} };
const view = ({ key, value, create, main, version, lease }: Fact) =>
  `${key}=${value} ${create}/${main}/${version}/${lease}`;

function storeOn(index: KeyIndex, values = new MemoryValues()): Store {
  return new Store({ index, values, leases }, { compactionBatchLimit: 100, compactionSleepMs: 0 });
}

/** Three stores that get the same requests. */
class Driven {
  readonly naive = new NaiveStore();
  paged = storeOn(new PagedKeyIndex(small));
  plain = storeOn(new PlainIndex());
  readonly #changed = new Set<string>();

  act(action: Action): void {
    if (action.kind === 'grant' || action.kind === 'keepAlive') return;
    if (action.kind === 'compact') return this.#compact(this.naive.revision - action.behind);
    const txns = [this.paged.begin(), this.plain.begin()];
    this.#changed.clear();
    for (const operation of this.#operationsOf(action)) {
      if (operation.kind === 'put') this.#put(operation, txns);
      else if (operation.kind === 'delete') this.#delete(operation, txns);
    }
    this.naive.end();
    for (const txn of txns) equal(txn.end(), this.naive.revision);
  }

  #operationsOf(action: Exclude<Action, { kind: 'grant' | 'keepAlive' | 'compact' }>): readonly Operation[] {
    if (action.kind === 'txn')
      return action.conditions.every((each) => this.#holds(each)) ? action.success : action.failure;
    if (action.kind !== 'revoke') return [action];
    const attached = this.#alive().filter(({ lease }) => lease === BigInt(action.lease));
    return attached.map(({ key }) => ({ kind: 'delete', key: keyBytes(key) }));
  }

  #holds({ key, version }: Condition): boolean {
    return (this.naive.at(keyText(key), this.naive.revision)?.version ?? 0) === version;
  }

  /** True for the first change of a key in a transaction, because a transaction changes each key only once. */
  #isFirst(key: string): boolean {
    const first = !this.#changed.has(key);
    this.#changed.add(key);
    return first;
  }

  #put({ key, value, lease }: Put, txns: readonly WriteTxn[]): void {
    if (!this.#isFirst(keyText(key))) return;
    for (const txn of txns) txn.put(key, value, BigInt(lease) as LeaseId);
    this.naive.put(keyText(key), keyText(value), BigInt(lease));
  }

  #delete({ key, end }: Delete, txns: readonly WriteTxn[]): void {
    const met = this.naive.keysOf(keyText(key), end && keyText(end), this.naive.inner);
    for (const { key: each } of met) {
      if (!this.#isFirst(each)) continue;
      for (const txn of txns) txn.deleteKey(keyBytes(each));
      this.naive.delete(each, undefined);
    }
  }

  #compact(revision: number): void {
    const error = this.naive.compact(Math.max(0, revision));
    for (const { compactor } of [this.paged, this.plain]) {
      equal(compactor.schedule(Math.max(0, revision)), error);
      for (let now = 0; !compactor.idle; now++) compactor.step(now);
    }
  }

  #alive(revision = this.naive.revision): Fact[] {
    return this.naive.keysOf('', '', revision);
  }

  compare(): void {
    const { naive, paged, plain } = this;
    checkIndex(paged.index as PagedKeyIndex);
    const halfway = Math.max(1, Math.ceil((naive.compacted + naive.revision) / 2));
    for (const revision of [naive.revision, halfway]) {
      deepEqual(rows(paged, revision), this.#alive(revision).map(view));
      equal(paged.index.count(noBytes, undefined, revision), this.#alive(revision).length);
      equal(hash(paged, revision), hash(plain, revision));
    }
  }

  /** Restarts as after a crash, with nothing but the values, or as after an orderly stop, with the saved index. */
  restart(orderly: boolean): void {
    const { index, values, revision, compactedRevision } = this.paged;
    const kept = orderly ? again(index as PagedKeyIndex, revision, compactedRevision, values) : undefined;
    this.paged = storeOn(kept ?? new PagedKeyIndex(small), values as MemoryValues);
    finish(withBudget(1000, (budget) => loadStore(this.paged, budget, kept && revision)));
    equal(this.paged.revision, revision);
  }
}

/** Writes the index to a file and reads it back, if the values say that it may be used. */
function again(index: PagedKeyIndex, revision: number, compactRevision: number, values: Store['values']) {
  const file = concatBytes(
    [...writeSavedIndex(index, { revision, compactRevision, valueCrc: valueCrcAt(revision, values) })].flat(),
  );
  let at = 0;
  const loaded = readSavedIndex((bytes: Bytes) => {
    bytes.set(file.subarray(at, at + bytes.length));
    at += bytes.length;
    return true;
  }, small);
  return loaded !== undefined && isUsable(loaded, values) ? compactSaved(loaded, values).index : undefined;
}

function rows(store: Store, revision: number): string[] {
  const found: string[] = [];
  const kv = new KeyValue();
  store.index.scan(noBytes, undefined, revision, (key, { main, sub }) => {
    const stored = store.getStored(main, sub);
    equal(kv.decode(stored, 0, stored.length), 0);
    const { createRevision: create, modRevision, version, lease } = kv;
    const fact = { key: keyText(key), value: keyText(kv.value), create, main: modRevision, sub, version, lease };
    return found.push(view(fact)) > 0;
  });
  return found;
}

function hash(store: Store, revision: number): number | undefined {
  const result = finish(withBudget(100_000, (budget) => hashKv(store, revision, budget)));
  ok(typeof result === 'object');
  return result.hash;
}

test('agrees with a naive store and a plain index under ordinary use', () => {
  forSeeds(8, (random) => {
    const driven = new Driven();
    let actions = 0;
    for (const action of ordinaryUse(random, { actions: 3000, keysMax: 2000, valueBytesMax: 100 })) {
      driven.act(action);
      if (++actions % 750 !== 0) continue;
      driven.compare();
      if (random.oneIn(2)) driven.restart(random.oneIn(2));
      driven.compare();
    }
  });
});
