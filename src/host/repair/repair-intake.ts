/** Lets the status of a repair say why the database of a peer could not be stored. */
import type { DiskCounters } from '../../base/counters.js';
import { printBytes } from '../../base/go-text.js';
import { makeDurableFolders } from '../../disk/make-folders.js';
import { ReceivedDatabase } from '../../disk/received-database.js';
import type { DatabaseIntake } from '../../disk/storage.js';
import { freeBytesOf } from '../../disk/values/held-files.js';
import type { RepairDirectory } from '../../member/repair/directory.js';
import { snapFolderIn } from '../../member/repair/replacement.js';
import { noSpaceFailure } from '../../member/repair/status.js';

/** Less than this may come and go with the files of other programs. */
const notableBytes = 1 << 20;
/** Node has no name for EDQUOT before version 22. */
const lackOfSpace = /no space left on device|EDQUOT|Unknown system error -(122|69)\b/;

/** Returns `intake` itself unless a repair is under way. */
export function reportingIntake(intake: DatabaseIntake, directory: RepairDirectory | undefined): DatabaseIntake {
  if (directory?.progress.isActive !== true) return intake;
  const { progress, options } = directory;
  const freeBytes = freeBytesOf(snapFolderIn(options));
  // The failure stays while the attempts are as hopeless as the last.
  if (freeBytes > (progress.status?.freeBytes ?? 0) + notableBytes) progress.unblocked();
  const note = (failed: string) =>
    progress.blocked(lackOfSpace.test(failed) ? noSpaceFailure : 'the received database was refused', freeBytes);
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

/** For a member whose server does not run. It takes no database that it has not asked for. */
export function rebuildIntake(directory: RepairDirectory, index: number, counters: DiskCounters): DatabaseIntake {
  if (directory.progress.status?.phase === 'receiving')
    return reportingIntake(countedIntake(directory, index, counters), directory);
  const refusal = 'this member has halted';
  return {
    write: (_piece, written) => setImmediate(written, refusal),
    finish: (kept) => setImmediate(kept, refusal),
    abort() {},
  };
}

function countedIntake({ options, progress }: RepairDirectory, index: number, counters: DiskCounters): DatabaseIntake {
  makeDurableFolders(snapFolderIn(options));
  const intake = new ReceivedDatabase(snapFolderIn(options), index, counters);
  let receivedBytes = 0;
  return {
    write(piece, written) {
      receivedBytes += piece.length;
      progress.update({ receivedBytes });
      intake.write(piece, written);
    },
    finish(kept) {
      // The damaged files stay in place unless the new values have room beside them.
      const free = freeBytesOf(snapFolderIn(options));
      if (free >= receivedBytes) return intake.finish(kept);
      intake.abort();
      kept(
        `no space left on device: the new values need ${printBytes(receivedBytes)}, but ${printBytes(free)} are free`,
      );
    },
    abort: () => intake.abort(),
  };
}
