/**
 * Compares the history that a member keeps, in its key index and in its values, with the model's.
 *
 * A member must have every change that the last compaction keeps. It may have older ones only while that compaction is
 * unfinished, and never a put without the change that ended it.
 */
import { create, toBinary } from '@bufbuild/protobuf';
import { type Bytes, equalBytes, noBytes, utf8 } from '../../base/bytes.js';
import { KeyValueSchema } from '../../gen/mvccpb/kv_pb.js';
import { type KeyIndex, KeyState } from '../../mvcc/key-index.js';
import type { ValueStore } from '../../mvcc/value-store.js';
import { keyBytes, keyText } from '../../server/fixtures/key-text.js';
import type { Fact } from '../../server/fixtures/naive-store.js';
import { assert, assertEq } from './checker.js';
import { factLine, type Model } from './model.js';

const encodings = new WeakMap<Fact, Bytes>();

/** The `KeyValue` that a member stores for a change. */
export function storedValueOf(fact: Fact): Bytes {
  const known = encodings.get(fact);
  if (known !== undefined) return known;
  const { key, value, main, version, lease } = fact;
  const revisions = { createRevision: BigInt(fact.create), modRevision: BigInt(main), version: BigInt(version) };
  const content = value === undefined ? {} : { value: utf8(value), lease, ...revisions };
  const encoded = toBinary(KeyValueSchema, create(KeyValueSchema, { key: keyBytes(key), ...content }));
  encodings.set(fact, encoded);
  return encoded;
}

/** The history of the model after one entry. */
export class ExpectedHistory {
  readonly revision: number;
  readonly compacted: number;
  /** The newest change of each key that is alive. */
  readonly live: Fact[] = [];
  readonly #all: Fact[] = [];
  readonly #byKey = new Map<string, Fact[]>();
  /** The changes that the last compaction keeps. */
  readonly #retained = new Set<Fact>();

  constructor(model: Model, index: number) {
    this.revision = model.revisionAt(index);
    this.compacted = model.compactions.at(index);
    for (const fact of model.store.history) {
      if (fact.main > this.revision) break;
      this.#all.push(fact);
      if (this.#byKey.get(fact.key)?.push(fact) === undefined) this.#byKey.set(fact.key, [fact]);
    }
    for (const facts of this.#byKey.values()) this.#retain(facts);
  }

  #retain(facts: readonly Fact[]): void {
    const newest = facts.at(-1);
    if (newest?.value !== undefined) this.live.push(newest);
    const at = facts.findLastIndex(({ main }) => main <= this.compacted);
    const last = facts[at];
    const isLastKept = last !== undefined && (last.value !== undefined || last.main === this.compacted);
    for (const fact of facts.slice(isLastKept ? at : at + 1)) this.#retained.add(fact);
  }

  /** `isCompacting`: the member has not finished the last compaction. */
  checkIndex(what: string, index: KeyIndex, isCompacting: boolean): void {
    const indexed = new Set<string>();
    const first = { key: noBytes, until: Number.POSITIVE_INFINITY };
    index.measure(first, undefined, (key) => indexed.add(keyText(key)), Number.POSITIVE_INFINITY);
    for (const { key } of this.#retained) indexed.add(key);
    for (const key of indexed) this.#checkKey(`${what}: the key index`, index, key, isCompacting);
    const counts = `${index.liveKeys} ${index.count(noBytes, undefined, 0)}`;
    assertEq(`${what}: the number of keys`, counts, `${this.live.length} ${this.live.length}`);
  }

  /** Walks both histories back from the newest change. The index shows the last change of each transaction. */
  #checkKey(what: string, index: KeyIndex, key: string, isCompacting: boolean): void {
    const [bytes, facts, state] = [keyBytes(key), this.#byKey.get(key) ?? [], new KeyState()];
    let main = index.changedAt(bytes, Number.MAX_SAFE_INTEGER);
    for (let at = facts.length - 1; main > 0 || this.#retained.has(facts[at] as Fact); ) {
      const fact = facts[at];
      assert(fact?.main === main, () => `${what} has ${key} at ${main}, wanted ${fact?.main ?? 0}`);
      if (fact === undefined) return;
      assert(isCompacting || this.#retained.has(fact), () => `${what} has ${key} at ${main}, which is compacted`);
      const isAlive = index.findAt(bytes, main, state);
      assert(
        isAlive ? isStateOf(fact, state) : fact.value === undefined,
        () => `${what} has ${isAlive ? Object.values(state).join('/') : 'a deletion'} for ${factLine(fact)}`,
      );
      while (facts[at]?.main === main) at--;
      main = index.changedAt(bytes, main - 1);
    }
  }

  checkValues(what: string, values: ValueStore, isCompacting: boolean): void {
    let at = 0;
    const skip = (until: (fact: Fact) => boolean) => {
      for (let fact = this.#all[at]; fact !== undefined && !until(fact); fact = this.#all[++at])
        assert(!this.#retained.has(fact), () => `${what}: the values lack ${factLine(fact)}`);
    };
    values.scan(0, 0, Number.MAX_SAFE_INTEGER, (main, sub, tombstone, value) => {
      skip((fact) => fact.main > main || (fact.main === main && fact.sub >= sub));
      const fact = this.#all[at++];
      const isRight = fact?.main === main && fact.sub === sub && tombstone === (fact.value === undefined);
      assert(isRight && equalBytes(value, storedValueOf(fact)), () => `${what}: the value of ${main}/${sub} differs`);
      // A transaction at the compacted revision may have deleted a key and put it again.
      const mayStay = isCompacting || main === this.compacted || this.#retained.has(fact as Fact);
      assert(mayStay, () => `${what}: the values have ${main}/${sub}, which is compacted`);
      return true;
    });
    skip(() => false);
  }
}

function isStateOf(fact: Fact, { main, sub, create, version, lease, storedBytes }: KeyState): boolean {
  const isAt = main === fact.main && sub === fact.sub && create === fact.create && version === fact.version;
  return isAt && lease === fact.lease && storedBytes === storedValueOf(fact).length;
}
