/** Reads a stopped member's catalog, in any format, without changing it. */
import { join } from 'node:path';
import { type Bytes, equalBytes, noBytes, text, uint64Of } from '../../base/bytes.js';
import { errorText } from '../../base/error-text.js';
import { appliedKey, buckets } from '../../mvcc/buckets.js';
import { DamagedFile } from '../damage.js';
import { readLmdbCatalog } from '../migrations/lmdb-catalog.js';
import { nodeIo } from '../node-io.js';
import { DatabaseFile } from '../snapshot/database-file.js';
import { BlockIndex } from './block-index.js';
import {
  catalogIn,
  type EntryVisitor,
  eachRow,
  fileNumberIn,
  readStoredFile,
  recordName,
  type StoredFile,
} from './catalog-entries.js';
import { scanPages } from './entry-table.js';
import { bytesOf, readManifest, type SkipListener } from './manifest-format.js';
import { valueFileName } from './value-file.js';

/** A value file as the catalog describes it. */
export interface ListedFile extends StoredFile {
  readonly index: BlockIndex;
  /** Numbers of the dropped rows, in any order. */
  readonly dropped: readonly number[];
  readonly dropListsFound: number;
}

export const byFirstRevision = (a: ListedFile, b: ListedFile): number =>
  a.index.mainOf(0) - b.index.mainOf(0) || a.index.subOf(0) - b.index.subOf(0);

/**
 * Checks that the catalog in a folder of values is complete, and that no value file is shorter than it says. Returns
 * the applied index, which is 0 if there is no catalog yet. Throws `DamagedFile`, or a system error.
 */
export function checkCatalog(folder: string, io = nodeIo): number {
  const path = catalogIn(folder, io);
  const sizeOf = (file: string) => io.statNow(file)?.sizeBytes ?? 0;
  // An LMDB file can be empty, because LMDB creates it before writing to it.
  if (isLmdb(path) ? sizeOf(path) === 0 : !io.exists(path)) return 0;
  let catalog: StoppedCatalog | undefined;
  let applied = 0;
  try {
    catalog = new StoppedCatalog(path, new DatabaseFile(path, io));
    const appliedName = recordName(buckets.meta, appliedKey);
    catalog.eachEntry((name, value) => {
      if (equalBytes(name, appliedName)) applied = uint64Of(value);
      if (kindOf(path, name) !== 'S') return;
      const { number, length } = readStoredFile(name, value);
      const file = join(folder, valueFileName(number));
      if (sizeOf(file) < length) throw new DamagedFile(file, `bytes ${sizeOf(file)} to ${length} are missing`);
    });
    return applied;
  } catch (cause) {
    const isSystemError = cause instanceof Error && 'syscall' in cause;
    if (cause instanceof DamagedFile || isSystemError) throw cause;
    throw new DamagedFile(path, `the catalog is damaged: ${errorText(cause)}`, { cause });
  } finally {
    catalog?.close();
  }
}

function kindOf(path: string, name: Bytes): string {
  const kind = name[0] === 0 ? String.fromCharCode(name[1] ?? 0) : 'record';
  if (!['record', 'S', 'I', 'D'].includes(kind)) throw new DamagedFile(path, 'the catalog has an unknown entry');
  return kind;
}

const isLmdb = (path: string): boolean => path.endsWith('.lmdb');

type CatalogSource = Pick<DatabaseFile, 'sizeBytes' | 'read' | 'close'>;
type RecordVisitor = (bucket: string, key: Bytes, value: Bytes) => void;

export class StoppedCatalog {
  readonly #path: string;
  readonly #source: CatalogSource;

  constructor(path: string, source: CatalogSource = new DatabaseFile(path)) {
    this.#path = path;
    this.#source = source;
  }

  get sizeBytes(): number {
    return this.#source.sizeBytes;
  }

  close(): void {
    this.#source.close();
  }

  /** Visits all entries. Throws unless they match the last commit exactly. */
  eachEntry(visit: EntryVisitor, onSkip?: SkipListener): void {
    const [path, source] = [this.#path, this.#source];
    if (isLmdb(path)) return readLmdbCatalog(path, source, visit, onSkip !== undefined);
    const { records, files } = readManifest(path, source, onSkip);
    for (const table of [records, files]) {
      scanPages(table.snapshot(), noBytes, Uint8Array.of(0xff), (name, value) => {
        visit(
          name,
          bytesOf(value, path, ({ offset, length }) => source.read(offset, length).slice()),
        );
      });
    }
  }

  /** Visits the records, and returns the value files in the order of their revisions. */
  verify(visit: RecordVisitor, onSkip?: SkipListener): ListedFile[] {
    const files: ListedFile[] = [];
    const byNumber = new Map<number, { index: BlockIndex; dropped: number[]; dropListsFound: number }>();
    this.eachEntry((name, value) => {
      const [kind, bucketEnd] = [kindOf(this.#path, name), name.indexOf(0)];
      if (kind === 'record') return visit(text(name.slice(0, bucketEnd)), name.slice(bucketEnd + 1), value);
      const file = byNumber.get(fileNumberIn(name)) ?? { index: new BlockIndex(), dropped: [], dropListsFound: 0 };
      byNumber.set(fileNumberIn(name), file);
      // Entries are sorted, so this file's other entries have already been read.
      if (kind === 'S') files.push({ ...readStoredFile(name, value), ...file });
      else if (kind === 'I') file.index.unpack(value);
      else {
        file.dropListsFound++;
        eachRow(value, (row) => file.dropped.push(row));
      }
    }, onSkip);
    return files.sort(byFirstRevision);
  }
}

/** Visits the records in a folder of values, and returns its value files in order. */
export function readCatalog(
  folder: string,
  visit: RecordVisitor = () => {},
  onSkip?: SkipListener,
  io = nodeIo,
): ListedFile[] {
  const path = catalogIn(folder, io);
  const catalog = new StoppedCatalog(path, new DatabaseFile(path, io));
  try {
    return catalog.verify(visit, onSkip);
  } finally {
    catalog.close();
  }
}
