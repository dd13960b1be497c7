/**
 * Hashes of the stored data, computed in slices, for comparing members.
 *
 * `HashKV(revision)` covers all history between the compacted revision and `revision`, plus those older revisions that
 * are still current at `revision`. Members therefore agree even when their compactions have progressed differently.
 *
 * etcd first collects the revisions to keep in a map (its `Keep`). Here the index is asked for each key instead.
 */
import { type Bytes, equalBytes, noBytes, utf8 } from '../base/bytes.js';
import { crc32c } from '../base/crc32c.js';
import type { ErrorName } from '../wire/errors.js';
import { KeyValue } from '../wire/messages/key-value.js';
import { AliveSearch } from './alive-search.js';
import { appliedKey, buckets, etcdBuckets, storageVersionKey, termKey } from './buckets.js';
import type { KvHash } from './compaction-hashes.js';
import { KeyState } from './key-index.js';
import { KvHasher } from './kv-hasher.js';
import type { Pinned } from './pins.js';
import { revisionBytes, writeRevision } from './revision-bytes.js';
import type { Store } from './store.js';
import type { ValueVisitor } from './value-store.js';

/** Cost of one visit in bytes, in addition to the value itself: the lookup and the walk. */
const visitBytes = 1000;

/** Walks the stored values in slices of about `maxBytes`. Each slice continues where the last one stopped. */
class ValueWalk {
  #main = 0;
  #sub = 0;
  #left = 0;
  #cut = false;
  #visit: ValueVisitor = () => true;
  readonly #bounded: ValueVisitor = (main, sub, tombstone, value, skippedBytes) => {
    if (this.#left <= 0) {
      this.#main = main;
      this.#sub = sub;
      this.#cut = true;
      return false;
    }
    this.#left -= value.length + skippedBytes + visitBytes;
    return this.#visit(main, sub, tombstone, value, skippedBytes);
  };

  /** Returns true when it has reached `endMain`. */
  step(store: Store, endMain: number, maxBytes: number, visit: ValueVisitor): boolean {
    this.#left = maxBytes;
    this.#cut = false;
    this.#visit = visit;
    store.values.scan(this.#main, this.#sub, endMain, this.#bounded);
    return !this.#cut;
  }
}

export class HashKvJob implements Pinned {
  readonly #store: Store;
  readonly #hasher: KvHasher;
  readonly #walk = new ValueWalk();
  readonly #kv = new KeyValue();
  readonly #state = new KeyState();
  #revision = 0;
  #compactRevision = -1;
  /** Nothing is hashed until this search is over. */
  #alive: AliveSearch;
  #begun = false;
  /** The result. Set when the job is done. */
  result: KvHash | undefined;
  /** True when a compaction did not wait any longer for this job. The caller has to start again. */
  lost = false;

  constructor(store: Store) {
    this.#store = store;
    this.#hasher = new KvHasher(store.values.checksum);
    this.#alive = new AliveSearch(store, 0);
  }

  /**
   * Revisions above this one must not be compacted away while they are hashed. A compaction to this revision itself may
   * continue.
   */
  get pinnedRevision(): number {
    return this.#compactRevision;
  }

  lose(): void {
    this.lost = true;
  }

  /** Starts a hash. Revision 0 means the newest. A negative revision hashes nothing, as in etcd. */
  begin(revision: number): ErrorName | undefined {
    const store = this.#store;
    this.result = store.hashes.at(revision);
    if (this.result !== undefined) return undefined;
    const error = store.refusalOf(revision);
    if (error !== undefined) return error;
    this.#revision = revision === 0 ? store.revision : revision;
    this.#compactRevision = store.compactedRevision;
    this.#alive = new AliveSearch(store, this.#revision);
    store.pins.add(this);
    return undefined;
  }

  /** Hashes about `maxBytes` more. Returns true when `result` is set or the job is `lost`. */
  step(maxBytes: number): boolean {
    if (this.result !== undefined || this.lost) return true;
    if (!this.#begun && !this.#begin(maxBytes)) return false;
    if (!this.#walk.step(this.#store, this.#revision + 1, maxBytes, this.#visit)) return false;
    this.result = this.#hasher.end();
    this.close();
    return true;
  }

  #begin(maxBytes: number): boolean {
    if (!this.#alive.step(Math.ceil(maxBytes / visitBytes))) return false;
    this.#hasher.begin(this.#compactRevision, this.#revision, this.#alive.found);
    this.#begun = true;
    return true;
  }

  /** Abandons an unfinished job. */
  close(): void {
    this.#store.pins.remove(this);
  }

  readonly #visit: ValueVisitor = (main, sub, tombstone, value) => {
    // When no key is alive, etcd skips nothing, because it takes its empty set of revisions to keep for a missing one.
    if (main > this.#compactRevision || !this.#alive.found || (!tombstone && this.#isAlive(main, sub, value)))
      this.#hasher.add(main, sub, tombstone, value);
    return true;
  };

  #isAlive(main: number, sub: number, value: Uint8Array): boolean {
    const state = this.#state;
    this.#kv.decode(value, 0, value.length);
    return this.#store.index.findAt(this.#kv.key, this.#revision, state) && state.main === main && state.sub === sub;
  }
}

/** Records that may legitimately differ between members, so they are left out. */
const ownToMember = [appliedKey, termKey, storageVersionKey];

/**
 * `Hash`: everything that is stored, at any revision. Writes during the hash may or may not be included, as in etcd.
 */
export class HashAllJob {
  readonly #store: Store;
  #walk = new ValueWalk();
  readonly #key = new Uint8Array(revisionBytes + 1);
  #bucket = 0;
  /** True when the sum includes the bucket's name. `#next` is the first of its records that is not included yet. */
  #begun = false;
  #next: Bytes = noBytes;
  #sum = 0;
  #resets: number;

  constructor(store: Store) {
    this.#store = store;
    this.#resets = store.resets;
  }

  get hash(): number {
    return this.#sum;
  }

  /** Hashes about `maxBytes` more of one bucket. Returns true when `hash` covers everything. */
  step(maxBytes: number): boolean {
    if (this.#store.resets !== this.#resets) this.#restart();
    const name = etcdBuckets[this.#bucket];
    if (name === undefined) return true;
    if (!this.#begun) this.#sum = crc32c(utf8(name), 0, name.length, this.#sum);
    this.#begun = true;
    if (!(name === buckets.key ? this.#walkValues(maxBytes) : this.#walkRecords(name, maxBytes))) return false;
    this.#begun = false;
    this.#next = noBytes;
    this.#bucket++;
    return this.#bucket === etcdBuckets.length;
  }

  #restart(): void {
    this.#resets = this.#store.resets;
    this.#walk = new ValueWalk();
    this.#bucket = this.#sum = 0;
    this.#begun = false;
    this.#next = noBytes;
  }

  #walkValues(maxBytes: number): boolean {
    return this.#walk.step(this.#store, Number.POSITIVE_INFINITY, maxBytes, (main, sub, tombstone, value) => {
      const length = writeRevision(this.#key, 0, main, sub, tombstone);
      this.#sum = crc32c(value, 0, value.length, crc32c(this.#key, 0, length, this.#sum));
      return true;
    });
  }

  #walkRecords(bucket: string, maxBytes: number): boolean {
    let left = maxBytes;
    let cut = false;
    const add = (key: Bytes, value: Bytes) => {
      if (left <= 0) {
        this.#next = key.slice();
        cut = true;
        return false;
      }
      left -= value.length + visitBytes;
      if (bucket === buckets.meta && ownToMember.some((own) => equalBytes(own, key))) return true;
      this.#sum = crc32c(value, 0, value.length, crc32c(key, 0, key.length, this.#sum));
      return true;
    };
    this.#store.values.scanRecords(bucket, add, this.#next);
    return !cut;
  }
}
