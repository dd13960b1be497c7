/**
 * The version of a data directory's format, in the file `member/format`. `docs/how-to/upgrades.md` lists the versions.
 *
 * Formats 1 and 2 have no such file, and their builds do not look for one. But before they touch anything else, they
 * open `member/lock` as a file. Later formats make it a folder, so that those builds fail to start.
 *
 * Rule: a migration raises the version first, and changes the data afterwards. Each start completes what is left, so
 * a kill may interrupt any step.
 */
import { join } from 'node:path';
import { text, utf8 } from '../../base/bytes.js';
import { Unservable } from '../../base/storage/unservable.js';
import { type Io, readFileNow, writeFileNow } from '../io.js';
import { nodeIo } from '../node-io.js';
import { AtomicFile } from '../os/atomic-file.js';
import { codeOf } from '../platform.js';

export const dataFormat = 5;

export const formatFileOf = (dataDir: string): string => join(dataDir, 'member', 'format');
/** The lock file of formats 1 and 2. */
export const oldLockOf = (dataDir: string): string => join(dataDir, 'member', 'lock');

const readmeText = `This data directory has a format that older versions of Quorate cannot use; see ../format.
They stop with "member/lock: is a directory". Start the version that last used this directory.
`;

/** Throws if this build must not touch the directory. Returns the recorded format, or undefined if there is none. */
export function checkFormat(dataDir: string, io = nodeIo): number | undefined {
  const path = formatFileOf(dataDir);
  let content: string;
  try {
    content = text(readFileNow(io, path)).trim();
  } catch (cause) {
    // No format is recorded. If the directory itself is unusable, opening it reports that.
    if (!io.exists(path)) return undefined;
    throw cause;
  }
  if (!/^[1-9]\d{0,5}$/.test(content)) {
    throw new Unservable(
      `${path} is damaged: it does not contain a data format version`,
      `if no newer version of Quorate has used this directory, write ${dataFormat} into the file`,
    );
  }
  const format = Number(content);
  if (format <= dataFormat) return format;
  throw new Unservable(
    `${path} specifies data format ${format}, but this version of Quorate reads formats up to ${dataFormat}; nothing was changed`,
    'start the newer version that wrote this directory, or restore a backup with `quorateutl snapshot restore`',
  );
}

/** Records this release's format in a locked directory. Returns true if it was not recorded yet. */
export function recordFormat(dataDir: string, io = nodeIo): boolean {
  const isRecorded = checkFormat(dataDir, io) === dataFormat;
  if (!isRecorded) writeFormat(dataDir, io);
  blockOldBuilds(io, dataDir);
  return !isRecorded;
}

function writeFormat(dataDir: string, io: Io): void {
  const file = new AtomicFile(formatFileOf(dataDir), '.tmp', io);
  try {
    file.write(utf8(`${dataFormat}\n`));
    file.finish();
  } finally {
    file.discard();
  }
}

function blockOldBuilds(io: Io, dataDir: string): void {
  const folder = oldLockOf(dataDir);
  const readme = join(folder, 'README');
  if (io.exists(readme)) return;
  if (io.statNow(folder)?.isFolder === false) io.removeNow(folder);
  try {
    io.makeFolderNow(folder);
  } catch (cause) {
    if (codeOf(cause) !== 'EEXIST') throw cause;
  }
  io.syncFolderNow(join(dataDir, 'member'));
  writeFileNow(io, readme, utf8(readmeText));
}
