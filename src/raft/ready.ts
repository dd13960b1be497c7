/**
 * The work that a node wants done next.
 *
 * Synchronous storage (`asyncStorageWrites` off): store `hardState`, `snapshot` and `entries`. Both a snapshot and
 * entries may be present, and the snapshot goes first. Make them durable if `mustSync` is set; a snapshot must always
 * be durable. Then send `messages`, apply `snapshot` and `committedEntries`, and call `advance`.
 *
 * Asynchronous storage (on): handle only `messages`, and never call `advance`. A message to `localAppendThread` says
 * what to store, and one to `localApplyThread` what to apply. Each of the two handles its messages in order. When the
 * work of a message is done (an append is done when it is durable), deliver its `responses`: to this node with `step`,
 * to other nodes over the network. A message without responses need not become durable. All other messages are sent at
 * once, so that a leader's entries reach its followers while its own disk is still writing them.
 */
import { type Entry, type HardState, type Message, messageType, type Snapshot } from '../wire/raftpb/types.js';
import { localAppendThread, localApplyThread, newMessage } from './message.js';
import type { Raft } from './raft.js';
import type { ReadState } from './read-only.js';
import type { SoftState } from './status.js';

export interface Ready {
  /** Undefined when unchanged. */
  readonly softState: SoftState | undefined;
  /** Undefined when unchanged. */
  readonly hardState: HardState | undefined;
  /** Reads that may be served once their index is applied. */
  readonly readStates: readonly ReadState[];
  readonly entries: readonly Entry[];
  readonly snapshot: Snapshot | undefined;
  readonly committedEntries: readonly Entry[];
  readonly messages: Message[];
  /** False if nothing but the commit index has changed. */
  readonly mustSync: boolean;
}

/** The message to the log writer, with the responses that wait for the write. Undefined if there is nothing to do. */
export function storageAppend(raft: Raft, ready: Ready): Message | undefined {
  const { hardState, entries, snapshot } = ready;
  const responses = raft.messagesAfterAppend;
  if (entries.length === 0 && hardState === undefined && snapshot === undefined && responses.length === 0) {
    return undefined;
  }
  const message = newMessage(messageType.storageAppend, localAppendThread);
  message.from = raft.id;
  message.entries = entries;
  if (hardState !== undefined) {
    message.term = hardState.term;
    message.vote = hardState.vote;
    message.commit = hardState.commit;
  }
  message.snapshot = snapshot;
  // The node's own acknowledgement must come before `storageAppendResp`, because handling it reads the new entries'
  // term from the unstable log.
  const response = storageAppendResponse(raft, ready);
  if (response !== undefined) responses.push(response);
  message.responses = responses;
  return message;
}

/**
 * The log writer's response to this node: the log is stored up to the last entry.
 *
 * The response carries the term of the request, and is ignored if the term has changed in the meantime. By then, writes
 * in flight may be overwriting those indexes, even if index and term match again (the ABA problem).
 *
 * An ignored response may have been the last one. So every append requests a response while any entry is unstable, even
 * if the append has no entries itself. Each new term causes such an append, because its hard state must be stored.
 */
export function storageAppendResponse(raft: Raft, ready: Ready): Message | undefined {
  const holdsUnstable = raft.log.unstable.length > 0;
  if (!holdsUnstable && ready.snapshot === undefined) return undefined;
  const message = newMessage(messageType.storageAppendResp, raft.id);
  message.from = localAppendThread;
  message.term = raft.term;
  if (holdsUnstable) {
    message.index = raft.log.lastIndex();
    message.logTerm = raft.log.lastTerm();
  }
  message.snapshot = ready.snapshot;
  return message;
}

/** The message to the state machine. It carries no term, because committed entries do not depend on one. */
export function storageApply(raft: Raft, entries: readonly Entry[]): Message {
  const message = newMessage(messageType.storageApply, localApplyThread);
  message.from = raft.id;
  message.entries = entries;
  message.responses = [storageApplyResponse(raft, entries)];
  return message;
}

export function storageApplyResponse(raft: Raft, entries: readonly Entry[]): Message {
  const message = newMessage(messageType.storageApplyResp, raft.id);
  message.from = localApplyThread;
  message.entries = entries;
  return message;
}
