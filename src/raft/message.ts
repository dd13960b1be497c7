/**
 * Creates messages. All of them have one shape with every field set from the start, so that code that reads them stays
 * monomorphic.
 */
import { type MemberId, noMember } from '../base/ids.js';
import { type Entry, type Message, type MessageType, messageType } from '../wire/raftpb/types.js';

/** The local log writer as a message target. It responds when it has written the entries. */
export const localAppendThread = 0xffff_ffff_ffff_ffffn as MemberId;
/** The local state machine as a message target. */
export const localApplyThread = 0xffff_ffff_ffff_fffen as MemberId;

export const noEntries: readonly Entry[] = [];
export const noMessages: readonly Message[] = [];

export function newMessage(type: MessageType, to: MemberId): Message {
  return {
    type,
    to,
    from: noMember,
    term: 0,
    logTerm: 0,
    index: 0,
    entries: noEntries,
    commit: 0,
    vote: noMember,
    snapshot: undefined,
    reject: false,
    rejectHint: 0,
    context: undefined,
    responses: noMessages,
  };
}

export function isLocalTarget(id: MemberId): boolean {
  return id === localAppendThread || id === localApplyThread;
}

/** Whether this version knows the message type. A peer may run a later version. */
export function isKnownType(type: MessageType): boolean {
  return type >= messageType.hup && type <= messageType.forgetLeader;
}

/** Whether a message never crosses the network, because it comes from the node, its application or its storage. */
export function isLocalMessage(type: MessageType): boolean {
  switch (type) {
    case messageType.hup:
    case messageType.beat:
    case messageType.unreachable:
    case messageType.snapStatus:
    case messageType.checkQuorum:
    case messageType.storageAppend:
    case messageType.storageAppendResp:
    case messageType.storageApply:
    case messageType.storageApplyResp:
      return true;
    default:
      return false;
  }
}

/** Whether a message is a response. Responses are accepted only from known members. */
export function isResponse(type: MessageType): boolean {
  switch (type) {
    case messageType.appResp:
    case messageType.voteResp:
    case messageType.heartbeatResp:
    case messageType.unreachable:
    case messageType.readIndexResp:
    case messageType.preVoteResp:
    case messageType.storageAppendResp:
    case messageType.storageApplyResp:
      return true;
    default:
      return false;
  }
}
