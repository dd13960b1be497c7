/**
 * Checks whether a change file belongs to this member's history. Copies of a data directory have the same cluster ID,
 * member ID and terms, so only the entries distinguish them.
 */
import { equalBytes } from '../../base/bytes.js';
import type { Entry } from '../../wire/raftpb/types.js';
import { noAnchor, type StoredChanges } from '../format/names.js';
import type { Position } from '../member/source.js';
import type { UploadDeps } from './deps.js';
import { anchorAfter } from './log-reader.js';
import { LogGap } from './segment-records.js';

/**
 * How a change file relates to this member's log.
 *
 * - `ours`: the log has the same entries.
 * - `diverged`: the file was written by a cluster with another history, such as a copy of this one.
 * - `unknown`: the file has no `Anchor` to compare, or this member may not have its entries yet.
 * - a `LogGap`: the log no longer has the entries to compare.
 */
export type Ancestry = 'ours' | 'diverged' | 'unknown' | LogGap;

const readBytes = 4 << 20;

/**
 * Compares a file with the log.
 *
 * The caller must list the file first, and fetch `position` afterwards. A file that is ahead of a position confirmed by
 * the leader then cannot be this cluster's. In the other order, we could fetch index 100, another member could upload
 * the entries up to 105, and we would take its file for a copy's.
 */
export async function ancestryOf(deps: UploadDeps, position: Position, file: StoredChanges): Promise<Ancestry> {
  if (position.index < file.index) return position.confirmedMs === 0 ? 'unknown' : 'diverged';
  if (file.anchor.index === 0) return 'unknown';
  // The anchor in the file's name is not enough. A clone of a running VM continues with the same request IDs, so it can
  // have a different request under the same index and ID. Compare the entries too, unless the file is unreadable.
  const stored = file.first > file.index ? undefined : await deps.repository.readChanges(file).catch(() => undefined);
  let anchor = noAnchor;
  try {
    for (const reader = deps.readLog(file.anchor.index - 1); reader.index < file.index;) {
      const entries = reader.read(position, file.index, readBytes);
      if (entries.some((entry) => differs(entry, stored?.entries[entry.index - file.first]))) return 'diverged';
      anchor = anchorAfter(anchor, entries);
    }
  } catch (cause) {
    if (cause instanceof LogGap) return cause;
    throw cause;
  }
  return anchor.index === file.anchor.index && anchor.id === file.anchor.id ? 'ours' : 'diverged';
}

/** Whether two entries conflict. Empty stored data matches anything, as logins and skipped entries are stripped. */
function differs(own: Entry, stored: Entry | undefined): boolean {
  if (stored === undefined) return false;
  if (own.term !== stored.term) return true;
  return stored.data.length > 0 && !equalBytes(own.data, stored.data);
}

const confirmTimeoutMs = 500;

/**
 * Compares files that have just been listed with this member's log. Returns `pending` if there is no conflict, but a
 * file is ahead of this member, whose position no leader has confirmed. The caller must then compare again.
 */
export async function compareWithLog(
  deps: UploadDeps,
  files: readonly StoredChanges[],
): Promise<'diverged' | 'pending' | 'accepted'> {
  if (files.length === 0) return 'accepted';
  const position = await deps.member.position(confirmTimeoutMs);
  for (const file of files) if ((await ancestryOf(deps, position, file)) === 'diverged') return 'diverged';
  return files.some(({ index }) => index > position.index) ? 'pending' : 'accepted';
}
