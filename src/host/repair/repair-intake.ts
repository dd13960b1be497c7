/** Lets the status of a repair say why the database of a peer could not be stored. */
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
