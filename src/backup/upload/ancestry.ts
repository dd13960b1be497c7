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

/** A file's ancestry is `unknown` if it has no anchor, or this member may lag. A `LogGap` says what the log lacks. */
export type Ancestry = 'ours' | 'foreign' | 'unknown' | LogGap;

const readBytes = 4 << 20;

/** `position` must have been fetched after the file was listed, so that no file of this cluster is ahead of it. */
export async function ancestryOf(deps: UploadDeps, position: Position, file: StoredChanges): Promise<Ancestry> {
  if (position.index < file.index) return position.confirmedMs === 0 ? 'unknown' : 'foreign';
  if (file.anchor.index === 0) return 'unknown';
  // A clone of a running machine repeats even the request IDs. If the file cannot be read, only its anchor is compared.
  const stored = file.first > file.index ? undefined : await deps.repository.readChanges(file).catch(() => undefined);
  let anchor = noAnchor;
  try {
    for (const reader = deps.readLog(file.anchor.index - 1); reader.index < file.index; ) {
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

/** Logins and skipped entries are stored without their data. */
const differs = (own: Entry, stored: Entry | undefined): boolean =>
  stored !== undefined && (own.term !== stored.term || (stored.data.length > 0 && !equalBytes(own.data, stored.data)));

const confirmMs = 500;

/**
 * Compares files that have just been listed with this member's log. The result is `pending` if none contradicts it, but
 * one is ahead of it and no leader has confirmed its position. Those files must be compared again.
 */
export async function compareWithLog(
  deps: UploadDeps,
  files: readonly StoredChanges[],
): Promise<'foreign' | 'pending' | 'accepted'> {
  if (files.length === 0) return 'accepted';
  const position = await deps.member.position(confirmMs);
  for (const file of files) if ((await ancestryOf(deps, position, file)) === 'foreign') return 'foreign';
  return files.some(({ index }) => index > position.index) ? 'pending' : 'accepted';
}
