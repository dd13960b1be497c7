/**
 * Keeps a member down once it has learned that another process serves in its place. Its supervisor would restart it, and
 * while the other was down for a moment, it would acknowledge writes that the other never gets.
 */
import { errorText } from '../../base/error-text.js';
import { idToHex, type MemberId } from '../../base/ids.js';
import { Unservable } from '../../base/storage/unservable.js';
import { shellCommand } from '../../base/text/shell-word.js';
import { displacedRecordIn } from '../../disk/data-dir/layout.js';
import type { HostOptions } from '../host-options.js';
import { RecordFile } from './record-file.js';

type Options = Pick<HostOptions, 'disk' | 'urls'>;

export const displacedRecordOf = ({ disk, urls }: Options) => disk && new RecordFile(displacedRecordIn(urls.dataDir));

/** Records what `reporter` has found, and returns the error that stops this process. */
export function recordDisplacement(options: Options, self: MemberId, reporter: MemberId): Unservable {
  const reason = `this data directory belongs to member ${idToHex(self)}, but member ${idToHex(reporter)} has found another process with that ID at its listed peer URL; was it copied?`;
  return displace(displacedRecordOf(options), reason);
}

/** Records `reason`, and returns the error that stops this process. */
export function displace(record: RecordFile | undefined, reason: string): Unservable {
  try {
    record?.write(reason);
    return displacedError(reason, record);
  } catch (cause) {
    return displacedError(`${reason} (do not restart it, because this could not be recorded: ${errorText(cause)})`);
  }
}

export function rejectDisplaced(options: Options): void {
  const record = displacedRecordOf(options);
  const reason = record?.read();
  if (reason !== undefined) throw displacedError(reason, record);
}

function displacedError(reason: string, record?: RecordFile): Unservable {
  const toOverride =
    record === undefined
      ? ''
      : `. Only if this directory has the newest data, and the other will never start again, run ${shellCommand('rm', record.path)}`;
  return new Unservable(
    reason,
    `leave the other process running. To join its cluster, add a member with an empty directory and a peer URL of its own${toOverride}`,
  );
}
