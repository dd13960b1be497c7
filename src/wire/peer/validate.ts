/**
 * Validates decoded Raft messages, to catch values that no correct member sends.
 *
 * etcd passes such messages to raft, which panics on some of them. Here they close the connection that they came from.
 */
import { isKnownEntry } from '../raftpb/codec.js';
import { type Message, messageType } from '../raftpb/types.js';

/** The largest accepted index or term: 89 years at 100,000 entries a second, and small enough for exact sums. */
export const indexMax = 2 ** 48;

export function isValidMessage(message: Message): boolean {
  const { term, logTerm, index, commit, rejectHint, snapshot } = message;
  if (Math.max(term, logTerm, index, commit, rejectHint) > indexMax) return false;
  if (snapshot !== undefined && Math.max(snapshot.metadata.index, snapshot.metadata.term) > indexMax) return false;
  if (message.type === messageType.snap && snapshot === undefined) return false;
  return message.type === messageType.app ? hasContiguousEntries(message) : message.entries.every(isKnownEntry);
}

/** Whether the entries can be part of a log: consecutive indexes, and terms that never fall or exceed the sender's. */
function hasContiguousEntries(message: Message): boolean {
  let { index, logTerm: term } = message;
  for (const entry of message.entries) {
    if (entry.index !== ++index || entry.term < term || entry.term > message.term || !isKnownEntry(entry)) return false;
    term = entry.term;
  }
  return true;
}
