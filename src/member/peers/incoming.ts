/**
 * Validates the messages of peers before raft sees them.
 *
 * The transport has checked the sender's cluster, and `wire/peer/validate.ts` has bounded the terms and indexes,
 * including those of appended entries. This module checks what raft and the state machine rely on: no peer impersonates
 * this member or its storage, no sender was removed, and every member can read what is proposed. As a second guard, it
 * bounds the message's term, index and commit index, and a snapshot's index.
 */
import { kindOf } from '../../apply/request-table.js';
import type { MemberId } from '../../base/ids.js';
import type { MembershipStore } from '../../cluster/store.js';
import { isV2 } from '../../raft/conf-change.js';
import { decodeConfChange } from '../../raft/conf-change-codec.js';
import { isKnownType, isLocalMessage, isLocalTarget } from '../../raft/message.js';
import { InternalRaftRequest } from '../../wire/messages/raft-request.js';
import { decodeFailure } from '../../wire/proto/failure.js';
import { type Entry, entryType, type Message, messageType } from '../../wire/raftpb/types.js';

/** No real cluster reaches this term or index, and a peer must not push this member close to overflow. */
const termOrIndexMax = 2 ** 50;
/** Length of the id that names a read index request, as in etcd. */
const readIdBytes = 8;

const request = new InternalRaftRequest();

export function validateMessage(
  message: Message,
  selfId: MemberId,
  members: Pick<MembershipStore, 'isRemoved'>,
): string | undefined {
  const { type, from, to } = message;
  if (to !== selfId) return 'rejected Raft message to mismatch member';
  if (members.isRemoved(from)) return 'rejected Raft message from removed member';
  if (!isKnownType(type)) return 'ignored Raft message of an unknown type';
  if (isLocalTarget(from) || isLocalMessage(type)) return 'rejected local Raft message from a peer';
  if (from === selfId && !mayLoopBack(type)) return 'rejected local Raft message from a peer';
  const snapshotIndex = message.snapshot?.metadata.index ?? 0;
  const isNearOverflow = Math.max(message.term, message.index, message.commit, snapshotIndex) > termOrIndexMax;
  if (isNearOverflow) return 'rejected Raft message with an impossible term or index';
  const { entries } = message;
  switch (type) {
    case messageType.prop:
      return entries.every(isDecodable) ? undefined : 'rejected Raft proposal that cannot be read';
    case messageType.readIndex:
    case messageType.readIndexResp:
      return entries.length === 1 && entries[0]?.data.length === readIdBytes
        ? undefined
        : 'rejected Raft read index without a name';
    case messageType.snap:
      return message.snapshot !== undefined ? undefined : 'rejected Raft snapshot message without a snapshot';
    default:
      return undefined;
  }
}

/**
 * This member's own proposals and reads can return to it: it forwarded them to a leader, and became the leader itself.
 * The old leader then forwards them again, with the original sender.
 */
function mayLoopBack(type: Message['type']): boolean {
  return type === messageType.prop || type === messageType.readIndex;
}

/** Whether every member can decode the entry. If not, committing it would crash them at every start. */
function isDecodable(entry: Entry): boolean {
  if (entry.type === entryType.normal) {
    if (request.decode(entry.data, 0, entry.data.length) !== decodeFailure.none || request.field === 0) return false;
    const kind = kindOf(request.field);
    return kind === undefined || kind.decode(request.bytes, request.start, request.end) !== undefined;
  }
  const change = decodeConfChange(entry);
  return change !== undefined && !isV2(change);
}
