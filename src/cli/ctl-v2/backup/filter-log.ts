/**
 * Selects the log entries for a backup of the v2 keys.
 *
 * Membership entries are dropped because the backup starts a new cluster, and v3 requests because their data is in
 * another file. The remaining entries are renumbered.
 */
import { InternalRaftRequest, v2Field } from '../../../wire/messages/raft-request.js';
import { decodeV2Request, defaultV2Request } from '../../../wire/messages/v2-request.js';
import { type Entry, entryType, type HardState } from '../../../wire/raftpb/types.js';

export interface BackupLog {
  readonly entries: readonly Entry[];
  readonly hardState: HardState;
}

export function filterLog(entries: readonly Entry[], hardState: HardState): BackupLog {
  const kept: Entry[] = [];
  let { commit } = hardState;
  for (const [at, entry] of entries.entries()) {
    const droppedCount = at - kept.length;
    if (isBackedUp(entry)) kept.push({ ...entry, index: entry.index - droppedCount });
    else if (entry.index <= hardState.commit) commit--;
  }
  return { entries: kept, hardState: { ...hardState, commit } };
}

const request = new InternalRaftRequest();

function isBackedUp({ type, data }: Entry): boolean {
  if (type !== entryType.normal) return false;
  // A new leader appends an empty entry.
  if (data.length === 0) return true;
  request.decode(data, 0, data.length);
  if (request.field !== v2Field) return false;
  const { method, path } = decodeV2Request(data, 0, data.length) ?? defaultV2Request;
  return method !== 'PUT' || !memberAttributesPath.test(path);
}

const memberAttributesPath = /^\/0\/members\/[0-9a-f]{1,16}\/attributes/i;
