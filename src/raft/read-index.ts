/** ReadIndex on a leader: which index a linearizable read gets, and when. Thesis 6.4. */
import { type MemberId, noMember } from '../base/ids.js';
import { type Message, messageType } from '../wire/raftpb/types.js';
import { newMessage } from './message.js';
import type { Raft } from './raft.js';
import { broadcastHeartbeat } from './replication.js';

export function readAtLeader(raft: Raft, request: Message): void {
  if (!raft.committedInTerm) {
    // More entries may be committed than this leader knows of: by earlier leaders, or by itself before a restart. It
    // learns of them when it commits the first entry of its own term.
    raft.pendingReads.push(request);
  } else serve(raft, request);
}

function serve(raft: Raft, request: Message): void {
  // A sole voter needs no heartbeats, but it must be the leader itself: a removed leader has to ask the remaining
  // voter. (Go's library responds at once in that case, and also before its first commit, so it can miss a write.)
  if (raft.config.readOnly === 'leaseBased' || raft.tracker.isOnlyVoter(raft.id)) {
    sendReadIndex(raft, request, raft.log.committed);
    return;
  }
  raft.readOnly.add(request, raft.log.committed);
  raft.readOnly.acknowledge(raft.id, raft.readOnly.heartbeatContext());
  broadcastHeartbeat(raft, raft.config.readsSkipLearners);
}

/** Serves the reads that waited for the first commit of this term. */
export function releasePendingReads(raft: Raft): void {
  if (raft.pendingReads.length === 0) return;
  if (!raft.committedInTerm) {
    raft.logger.error('pending MsgReadIndex should be released only after first commit in current term');
    return;
  }
  const requests = raft.pendingReads;
  raft.pendingReads = [];
  for (const request of requests) serve(raft, request);
}

/** Handles a heartbeat response, which confirms that the member still follows this leader. */
export function confirmReads(raft: Raft, from: MemberId, context: Uint8Array): void {
  raft.readOnly.acknowledge(from, context);
  for (const { request, index } of raft.readOnly.takeConfirmed(raft.tracker)) sendReadIndex(raft, request, index);
}

function sendReadIndex(raft: Raft, request: Message, index: number): void {
  if (request.from === noMember || request.from === raft.id) {
    const entry = request.entries[0];
    if (entry !== undefined) raft.readStates.push({ index, context: entry.data });
    return;
  }
  const response = newMessage(messageType.readIndexResp, request.from);
  response.index = index;
  response.entries = request.entries;
  raft.send(response);
}
