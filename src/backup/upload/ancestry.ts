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

/** `unknown`: the file has no anchor, or this member may be behind. `LogGap`: the entries to compare are missing. */
export type Ancestry = 'ours' | 'foreign' | 'unknown' | LogGap;

const readBytes = 4 << 20;

/** Compares a file with the log. Fetch `position` after listing the file, so that our own files are never ahead. */
export async function ancestryOf(deps: UploadDeps, position: Position, file: StoredChanges): Promise<Ancestry> {
  if (position.index < file.index) return position.confirmedMs === 0 ? 'unknown' : 'foreign';
  if (file.anchor.index === 0) return 'unknown';
  // Compare the entries too, because a VM clone repeats request IDs. For an unreadable file, the anchor must do.
  const stored = file.first > file.index ? undefined : await deps.repository.readChanges(file).catch(() => undefined);
  let anchor = noAnchor;
  try {
    for (const reader = deps.readLog(file.anchor.index - 1); reader.index < file.index;) {
      const entries = reader.read(position, file.index, readBytes);
      if (entries.some((entry) => differs(entry, stored?.entries[entry.index - file.first]))) return 'foreign';
      anchor = anchorAfter(anchor, entries);
    }
  } catch (cause) {
    if (cause instanceof LogGap) return cause;
    throw cause;
  }
  return anchor.index === file.anchor.index && anchor.id === file.anchor.id ? 'ours' : 'foreign';
}

/** Whether two entries conflict. Empty stored data matches anything, as logins and skipped entries are stripped. */
const differs = (own: Entry, stored: Entry | undefined): boolean =>
  stored !== undefined && (own.term !== stored.term || (stored.data.length > 0 && !equalBytes(own.data, stored.data)));

const confirmTimeoutMs = 500;

/**
 * Compares files that have just been listed with this member's log. Returns `pending` if there is no conflict, but a
 * file is ahead of this member, whose position no leader has confirmed. The caller must then compare again.
 */
export async function compareWithLog(
  deps: UploadDeps,
  files: readonly StoredChanges[],
): Promise<'foreign' | 'pending' | 'accepted'> {
  if (files.length === 0) return 'accepted';
  const position = await deps.member.position(confirmTimeoutMs);
  for (const file of files) if ((await ancestryOf(deps, position, file)) === 'foreign') return 'foreign';
  return files.some(({ index }) => index > position.index) ? 'pending' : 'accepted';
}
