/**
 * The index as a file, so that a start need not read all values. The file holds pages and records exactly as they are
 * in memory.
 *
 *     header 128   magic, version, then state as doubles in the machine's byte order
 *     pages        4096 each
 *     records      28 each
 *     checksum 4   CRC-32C of everything before
 *
 * A defective file is ignored, and so is one from a machine with another byte order, because the index can be rebuilt
 * from the values.
 */
import { type Bytes, noBytes } from '../../base/bytes.js';
import { crc32c } from '../../base/crc32c.js';
import { readCompactions } from '../compaction.js';
import type { ValueStore } from '../value-store.js';
import { recordWords } from './older-revisions.js';
import { PagedKeyIndex, type PagedKeyIndexOptions } from './paged-key-index.js';
import { pageBytes } from './pages.js';

const magic = 0x71_69_64_78;
/** Version 2 added milestones to long histories. */
const version = 2;
const headerBytes = 128;
const recordBytes = recordWords * 4;
/** Far more than any index that fits into memory. Protects from allocating memory for a corrupt count. */
const takenMax = 0x4000_0000;

/** The revisions that the index had reached. */
export interface IndexedRevisions {
  readonly revision: number;
  readonly compactRevision: number;
}

export interface SavedIndex extends IndexedRevisions {
  readonly index: PagedKeyIndex;
}

/**
 * Yields the file part by part. The parts are the index's own memory, so it must not change until the last one is
 * processed.
 */
export function* writeSavedIndex(index: PagedKeyIndex, marks: IndexedRevisions): Generator<Bytes> {
  const { tree, history, compaction } = index;
  const pool = tree.pool.marks;
  const records = history.marks;
  const header = new Float64Array(headerBytes / 8);
  header.set([magic, version, marks.revision, marks.compactRevision]);
  header.set([tree.root, tree.height, tree.scratchPage, index.liveKeys, compaction.cut], 4);
  header.set([pool.taken, pool.freeHead, pool.freeCount, records.taken, records.freeHead, records.freeCount], 9);
  let sum = 0;
  for (const part of [new Uint8Array(header.buffer), ...tree.pool.parts(), ...history.parts()]) {
    sum = crc32c(part, 0, part.length, sum);
    yield part;
  }
  yield new Uint8Array(Uint32Array.of(sum).buffer);
}

/**
 * Loads an index. Returns undefined when the file cannot be used. `fill` fills the given bytes with the next ones of
 * the file, and returns false at its end. With `fileBytes`, a damaged count is noticed before memory is allocated for it.
 */
export function readSavedIndex(
  fill: (bytes: Bytes) => boolean,
  options?: PagedKeyIndexOptions,
  fileBytes = Number.POSITIVE_INFINITY,
): SavedIndex | undefined {
  const header = new Float64Array(headerBytes / 8);
  const headerRead = new Uint8Array(header.buffer);
  if (!fill(headerRead) || header[0] !== magic || header[1] !== version) return undefined;
  const at = (field: number) => header[field] as number;
  if (!isCount(at(9)) || !isCount(at(12))) return undefined;
  // Record 0 is never used, and may be left out.
  if (at(9) * pageBytes + (at(12) - 1) * recordBytes > fileBytes) return undefined;
  const index = new PagedKeyIndex(options);
  index.tree.pool.resize({ taken: at(9), freeHead: at(10), freeCount: at(11) });
  index.history.resize({ taken: at(12), freeHead: at(13), freeCount: at(14) });
  let sum = crc32c(headerRead);
  for (const part of [...index.tree.pool.parts(), ...index.history.parts()]) {
    if (!fill(part)) return undefined;
    sum = crc32c(part, 0, part.length, sum);
  }
  const stored = new Uint32Array(1);
  if (!fill(new Uint8Array(stored.buffer)) || stored[0] !== sum) return undefined;
  index.tree.adopt(at(4), at(5), at(6));
  index.adoptLiveKeys(at(7));
  index.compaction.adopt(at(8));
  index.tree.locate(noBytes);
  return { index, revision: at(2), compactRevision: at(3) };
}

/**
 * True when the index still matches the values, or they have only grown since: no compaction has run, and its last
 * revision exists.
 */
export function fits({ revision, compactRevision }: IndexedRevisions, values: ValueStore): boolean {
  const { scheduled, finished } = readCompactions({ values });
  let there = false;
  values.scan(revision, 0, revision + 1, () => {
    there = true;
    return false;
  });
  return there && scheduled === finished && finished === compactRevision;
}

const isCount = (taken: number) => Number.isInteger(taken) && taken >= 1 && taken < takenMax;
