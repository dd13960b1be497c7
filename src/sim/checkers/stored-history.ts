/**
 * Compares the history that a member keeps, in its key index and in its values, with the model's.
 *
 * A member must have every change that survives the last compaction. It may have older changes only while that
 * compaction is running, and never a put without the later put or delete that superseded it.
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
export function storedValueOf(change: Fact): Bytes {
  const known = encodings.get(change);
  if (known !== undefined) return known;
  const { key, value, main, version, lease } = change;
  const revisions = { createRevision: BigInt(change.create), modRevision: BigInt(main), version: BigInt(version) };
  const content = value === undefined ? {} : { value: utf8(value), lease, ...revisions };
  const encoded = toBinary(KeyValueSchema, create(KeyValueSchema, { key: keyBytes(key), ...content }));
  encodings.set(change, encoded);
  return encoded;
}

/** The history of the model after one entry. */
export class ExpectedHistory {
  readonly revision: number;
  readonly compacted: number;
  /** The newest change of each key that is alive. */
  readonly live: Fact[] = [];
  /** Whether the index has the empty key of a raised revision. */
  readonly #isRaised: boolean;
  readonly #all: Fact[] = [];
  readonly #byKey = new Map<string, Fact[]>();
  /** The changes that the last compaction keeps. */
  readonly #retained = new Set<Fact>();

  constructor(model: Model, index: number) {
    this.revision = model.revisionAt(index);
    this.compacted = model.compactions.at(index);
    this.#isRaised = model.raisedTo.some((revision) => revision <= this.revision);
    for (const change of model.store.history) {
      if (change.main > this.revision) break;
      this.#all.push(change);
      if (this.#byKey.get(change.key)?.push(change) === undefined) this.#byKey.set(change.key, [change]);
    }
    for (const changes of this.#byKey.values()) this.#retain(changes);
  }

  #retain(changes: readonly Fact[]): void {
    const newest = changes.at(-1);
    if (newest?.value !== undefined) this.live.push(newest);
    const at = changes.findLastIndex(({ main }) => main <= this.compacted);
    const last = changes[at];
    const isLastKept = last !== undefined && (last.value !== undefined || last.main === this.compacted);
    for (const change of changes.slice(isLastKept ? at : at + 1)) this.#retained.add(change);
  }

  /** `isCompacting`: the member has not finished the last compaction. */
  checkIndex(what: string, index: KeyIndex, isCompacting: boolean): void {
    const indexed = new Set<string>();
    const first = { key: noBytes, until: Number.POSITIVE_INFINITY };
    index.scanSizes(first, undefined, (key) => indexed.add(keyText(key)), Number.POSITIVE_INFINITY);
    for (const { key } of this.#retained) indexed.add(key);
    if (this.#isRaised) indexed.delete('');
    for (const key of indexed) this.#checkKey(`${what}: the key index`, index, key, isCompacting);
    const counts = `${index.liveKeys} ${index.count(noBytes, undefined, 0)}`;
    const expected = this.live.length + Number(this.#isRaised);
    assertEq(`${what}: the number of keys`, counts, `${expected} ${expected}`);
  }

  /** Walks both histories back from the newest change. The index shows the last change of each transaction. */
  #checkKey(what: string, index: KeyIndex, key: string, isCompacting: boolean): void {
    const [bytes, changes, state] = [keyBytes(key), this.#byKey.get(key) ?? [], new KeyState()];
    let main = index.changedAt(bytes, Number.MAX_SAFE_INTEGER);
    for (let at = changes.length - 1; main > 0 || this.#retained.has(changes[at] as Fact);) {
      const change = changes[at];
      assert(change?.main === main, () => `${what} has ${key} at ${main}, wanted ${change?.main ?? 0}`);
      if (change === undefined) return;
      assert(isCompacting || this.#retained.has(change), () => `${what} has ${key} at ${main}, which is compacted`);
      const isAlive = index.findAt(bytes, main, state);
      assert(
        isAlive ? matchesKeyState(change, state) : change.value === undefined,
        () => `${what} has ${isAlive ? Object.values(state).join('/') : 'a deletion'} for ${factLine(change)}`,
      );
      while (changes[at]?.main === main) at--;
      main = index.changedAt(bytes, main - 1);
    }
  }

  checkValues(what: string, values: ValueStore, isCompacting: boolean): void {
    let at = 0;
    const skip = (until: (change: Fact) => boolean) => {
      for (let change = this.#all[at]; change !== undefined && !until(change); change = this.#all[++at])
        assert(!this.#retained.has(change), () => `${what}: the values lack ${factLine(change)}`);
    };
    values.scan(0, 0, Number.MAX_SAFE_INTEGER, (main, sub, tombstone, value) => {
      skip((change) => change.main > main || (change.main === main && change.sub >= sub));
      const change = this.#all[at++];
      const isRight = change?.main === main && change.sub === sub && tombstone === (change.value === undefined);
      assert(isRight && equalBytes(value, storedValueOf(change)), () => `${what}: the value of ${main}/${sub} differs`);
      // A transaction at the compacted revision may have deleted a key and put it again.
      const mayStay = isCompacting || main === this.compacted || this.#retained.has(change as Fact);
      assert(mayStay, () => `${what}: the values have ${main}/${sub}, which is compacted`);
      return true;
    });
    skip(() => false);
  }
}

function matchesKeyState(change: Fact, { main, sub, create, version, lease, storedBytes }: KeyState): boolean {
  const isAt = main === change.main && sub === change.sub && create === change.create && version === change.version;
  return isAt && lease === change.lease && storedBytes === storedValueOf(change).length;
}
