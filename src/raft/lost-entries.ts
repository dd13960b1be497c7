/**
 * Handles a follower that has lost entries which it had acknowledged. In plain Raft, the leader would never resend
 * them. An abstaining follower therefore flags its rejections, and the leader then resets that follower's progress.
 *
 * Go's library ignores the flag. Its leader resets the progress only when its term ends.
 */
import { equalBytes, utf8 } from '../base/bytes.js';
import { idToHex, type MemberId } from '../base/ids.js';
import { type Message, messageType } from '../wire/raftpb/types.js';
import { newMessage } from './message.js';
import type { Progress } from './progress.js';
import type { Raft } from './raft.js';
import { sendAppend } from './replication.js';

export const lostEntriesContext = utf8('LostEntries');

/** Reports the log's last index to the leader. The rejected index is 0, so Go's library ignores it as stale. */
export function reportLostEntries(raft: Raft, leader: MemberId): void {
  const report = newMessage(messageType.appResp, leader);
  report.reject = true;
  report.rejectHint = raft.log.lastIndex();
  report.context = lostEntriesContext;
  raft.send(report);
}

/**
 * If a rejection reports lost entries, resets the follower's progress, probes it again and returns true. Resetting
 * `match` is always safe, because the commit index never decreases.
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
