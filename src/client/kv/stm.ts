/** Software transactional memory: code that reads and writes keys as if nobody else did. */
import type { CallOptions } from '../caller.js';
import { EtcdError } from '../errors.js';
import type { Comparison } from './comparison.js';
import type { KeyRef, Operation } from './operation.js';
import type { Txn } from './txn.js';

/**
 * - `serializable`: all reads see the state of one revision, and nothing that was read or written has changed since.
 * - `repeatableReads`: each key that was read has not changed since. Different keys may be read at different revisions
 *   meanwhile, so the code may see a state that never was, but then it is run again.
 */
export type Isolation = 'serializable' | 'repeatableReads';

export interface StmOptions extends CallOptions {
  /** Default: `serializable`. */
  readonly isolation?: Isolation | undefined;
}

type AnySpot = KeyRef<never, unknown>;

interface Write {
  readonly operation: Operation<unknown>;
  /** What a read after it returns. */
  readonly value: unknown;
  readonly spot: AnySpot;
}

/** What the code of an `stm` call reads and writes through. Keys are named by `etcd.at(key)`, or `at` of a collection. */
export class Stm {
  readonly #txn: () => Txn;
  readonly #options: StmOptions;
  readonly #reads = new Map<string, { readonly value: unknown; readonly unchanged: Comparison }>();
  readonly #writes = new Map<string, Write>();
  /** The revision of the first read. With `serializable`, all others wait for it and see the same. */
  #first: Promise<number> | undefined;

  constructor(txn: () => Txn, options: StmOptions) {
    this.#txn = txn;
    this.#options = options;
  }

  get #isSerializable(): boolean {
    return this.#options.isolation !== 'repeatableReads';
  }

  /** Returns the value of a key, or undefined if there is no such key. It sees the writes that were made before it. */
  async get<Read>(spot: KeyRef<never, Read>): Promise<Read | undefined> {
    const written = this.#writes.get(spot.id);
    const known = written ?? this.#reads.get(spot.id) ?? (await this.#read(spot));
    return known.value as Read | undefined;
  }

  async #read(spot: AnySpot) {
    const revision = this.#isSerializable && this.#first !== undefined ? await this.#first : undefined;
    const reading = this.#txn().then(spot.get({ revision })).commit(this.#options);
    if (this.#first === undefined) {
      this.#first = reading.then((done) => done.revision);
      // The read itself reports its failure.
      this.#first.catch(() => {});
    }
    const [pair] = (await reading).results;
    const read = { value: pair?.value, unchanged: spot.modRevision.equals(pair?.modRevision ?? 0) };
    this.#reads.set(spot.id, read);
    return read;
  }

  put<Written, Read>(spot: KeyRef<Written, Read>, value: Written): void {
    this.#writes.set(spot.id, { spot, operation: spot.put(value), value: spot.readBack(value) });
  }

  delete(spot: AnySpot): void {
    this.#writes.set(spot.id, { spot, operation: spot.delete(), value: undefined });
  }

  /** @internal */
  async commit(): Promise<boolean> {
    const conditions = [...this.#reads.values()].map(({ unchanged }) => unchanged);
    const writes = [...this.#writes.values()];
    const first = await this.#first;
    if (this.#isSerializable && first !== undefined)
      for (const { spot } of writes) conditions.push(spot.modRevision.lessThan(first + 1));
    const operations = writes.map(({ operation }) => operation);
    const { succeeded } = await this.#txn()
      .if(...conditions)
      .then(...operations)
      .commit(this.#options);
    return succeeded;
  }
}

/** Runs `change` until nobody has interfered. */
export async function runStm<Result>(
  txn: () => Txn,
  change: (stm: Stm) => Promise<Result> | Result,
  options: StmOptions,
): Promise<Result> {
  for (;;) {
    const stm = new Stm(txn, options);
    try {
      const result = await change(stm);
      if (await stm.commit()) return result;
    } catch (cause) {
      // The revision of the first read may be compacted before the last one.
      if (!(cause instanceof EtcdError && cause.is('compacted'))) throw cause;
    }
  }
}
