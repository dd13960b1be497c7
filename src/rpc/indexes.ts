/**
 * `quorate.Indexes`: which indexed collections hold some keys. A tool asks before it writes records, because a user who
 * may write them is often not allowed to read the keys of their indexes.
 *
 * The response has only prefixes of keys that the caller may write, and nothing of the indexes. It is linearizable.
 */
import { fromBinary } from '@bufbuild/protobuf';
import { type Bytes, noBytes } from '../base/bytes.js';
import { indexPrefixOf } from '../base/keys/index-keys.js';
import { endOfPrefix } from '../base/keys/range-ends.js';
import { Budget, sliceCost, valueCost } from '../base/tasks/work.js';
import { bytesOfChars, collectionBytesMax, type IndexState, readIndex } from '../diagnosis/indexes.js';
import { keyChars } from '../diagnosis/locks.js';
import { KeyValueSchema } from '../gen/mvccpb/kv_pb.js';
import { CoveringRequestSchema, CoveringResponseSchema } from '../gen/quoratepb/indexes_pb.js';
import { KeyState } from '../mvcc/key-index.js';
import type { Store } from '../mvcc/store.js';
import type { Method } from '../wire/grpc/service.js';
import { generatedHeader, generatedMethod } from './generated-method.js';
import type { Responder } from './responder.js';

export function indexMethods(responder: Responder, store: Store): [string, Method][] {
  const covering = generatedMethod(responder, CoveringRequestSchema, CoveringResponseSchema, ({ keys }, reply) =>
    reply.afterReadIndex(() => {
      const caller = responder.callerOf(reply.call);
      if (caller === undefined) return;
      const search = new CoveringSearch(store);
      let checked = 0;
      for (const key of keys) {
        if (search.isSpent) break;
        const error = responder.guard.checkWrite(caller, key, noBytes) ?? responder.checkAuthRevision(caller);
        if (error !== undefined) return reply.reject(error);
        search.add(key);
        checked++;
      }
      const [indexed, uncertain] = [search.prefixesOf('indexed'), search.prefixesOf('uncertain')];
      reply.send({ header: generatedHeader(responder), checked: BigInt(checked), indexed, uncertain });
    }),
  );
  return [['/quorate.Indexes/Covering', covering]];
}

/** A call ends with the key that exceeds this. It does not depend on stored keys, so `checked` tells nothing of them. */
const prefixesMax = 2048;
const keyBytesMax = 32 << 10;
/** The start of a key shows what it is to an index. */
const examinedKeyBytesMax = 4096;
/** What a stored pair may have beside its key, if it is a token, a mark or an entry. */
const smallPairBytesMax = 96;
const otherValue = Uint8Array.of(0);

class CoveringSearch {
  readonly #store: Store;
  /** For reading indexes. Once it is spent, a prefix that has keys in the place of an index is `uncertain`. */
  readonly #budget = new Budget(2 * sliceCost);
  readonly #kinds = new Map<string, IndexState['kind']>();
  #keyBytes = 0;

  constructor(store: Store) {
    this.#store = store;
    this.#budget.renew();
  }

  get isSpent(): boolean {
    return this.#kinds.size >= prefixesMax || this.#keyBytes >= keyBytesMax;
  }

  prefixesOf(wanted: IndexState['kind']): Bytes[] {
    return [...this.#kinds].flatMap(([prefix, kind]) => (kind === wanted ? [bytesOfChars(prefix)] : []));
  }

  add(key: Bytes): void {
    const chars = keyChars(key.subarray(0, collectionBytesMax));
    const ownCount = Number(this.#store.index.find(key, new KeyState()));
    this.#keyBytes += 32 + key.length;
    // The prefixes of a known prefix are known too.
    let known = chars.length;
    while (known > 0 && !this.#kinds.has(chars.slice(0, known))) known--;
    for (let [length, hasOthers] = [known + 1, true]; length <= chars.length; length++) {
      const prefix = chars.slice(0, length);
      // The index keys of this prefix and of all longer ones begin with all of it but its last byte.
      hasOthers &&= this.#countUnder(key.subarray(0, length - 1)) > ownCount;
      const isOccupied =
        hasOthers && !prefix.endsWith('#') && this.#countUnder(indexPrefixOf(key.subarray(0, length))) > 0;
      this.#kinds.set(prefix, isOccupied ? this.#kindOf(prefix) : 'none');
    }
  }

  /** Counts the changes of a transaction that is being applied too. It precedes any write that the caller sends next. */
  #countUnder(prefix: Bytes): number {
    return this.#store.index.count(prefix, endOfPrefix(prefix), 0);
  }

  #kindOf(collection: string): IndexState['kind'] {
    const store = this.#store;
    const reading = readIndex(collection, true);
    let step = reading.next();
    while (!step.done) {
      let first: { key: Bytes; state: KeyState } | undefined;
      const visit = (key: Bytes, state: KeyState) => {
        first = { key: key.slice(), state: { ...state } };
        return false;
      };
      for (let from: Bytes | undefined = step.value.key; from !== undefined && first === undefined;) {
        if (this.#budget.left <= 0) return 'uncertain';
        from = store.visitSome(from, step.value.rangeEnd, store.revision, visit, this.#budget);
      }
      step = reading.next(first && this.#pairOf(first.key, first.state));
    }
    return step.value.kind;
  }

  #pairOf(key: Bytes, { main, sub, storedBytes }: KeyState) {
    this.#budget.left -= valueCost(key.length) + Math.min(key.length, examinedKeyBytesMax) / 4;
    const isSmall = storedBytes <= key.length + smallPairBytesMax;
    const value = isSmall ? fromBinary(KeyValueSchema, this.#store.getStored(main, sub)).value : otherValue;
    return { key: key.subarray(0, examinedKeyBytesMax), value, modRevision: main };
  }
}
