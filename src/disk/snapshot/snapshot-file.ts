/** Writes a dump as a snapshot file, like `etcdctl snapshot save`: the database, followed by its SHA-256 digest. */
import { setImmediate as nextTurn } from 'node:timers/promises';
import type { Bytes } from '../../base/bytes.js';
import { sha256 } from '../../base/hashes/digest.js';
import type { DatabaseDump } from '../../member/ports/database-dump.js';
import { type OutputFile, type OutputOptions, writeOutput } from '../offline/output-file.js';
import type { Progress } from '../offline/verify/findings.js';

export interface SavedSnapshot {
  readonly revision: number;
  /** The last log entry whose changes are in the file. */
  readonly index: number;
  readonly sizeBytes: number;
}

const planSliceBytes = 8 << 20;
const pieceBytes = 1 << 20;

/** Writes the snapshot file, and closes the dump. */
export async function saveSnapshotFile(
  dump: DatabaseDump,
  path: string,
  progress: Progress,
  options: OutputOptions = {},
): Promise<SavedSnapshot> {
  const hasher = sha256();
  try {
    const sizeBytes = await writeDump(dump, path, {
      ...options,
      progress,
      onPiece: (piece) => hasher.update(piece),
      tail: () => hasher.digest(),
    });
    return { revision: dump.revision, index: dump.index, sizeBytes };
  } finally {
    dump.close();
  }
}

export interface WriteDumpOptions extends OutputOptions {
  readonly progress: Progress;
  readonly onPiece?: (piece: Bytes) => void;
  /** Bytes to add after the database. */
  readonly tail?: () => Bytes;
}

/** Writes `dump` to `path` atomically, and returns the size of the file. */
export async function writeDump(
  dump: DatabaseDump,
  path: string,
  { progress, onPiece, tail, ...options }: WriteDumpOptions,
): Promise<number> {
  while (!dump.plan(planSliceBytes)) await nextTurn();
  const fill = async (file: OutputFile) => {
    file.requireSpace(dump.sizeBytes);
    let sizeBytes = 0;
    const write = async (piece: Bytes) => {
      await file.write(piece);
      sizeBytes += piece.length;
      progress(sizeBytes, dump.sizeBytes);
    };
    for (let piece = dump.next(pieceBytes); piece !== undefined; piece = dump.next(pieceBytes)) {
      onPiece?.(piece);
      await write(piece);
    }
    if (tail !== undefined) await write(tail());
    return sizeBytes;
  };
  return writeOutput(path, fill, options);
}
