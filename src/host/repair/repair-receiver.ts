/** Records in the repair status why a peer's database could not be stored. */

import { errorText } from '../../base/error-text.js';
import type { DiskCounters } from '../../base/metrics/counters.js';
import { printBytes } from '../../base/text/go-text.js';
import type { Io } from '../../disk/io.js';
import { nodeIo } from '../../disk/node-io.js';
import { makeDurableFolders } from '../../disk/os/make-folders.js';
import { type FileReceiver, IncomingFiles } from '../../disk/snapshot/incoming-files.js';
import { ReceivedDatabase } from '../../disk/snapshot/received-database.js';
import { isDiskFullText } from '../../disk/space/disk-reserve.js';
import type { DatabaseReceiver } from '../../disk/storage.js';
import { freeBytesOf } from '../../disk/values/held-files.js';
import type { SnapshotStore } from '../../net/peers/peer-deps.js';
import type { RepairDirectory } from '../../repair/damage/directory.js';
import { snapFolderIn } from '../../repair/damage/quarantine.js';
import { noSpaceFailure } from '../../repair/damage/status.js';

/** Smaller changes in free space are ignored, because other programs can cause them. */
const freedBytesMin = 1 << 20;

/** During a repair, wraps `receiver` so that its errors appear in the repair status. Otherwise returns it unchanged. */
export function reportingReceiver(
  receiver: DatabaseReceiver,
  directory: RepairDirectory | undefined,
  io = nodeIo,
): DatabaseReceiver {
  if (directory?.progress.isActive !== true) return receiver;
  const { progress, options } = directory;
  const freeBytes = freeBytesOf(snapFolderIn(options), io);
  // Keep reporting the failure until noticeably more space is free.
  if (freeBytes > (progress.status?.freeBytes ?? 0) + freedBytesMin) progress.clearFailure();
  const report = (error: string) =>
    progress.recordFailure(isDiskFullText(error) ? noSpaceFailure : 'the received database was refused', freeBytes);
  return {
    write: (piece, done) =>
      receiver.write(piece, (error) => {
        if (error !== undefined) report(error);
        done(error);
      }),
    finish: (done) =>
      receiver.finish((error) => {
        if (error === undefined) progress.clearFailure();
        else report(error);
        done(error);
      }),
    abort: () => receiver.abort(),
  };
}

export interface RebuildDeps {
  readonly io: Io;
  readonly directory: RepairDirectory;
  readonly counters: DiskCounters;
}

export function haltedSnapshotStore(deps: RebuildDeps): SnapshotStore {
  const { io, directory } = deps;
  return {
    receiveDatabase: (index, transfer) => rebuildReceiver(deps, index, transfer),
    receiveFiles: () => rebuildFileReceiver(deps),
    removeFiles() {
      if (directory.progress.status?.phase === 'receiving')
        IncomingFiles.in(io, snapFolderIn(directory.options)).remove();
    },
  };
}

/** Receives a database while the server is halted. It accepts only a database that the member has requested. */
function rebuildReceiver(deps: RebuildDeps, index: number, transfer?: string): DatabaseReceiver {
  const { io, directory } = deps;
  if (directory.progress.status?.phase === 'receiving')
    return reportingReceiver(countingReceiver(deps, index, transfer), directory, io);
  const error = 'this member has halted';
  return {
    write: (_piece, done) => void io.nextTurn().then(() => done(error)),
    finish: (done) => void io.nextTurn().then(() => done(error)),
    abort() {},
  };
}

function countingReceiver(
  { io, counters, directory: { options, progress } }: RebuildDeps,
  index: number,
  transfer?: string,
): DatabaseReceiver {
  makeDurableFolders(snapFolderIn(options), io);
  const receiver = new ReceivedDatabase(snapFolderIn(options), index, { io, counters }, transfer);
  // Overwrite any existing snapshot with this index, because it may be the damaged file.
  receiver.replacesExisting = true;
  let receivedBytes = 0;
  return {
    write(piece, done) {
      receivedBytes += piece.length;
      if (transfer === undefined) progress.update({ receivedBytes });
      receiver.write(piece, done);
    },
    finish(done) {
      // The damaged files are replaced only if there is enough space for the new values beside them.
      const free = freeBytesOf(snapFolderIn(options), io);
      if (free >= receivedBytes) return receiver.finish(done);
      receiver.abort();
      done(
        `no space left on device: the new values need ${printBytes(receivedBytes)}, but ${printBytes(free)} is free`,
      );
    },
    abort: () => receiver.abort(),
  };
}

/** Like `rebuildReceiver`, but for the files that are transferred before the database. */
function rebuildFileReceiver({ io, directory }: RebuildDeps): FileReceiver | undefined {
  if (directory.progress.status?.phase !== 'receiving') return undefined;
  makeDurableFolders(snapFolderIn(directory.options), io);
  return reportingFileReceiver(IncomingFiles.in(io, snapFolderIn(directory.options)), directory, io);
}

export function reportingFileReceiver(
  receiver: FileReceiver | undefined,
  directory: RepairDirectory | undefined,
  io = nodeIo,
): FileReceiver | undefined {
  if (receiver === undefined || directory?.progress.isActive !== true) return receiver;
  const { progress, options } = directory;
  const report = (cause: unknown) => {
    if (isDiskFullText(errorText(cause)))
      progress.recordFailure(noSpaceFailure, freeBytesOf(snapFolderIn(options), io));
    throw cause;
  };
  const count = (bytes: number) => progress.update({ receivedBytes: (progress.status?.receivedBytes ?? 0) + bytes });
  return {
    async begin(lengths) {
      const result = await receiver.begin(lengths).catch(report);
      progress.clearFailure();
      progress.update({ receivedBytes: 0 });
      return result;
    },
    write: (place, bytes) => receiver.write(place, bytes).then(() => count(bytes.length), report),
    async has(place, length, hash) {
      const exists = await receiver.has(place, length, hash);
      if (exists) count(length);
      return exists;
    },
  };
}
