/**
 * Formats WAL records as text. Values and passwords are omitted, so that the output can be shared.
 *
 *     entry 345, term 2: put:<key:"a" value_size:3>  [345:7cd8cf14]
 */

import { kindOf } from '../../apply/request-table.js';
import { entryText } from '../../apply/request-text.js';
import type { Bytes } from '../../base/bytes.js';
import { idToHex } from '../../base/ids.js';
import { withoutPassword } from '../../base/text/redact.js';
import { visibleText } from '../../base/text/visible-text.js';
import { decodeContext } from '../../cluster/member.js';
import { recordType } from '../../formats/wal/format.js';
import { decodeMetadata, decodeSnapshotRecord } from '../../formats/wal/records.js';
import { entryRef } from '../../member/applying/entry-ref.js';
import { isV2 } from '../../raft/conf-change.js';
import { decodeConfChange } from '../../raft/conf-change-codec.js';
import { InternalRaftRequest } from '../../wire/messages/raft-request.js';
import { decodeFailure } from '../../wire/proto/failure.js';
import { decodeEntry, decodeHardState } from '../../wire/raftpb/codec.js';
import { type ConfChange, confChangeType, type Entry, entryType } from '../../wire/raftpb/types.js';

const unreadable = 'a record that cannot be read';

export interface RecordBytes {
  readonly type: number;
  readonly bytes: Bytes;
  readonly dataStart: number;
  readonly dataEnd: number;
}

/** Describes a record. Returns undefined for uninformative ones, such as checksums. */
export function recordText({ type, bytes, dataStart, dataEnd }: RecordBytes): string | undefined {
  switch (type) {
    case recordType.metadata: {
      const owner = decodeMetadata(bytes.slice(dataStart, dataEnd));
      return owner === undefined
        ? unreadable
        : `log of member ${idToHex(owner.memberId)} of cluster ${idToHex(owner.clusterId)}`;
    }
    case recordType.entry: {
      const entry = decodeEntry(bytes, dataStart, dataEnd);
      return typeof entry === 'number' ? unreadable : `entry ${entry.index}, term ${entry.term}: ${contentOf(entry)}`;
    }
    case recordType.state: {
      const state = decodeHardState(bytes, dataStart, dataEnd);
      if (typeof state === 'number') return unreadable;
      const vote = state.vote === 0n ? 'no vote' : `vote for ${idToHex(state.vote)}`;
      return `term ${state.term}, ${vote}, committed up to entry ${state.commit}`;
    }
    case recordType.snapshot: {
      const position = decodeSnapshotRecord(bytes, dataStart, dataEnd);
      if (position === undefined) return unreadable;
      return position.index === 0 ? undefined : `snapshot at entry ${position.index}, term ${position.term}`;
    }
    default:
      return undefined;
  }
}

function contentOf(entry: Entry): string {
  if (entry.type !== entryType.normal) {
    const change = decodeConfChange(entry);
    return change === undefined || isV2(change) ? 'a membership change' : changeText(change);
  }
  if (entry.data.length === 0) return 'empty entry from a new leader';
  const request = new InternalRaftRequest();
  if (request.decode(entry.data, 0, entry.data.length) !== decodeFailure.none) return 'a request that cannot be read';
  const { field, bytes, start, end } = request;
  const text =
    entryText(field, bytes, start, end) || (kindOf(field)?.name ?? `a request of kind ${field}, which changes nothing`);
  return `${text}  [${entryRef(entry)}]`;
}

function changeText({ type, nodeId, context }: ConfChange): string {
  const id = idToHex(nodeId);
  if (type === confChangeType.removeNode) return `remove member ${id}`;
  const urls = context === undefined || context.length === 0 ? [] : decodeContext(context).member.peerUrls;
  const location = urls.length === 0 ? '' : ` at ${urls.map((url) => visibleText(withoutPassword(url))).join(', ')}`;
  if (type === confChangeType.updateNode) return `member ${id} is now${location}`;
  return `add ${type === confChangeType.addLearnerNode ? 'learner' : 'member'} ${id}${location}`;
}
