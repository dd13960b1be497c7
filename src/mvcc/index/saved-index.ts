/**
 * Saves and loads the key index, so that startup need not read all values. Pages and records are stored as in memory.
 *
 *     header 128   magic, version, then state as doubles in the machine's byte order
 *     batches      count 4 | the numbers of up to 63 units, 4 each | their bytes
 *     checksum 4   CRC-32C of everything before
 *
 * A unit is a page or a run of records. The index may change while it is saved: a unit is copied early if it is about
 * to change. So the file is a snapshot of the index from when saving started.
 *
 * A corrupt file is ignored, and so is one from a machine with another byte order, because the index can be rebuilt.
 */
import { type Bytes, noBytes } from '../../base/bytes.js';
import { crc32c } from '../../base/hashes/crc32c.js';
import type { Checksum } from '../../formats/wal/format.js';
import { readCompactions } from '../compaction.js';
import type { Store } from '../store.js';
import type { ValueStore } from '../value-store.js';
import { recordWords } from './older-revisions.js';
import { PagedKeyIndex, type PagedKeyIndexOptions } from './paged-key-index.js';
import { pageBytes } from './pages.js';

const magic = 0x71_69_64_78;
const version = 3;
const headerBytes = 128;
const recordBytes = recordWords * 4;
const recordsPerUnit = 128;
const unitsPerBatch = 63;
const listBytes = 4 + 4 * unitsPerBatch;
const batchBytes = listBytes + unitsPerBatch * pageBytes;
/** The limit on copied but unwritten units is this plus 1/16 of the index size. */
const backlogBaseBytes = 8 << 20;
/** Sanity limit on the page and record counts, so that a corrupt header cannot cause a huge allocation. */
const allocatedMax = 0x4000_0000;

/** The store's revisions at the time the index was saved. */
export interface IndexedRevisions {
  readonly revision: number;
  readonly compactRevision: number;
  /** The checksum of the first value of `revision`. It distinguishes this history from another. */
  readonly valueCrc?: number | undefined;
}

export interface SavedIndex extends IndexedRevisions {
  readonly index: PagedKeyIndex;
}

/** Returns the index to save, or undefined during a write or compaction, when it is out of sync with the values. */
export function indexToSave({
  index,
  revision,
  compactedRevision,
  compactor,
  isChanging,
  values,
}: Store): SavedIndex | undefined {
  if (!(index instanceof PagedKeyIndex) || !compactor.idle || isChanging) return undefined;
  return { index, revision, compactRevision: compactedRevision, valueCrc: valueCrcAt(revision, values) };
}

export function valueCrcAt(revision: number, values: ValueStore): number | undefined {
  let sum: number | undefined;
  values.scan(revision, 0, revision + 1, (_main, _sub, _tombstone, value) => {
    sum = crc32c(value);
    return false;
  });
  return sum;
}

/** The units of an index at its present size: first the pages, then the records. */
class UnitLayout {
  readonly pages: number;
  readonly records: number;
  readonly count: number;

  constructor(readonly index: PagedKeyIndex) {
    this.pages = index.tree.pool.poolState.allocated;
    this.records = index.history.poolState.allocated;
    this.count = this.pages + Math.ceil(this.records / recordsPerUnit);
  }

  memoryOf(unit: number): Bytes[] {
    if (unit < this.pages) return [this.index.tree.pool.bytesOf(unit)];
    const first = (unit - this.pages) * recordsPerUnit;
    return this.index.history.bytesOf(Math.max(1, first), Math.min(this.records, first + recordsPerUnit));
  }
}

/** Copies each unit once, into batches. */
class BatchBuilder {
  readonly full: Bytes[] = [];
  readonly spare: ArrayBufferLike[] = [];
  hasOverflowed = false;
  readonly #units: UnitLayout;
  readonly #isCopied: Uint8Array;
  #list: Uint32Array = new Uint32Array(0);
  #bytes = noBytes;
  #count = 0;
  #end = listBytes;

  constructor(units: UnitLayout) {
    this.#units = units;
    this.#isCopied = new Uint8Array(units.count);
  }

  add(unit: number): void {
    if (this.#isCopied[unit] !== 0 || this.hasOverflowed) return;
    this.#isCopied[unit] = 1;
    if (this.#count === 0) {
      this.#bytes = new Uint8Array(this.spare.pop() ?? new ArrayBuffer(batchBytes));
      this.#list = new Uint32Array(this.#bytes.buffer);
    }
    this.#list[++this.#count] = unit;
    for (const memory of this.#units.memoryOf(unit)) {
      this.#bytes.set(memory, this.#end);
      this.#end += memory.length;
    }
    if (this.#count === unitsPerBatch) this.finish();
  }

  finish(): void {
    if (this.#count === 0) return;
    this.#list[0] = this.#count;
    this.full.push(this.#bytes.subarray(0, this.#end));
    this.hasOverflowed = this.full.length * batchBytes > backlogBaseBytes + this.#units.index.sizeBytes / 16;
    [this.#count, this.#end] = [0, listBytes];
  }
}

/**
 * Yields the file as arrays of buffers, from a snapshot taken at the first `next()`. With `reuseBuffers`, the buffers
 * are valid only until the following `next()`. Throws if the index changes much faster than the caller consumes them.
 */
export function* writeSavedIndex(
  index: PagedKeyIndex,
  revisions: IndexedRevisions,
  { checksum = crc32c, reuseBuffers = false }: { checksum?: Checksum; reuseBuffers?: boolean } = {},
): Generator<Bytes[]> {
  const units = new UnitLayout(index);
  const batches = new BatchBuilder(units);
  const header = headerOf(index, revisions);
  let sum = crc32c(header);
  index.observeChanges({
    page: (page) => page < units.pages && batches.add(page),
    record: (record) => batches.add(units.pages + Math.floor(record / recordsPerUnit)),
  });
  try {
    yield [header];
    for (let next = 0; next < units.count;) {
      while (next < units.count && batches.full.length < 4) batches.add(next++);
      if (batches.hasOverflowed) throw new Error('the key index changes faster than it can be written');
      if (next === units.count) batches.finish();
      const parts = batches.full.splice(0);
      for (const part of parts) sum = checksum(part, 0, part.length, sum);
      yield parts;
      if (reuseBuffers) batches.spare.push(...parts.map(({ buffer }) => buffer));
    }
  } finally {
    index.observeChanges(undefined);
  }
  yield [new Uint8Array(Uint32Array.of(sum).buffer)];
}

function headerOf({ tree, history, compaction, liveKeys }: PagedKeyIndex, revisions: IndexedRevisions): Bytes {
  const [pool, records] = [tree.pool.poolState, history.poolState];
  const header = new Float64Array(headerBytes / 8);
  header.set([magic, version, revisions.revision, revisions.compactRevision]);
  header.set([tree.root, tree.height, tree.scratchPage, liveKeys, compaction.garbage], 4);
  header.set(
    [pool.allocated, pool.freeHead, pool.freeCount, records.allocated, records.freeHead, records.freeCount],
    9,
  );
  header[15] = revisions.valueCrc ?? -1;
  return new Uint8Array(header.buffer);
}

/**
 * Loads an index. Returns undefined when the file cannot be used. `fill` reads the file's next bytes into a buffer, and
 * returns false at EOF. Pass `fileBytes` to detect a corrupt count before allocating memory.
 */
export function readSavedIndex(
  fill: (bytes: Bytes) => boolean,
  options?: PagedKeyIndexOptions & { readonly checksum?: Checksum; accepts?(revisions: IndexedRevisions): boolean },
  fileBytes = Number.POSITIVE_INFINITY,
): SavedIndex | undefined {
  let sum = 0;
  const read = (bytes: Bytes) => {
    if (!fill(bytes)) return false;
    sum = (options?.checksum ?? crc32c)(bytes, 0, bytes.length, sum);
    return true;
  };
  const header = new Float64Array(headerBytes / 8);
  if (!read(new Uint8Array(header.buffer)) || header[0] !== magic || header[1] !== version) return undefined;
  const at = (field: number) => header[field] as number;
  const revisions = { revision: at(2), compactRevision: at(3), valueCrc: at(15) };
  if (!isCount(at(9)) || !isCount(at(12)) || options?.accepts?.(revisions) === false) return undefined;
  // Record 0 is never used.
  if (at(9) * pageBytes + (at(12) - 1) * recordBytes > fileBytes) return undefined;
  const index = new PagedKeyIndex(options);
  index.tree.pool.resize({ allocated: at(9), freeHead: at(10), freeCount: at(11) });
  index.history.restorePoolState({ allocated: at(12), freeHead: at(13), freeCount: at(14) });
  const stored = new Uint32Array(1);
  if (!readBatches(new UnitLayout(index), read) || !fill(new Uint8Array(stored.buffer)) || stored[0] !== sum)
    return undefined;
  index.tree.restore(at(4), at(5), at(6));
  index.restoreLiveKeys(at(7));
  index.compaction.restoreGarbage(at(8));
  index.tree.locate(noBytes);
  return { index, ...revisions };
}

function readBatches(units: UnitLayout, read: (bytes: Bytes) => boolean): boolean {
  const [list, bytes] = [new Uint32Array(1 + unitsPerBatch), new Uint8Array(batchBytes)];
  for (let left = units.count; left > 0; left -= unitsPerBatch) {
    if (!read(new Uint8Array(list.buffer)) || list[0] !== Math.min(left, unitsPerBatch)) return false;
    const numbers = [...list.subarray(1, 1 + list[0])];
    if (numbers.some((unit) => unit >= units.count)) return false;
    const targets = numbers.flatMap((unit) => units.memoryOf(unit));
    if (
      !read(
        bytes.subarray(
          0,
          targets.reduce((sum, { length }) => sum + length, 0),
        ),
      )
    )
      return false;
    let at = 0;
    for (const target of targets) {
      target.set(bytes.subarray(at, at + target.length));
      at += target.length;
    }
  }
  return true;
}

/**
 * True if the value store contains the saved index's revision and every later one. A compaction beyond the index may
 * have dropped deletions that the index has not seen.
 */
export function isUsable({ revision, compactRevision, valueCrc = -1 }: IndexedRevisions, values: ValueStore): boolean {
  const { scheduled, finished } = readCompactions({ values });
  const isInRange =
    Number.isSafeInteger(revision) && Math.max(scheduled, finished) <= revision && finished >= compactRevision;
  return isInRange && valueCrcAt(revision, values) === valueCrc;
}

/** Replays the compactions that finished after the index was saved. `isUsable` must be true. */
export function compactSaved(saved: SavedIndex, values: ValueStore): SavedIndex {
  const { finished } = readCompactions({ values });
  if (finished > saved.compactRevision) saved.index.compact(finished, undefined, Number.POSITIVE_INFINITY, () => {});
  return { ...saved, compactRevision: finished };
}

const isCount = (count: number) => Number.isInteger(count) && count >= 1 && count < allocatedMax;
