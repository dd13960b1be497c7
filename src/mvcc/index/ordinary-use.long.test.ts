// Proves: the paged index handles what ordinary clients do, and always agrees with the plain index, across compactions
// and restarts.
import { deepEqual, equal } from 'node:assert/strict';
import { test } from 'node:test';
import { type Bytes, noBytes, utf8 } from '../../base/bytes.js';
import { forSeeds } from '../../base/fixtures/seeds.js';
import { type LeaseId, noLease } from '../../base/ids.js';
import type { Random } from '../../base/random.js';
import type { Action, Operation } from '../../server/fixtures/action.js';
import { keyNames, type NameKind, nameKinds } from '../../server/fixtures/key-names.js';
import { keyBytes, keyText } from '../../server/fixtures/key-text.js';
import { ordinaryUse } from '../../server/fixtures/ordinary-use.js';
import { checkIndex } from '../fixtures/check-index.js';
import { type KeyIndex, KeyState } from '../key-index.js';
import { PlainIndex } from '../plain-index.js';
import { PagedKeyIndex } from './paged-key-index.js';
import { readSavedIndex, writeSavedIndex } from './saved-index.js';

const small = { chunkPagesLog2: 4, chunkRecordsLog2: 4 };

/** Drives an index as a store does: one revision per transaction, which changes each key at most once. */
class Driven {
  readonly #state = new KeyState();
  readonly #leases = new Map<number, Set<string>>();
  readonly #changed = new Set<string>();
  main = 1;
  compacted = 0;

  constructor(public index: KeyIndex) {}

  act(action: Action): void {
    this.#changed.clear();
    if (action.kind === 'compact') return this.#compact(Math.max(this.compacted, this.main - action.behind));
    if (action.kind === 'txn') for (const operation of this.#branch(action)) this.#operate(operation);
    else if (action.kind === 'revoke') for (const key of this.#leases.get(action.lease) ?? []) this.#tombstone(key);
    else if (action.kind !== 'grant' && action.kind !== 'keepAlive') this.#operate(action);
    if (this.#changed.size > 0) this.main++;
  }

  /** All live keys, and the number of keys that were alive halfway back. */
  results(): unknown[] {
    const rows: unknown[] = [];
    this.index.scan(noBytes, undefined, 0, (key, { main, sub, create, version, lease }) => {
      rows.push([keyText(key), main, sub, create, version, lease]);
      return true;
    });
    const halfway = (this.compacted + this.main) >>> 1;
    return [...rows, this.index.count(noBytes, undefined, halfway), this.index.count(utf8('k'), utf8('t'), 0)];
  }

  #branch({ conditions, success, failure }: Action & { kind: 'txn' }): readonly Operation[] {
    const holds = conditions.every(({ key, version }) => {
      return (this.index.find(key, this.#state) ? this.#state.version : 0) === version;
    });
    return holds ? success : failure;
  }

  #operate(operation: Operation): void {
    if (operation.kind === 'put') this.#put(operation.key, operation.lease);
    if (operation.kind !== 'delete') return;
    const met: string[] = [];
    if (operation.end === undefined) met.push(keyText(operation.key));
    else
      this.index.scan(operation.key, operation.end, 0, (key) => {
        met.push(keyText(key));
        return true;
      });
    for (const key of met) this.#tombstone(key);
  }

  #put(key: Bytes, lease: number): void {
    const text = keyText(key);
    if (this.#changed.has(text)) return;
    const id = lease === 0 ? noLease : (BigInt(lease) as LeaseId);
    const before = this.index.put(key, this.main + 1, this.#changed.size, id, this.#state);
    this.#changed.add(text);
    this.#leases.get(Number(before))?.delete(text);
    if (lease === 0) return;
    if (!this.#leases.has(lease)) this.#leases.set(lease, new Set());
    this.#leases.get(lease)?.add(text);
  }

  #tombstone(text: string): void {
    if (this.#changed.has(text)) return;
    if (this.index.tombstone(keyBytes(text), this.main + 1, this.#changed.size)) this.#changed.add(text);
  }

  #compact(revision: number): void {
    this.compacted = revision;
    let from: Bytes | undefined;
    do from = this.index.compact(revision, from, 500, () => {});
    while (from !== undefined);
  }
}

/** Saves the index and loads it, as in a restart after an orderly stop. */
function restarted(index: PagedKeyIndex): PagedKeyIndex {
  const file = Buffer.concat([...writeSavedIndex(index, { revision: 1, compactRevision: 0 })].flat());
  let at = 0;
  const loaded = readSavedIndex((bytes) => {
    bytes.set(file.subarray(at, at + bytes.length));
    at += bytes.length;
    return true;
  }, small);
  if (loaded === undefined) throw new Error('the saved index was refused');
  return loaded.index;
}

test('agrees with the plain index under ordinary use', () => {
  forSeeds(30, (random) => {
    const paged = new Driven(new PagedKeyIndex(small));
    const plain = new Driven(new PlainIndex());
    let actions = 0;
    for (const action of ordinaryUse(random, { actions: 4000, keysMax: 3000, valueBytesMax: 0 })) {
      paged.act(action);
      plain.act(action);
      if (++actions % 1000 !== 0) continue;
      checkIndex(paged.index as PagedKeyIndex);
      deepEqual(paged.results(), plain.results());
      if (random.oneIn(3)) paged.index = restarted(paged.index as PagedKeyIndex);
    }
  });
});

/** Puts `count` keys of one kind into an empty index, in the order of their numbers. */
function filled(kind: NameKind, random: Random, count: number): PagedKeyIndex {
  const index = new PagedKeyIndex(small);
  const state = new KeyState();
  const name = keyNames[kind](random);
  const keys = new Set<string>();
  for (let n = 0; n < count; n++) {
    index.put(name(n), n + 2, 0, noLease, state);
    keys.add(keyText(name(n)));
  }
  equal(index.liveKeys, keys.size);
  return index;
}

test('accepts keys of every kind in their natural order, from the first one on', () => {
  for (const kind of nameKinds) forSeeds(5, (random) => checkIndex(filled(kind, random, 2500)));
});
