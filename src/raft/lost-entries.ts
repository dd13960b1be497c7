/**
 * A follower whose log has lost entries that it had acknowledged. Raft does not allow for that: a leader would never
 * send them again. So a follower that abstains marks its rejections, and the leader then forgets what it knew about it.
 *
 * Go's library ignores the mark. Its leader forgets only when its term ends.
 */
import { equalBytes, utf8 } from '../base/bytes.js';
import { idToHex, type MemberId } from '../base/ids.js';
import { type Message, messageType } from '../wire/raftpb/types.js';
import { newMessage } from './message.js';
import type { Progress } from './progress.js';
import type { Raft } from './raft.js';
import { sendAppend } from './replication.js';

export const lostEntriesContext = utf8('LostEntries');

/** Tells the leader where the log ends now. No append has index 0 after a match, so Go's library finds this stale. */
export function reportLostEntries(raft: Raft, leader: MemberId): void {
  const report = newMessage(messageType.appResp, leader);
  report.reject = true;
  report.rejectHint = raft.log.lastIndex();
  report.context = lostEntriesContext;
  raft.send(report);
}

/**
 * Returns true if a rejection shows that the follower has lost entries, and probes it anew. Forgetting a match is always
 * safe, because the commit index never falls.
 */
export function forgetLostEntries(raft: Raft, from: Progress, { context, rejectHint }: Message): boolean {
  if (context === undefined || !equalBytes(context, lostEntriesContext)) return false;
  if (rejectHint >= from.match || from.state === 'snapshot') return false;
  raft.logger.warning(
    `${raft.name} learned that ${idToHex(from.id)} has lost the entries after ${rejectHint} [${from}]`,
  );
  from.reset(0, rejectHint + 1);
  from.recentActive = true;
  sendAppend(raft, from, true);
  return true;
}
