/** Records in the repair status why a peer's database could not be stored. */

import type { DiskCounters } from '../../base/counters.js';
import { faultText } from '../../base/fault.js';
import { printBytes } from '../../base/go-text.js';
import type { Io } from '../../disk/io.js';
import { makeDurableFolders } from '../../disk/make-folders.js';
import { nodeIo } from '../../disk/node-io.js';
import { ReceivedDatabase } from '../../disk/received-database.js';
import { saysDiskFull } from '../../disk/space/room.js';
import type { DatabaseIntake } from '../../disk/storage.js';
import { type FileIntake, IncomingFiles } from '../../disk/transfer/incoming-files.js';
import { freeBytesOf } from '../../disk/values/held-files.js';
import type { RepairDirectory } from '../../member/damage/directory.js';
import { snapFolderIn } from '../../member/damage/replacement.js';
import { noSpaceFailure } from '../../member/damage/status.js';
import type { SnapshotStore } from '../../net/peers/peer-setup.js';

/** Smaller changes in free space are ignored, because other programs can cause them. */
const notableBytes = 1 << 20;

/** Returns `intake` itself unless a repair is under way. */
export function reportingIntake(
  intake: DatabaseIntake,
  directory: RepairDirectory | undefined,
  io = nodeIo,
): DatabaseIntake {
  if (directory?.progress.isActive !== true) return intake;
  const { progress, options } = directory;
  const freeBytes = freeBytesOf(snapFolderIn(options), io);
  // Keep reporting the failure until noticeably more space is free.
  if (freeBytes > (progress.status?.freeBytes ?? 0) + notableBytes) progress.unblocked();
  const note = (failed: string) =>
    progress.blocked(saysDiskFull(failed) ? noSpaceFailure : 'the received database was refused', freeBytes);
  return {
    write: (piece, written) =>
      intake.write(piece, (failed) => {
        if (failed !== undefined) note(failed);
        written(failed);
      }),
    finish: (kept) =>
      intake.finish((failed) => {
        if (failed === undefined) progress.unblocked();
        else note(failed);
        kept(failed);
      }),
    abort: () => intake.abort(),
  };
}

export interface RebuildParts {
  readonly io: Io;
  readonly directory: RepairDirectory;
  readonly counters: DiskCounters;
}

export function haltedSnapshotStore(parts: RebuildParts): SnapshotStore {
  const { io, directory } = parts;
  return {
    receiveDatabase: (index, transfer) => rebuildIntake(parts, index, transfer),
    receiveFiles: () => rebuildFileIntake(parts),
    removeFiles() {
      if (directory.progress.status?.phase === 'receiving')
        IncomingFiles.in(io, snapFolderIn(directory.options)).remove();
    },
  };
}

/** Receives a database while the server is halted. It accepts only a database that the member has requested. */
function rebuildIntake(parts: RebuildParts, index: number, transfer?: string): DatabaseIntake {
  const { io, directory } = parts;
  if (directory.progress.status?.phase === 'receiving')
    return reportingIntake(countedIntake(parts, index, transfer), directory, io);
  const refusal = 'this member has halted';
  return {
    write: (_piece, written) => void io.nextTurn().then(() => written(refusal)),
    finish: (kept) => void io.nextTurn().then(() => kept(refusal)),
    abort() {},
  };
}

function countedIntake(
  { io, counters, directory: { options, progress } }: RebuildParts,
  index: number,
  transfer?: string,
): DatabaseIntake {
  makeDurableFolders(snapFolderIn(options), io);
  const intake = new ReceivedDatabase(snapFolderIn(options), index, { io, counters }, transfer);
  // An earlier snapshot of this index may be the damaged one.
  intake.displacesEarlier = true;
  let receivedBytes = 0;
  return {
    write(piece, written) {
      receivedBytes += piece.length;
      if (transfer === undefined) progress.update({ receivedBytes });
      intake.write(piece, written);
    },
    finish(kept) {
      // The damaged files are replaced only if there is enough space for the new values beside them.
      const free = freeBytesOf(snapFolderIn(options), io);
      if (free >= receivedBytes) return intake.finish(kept);
      intake.abort();
      kept(
        `no space left on device: the new values need ${printBytes(receivedBytes)}, but ${printBytes(free)} is free`,
      );
    },
    abort: () => intake.abort(),
  };
}

/** Like `rebuildIntake`, but for the files that are transferred before the database. */
function rebuildFileIntake({ io, directory }: RebuildParts): FileIntake | undefined {
  if (directory.progress.status?.phase !== 'receiving') return undefined;
  makeDurableFolders(snapFolderIn(directory.options), io);
  return reportingFileIntake(IncomingFiles.in(io, snapFolderIn(directory.options)), directory, io);
}

export function reportingFileIntake(
  intake: FileIntake | undefined,
  directory: RepairDirectory | undefined,
  io = nodeIo,
): FileIntake | undefined {
  if (intake === undefined || directory?.progress.isActive !== true) return intake;
  const { progress, options } = directory;
  const note = (cause: unknown) => {
    if (saysDiskFull(faultText(cause))) progress.blocked(noSpaceFailure, freeBytesOf(snapFolderIn(options), io));
    throw cause;
  };
  const count = (bytes: number) => progress.update({ receivedBytes: (progress.status?.receivedBytes ?? 0) + bytes });
  return {
    async begin(lengths) {
      const begun = await intake.begin(lengths).catch(note);
      progress.unblocked();
      progress.update({ receivedBytes: 0 });
      return begun;
    },
    write: (place, bytes) => intake.write(place, bytes).then(() => count(bytes.length), note),
    async has(place, length, hash) {
      const isThere = await intake.has(place, length, hash);
      if (isThere) count(length);
      return isThere;
    },
  };
}
