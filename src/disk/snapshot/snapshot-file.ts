/** Writes a dump as a snapshot file, like `etcdctl snapshot save`: the database, followed by its SHA-256 digest. */
import { dirname } from 'node:path';
import { setImmediate as nextTurn } from 'node:timers/promises';
import type { Bytes } from '../../base/bytes.js';
import { sha256 } from '../../base/hashes/digest.js';
import type { DatabaseDump } from '../../member/ports/database-dump.js';
import { requireSpace } from '../offline/tool-failure.js';
import type { Progress } from '../offline/verify/findings.js';
import { AtomicFile } from '../os/atomic-file.js';

export interface SavedSnapshot {
  readonly revision: number;
  /** The last log entry whose changes are in the file. */
  readonly index: number;
  readonly sizeBytes: number;
}

const planSliceBytes = 8 << 20;
const pieceBytes = 1 << 20;

/** Writes the snapshot file, and closes the dump. */
export async function saveSnapshotFile(dump: DatabaseDump, path: string, progress: Progress): Promise<SavedSnapshot> {
  const hasher = sha256();
  try {
    const sizeBytes = await writeDump(dump, path, {
      progress,
      onPiece: (piece) => hasher.update(piece),
      tail: () => hasher.digest(),
    });
    return { revision: dump.revision, index: dump.index, sizeBytes };
  } finally {
    dump.close();
  }
}

export interface WriteDumpOptions {
  readonly progress: Progress;
  readonly onPiece?: (piece: Bytes) => void;
  /** Bytes to add after the database. */
  readonly tail?: () => Bytes;
}

/** Writes `dump` to `path` atomically, and returns the size of the file. */
export async function writeDump(
  dump: DatabaseDump,
  path: string,
  { progress, onPiece, tail }: WriteDumpOptions,
): Promise<number> {
  while (!dump.plan(planSliceBytes)) await nextTurn();
  requireSpace(dirname(path), dump.sizeBytes);
  const file = new AtomicFile(path, '.part');
  const write = (piece: Bytes) => {
    file.write(piece);
    progress(file.sizeBytes, dump.sizeBytes);
  };
  try {
    for (let piece = dump.next(pieceBytes); piece !== undefined; piece = dump.next(pieceBytes)) {
      onPiece?.(piece);
      write(piece);
      await nextTurn();
    }
    if (tail !== undefined) write(tail());
    file.finish();
    return file.sizeBytes;
  } finally {
    file.discard();
  }
}
