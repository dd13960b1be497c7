/** Gives a repair access to a halted member's files. */
import { dirname } from 'node:path';
import type { Bytes } from '../../base/bytes.js';
import { errorText } from '../../base/error-text.js';
import { DiskFailure } from '../../formats/wal/disk.js';
import type { Damage } from '../../member/ports/damage.js';
import { blocksFolderIn, type MemberFiles } from '../../repair/damage/quarantine.js';
import type { OfflineFiles } from '../../repair/rebuild/examination.js';
import { valuesFolderOf } from '../data-dir/layout.js';
import { fileBytesOf, type Io } from '../io.js';
import { ReadOnlyDisk } from '../offline/read-only-disk.js';
import { codeOf } from '../platform.js';
import { freeBytesOf } from '../values/held-files.js';
import { folderInUse } from '../values/replace-values.js';
import { DirectReader } from './direct-reader.js';
import { StoppedValues } from './stopped-values.js';

class UncachedDisk extends ReadOnlyDisk {
  readonly #reader = new DirectReader(this.io);

  override readInto(path: string, into: Bytes, offset: number): number {
    try {
      into.set(this.#reader.readNow(path, offset, into.length));
      return fileBytesOf(this.io, path);
    } catch (cause) {
      throw new DiskFailure(codeOf(cause), path, errorText(cause));
    }
  }
}

/** `onError` receives errors that do not imply damage, such as running out of descriptors. */
export function stoppedFiles(
  io: Io,
  { memberFolder, logFolder }: Pick<MemberFiles, 'memberFolder' | 'logFolder'>,
  onError: (cause: unknown) => void,
): OfflineFiles {
  /** The files found intact for each damage report, so that confirming the report does not read them again. */
  const intactFiles = new WeakMap<Damage, Set<string>>();
  return {
    uncachedDisk: new UncachedDisk({ io }),
    freeBytes: () => Math.min(freeBytesOf(memberFolder, io), freeBytesOf(logFolder, io)),
    examineValues(reported, done) {
      const intact = intactFiles.get(reported) ?? new Set();
      intactFiles.set(reported, intact);
      const values = new StoppedValues(
        folderInUse(valuesFolderOf(dirname(memberFolder)), io),
        blocksFolderIn(memberFolder),
        io,
      );
      values
        .examine(reported, intact)
        .then(() => done(values))
        .catch(onError);
    },
  };
}
