/**
 * Notices members that do not answer calls, or a ping, long before the ping tells that they are dead.
 *
 * Other calls then avoid such a member. Reads that wait for it are also asked of another one, and the first answer counts,
 * because the member may just be slow. Writes must wait, because nobody knows whether they were applied. Streams are told
 * when a ping is not answered: only their users know from where to go on, and that costs more.
 */
import type { Call } from './call.js';
import type { Link } from './link.js';
import type { Links } from './links.js';
import { RequestCall } from './request-call.js';
import { canHedge } from './retry-policy.js';
import { StreamCall } from './stream-call.js';

const silentMs = 2_000;
/** After a pause of this process, answers may have arrived that it has not read yet. Otherwise, checks are more frequent. */
const pauseMs = 1_000;

export class StallDetector {
  readonly #links: Links;
  #checkedMs = 0;

  constructor(links: Links) {
    this.#links = links;
  }

  /** Returns the reads that should be asked of another member. `calls` begins with the oldest. */
  late(calls: Iterable<Call>, nowMs: number): readonly RequestCall[] {
    const wasPaused = nowMs - this.#checkedMs > pauseMs;
    this.#checkedMs = nowMs;
    if (wasPaused || this.#links.all.length < 2) return [];
    for (const link of this.#links.all) if (hasIgnoredPing(link, nowMs)) link.silent(nowMs);
    const late: RequestCall[] = [];
    for (const call of calls) {
      if (nowMs - call.madeMs < silentMs) break;
      if (call.link === undefined) continue;
      if (call instanceof StreamCall && hasIgnoredPing(call.link, nowMs)) call.silent();
      if (!(call instanceof RequestCall) || !call.isAwaited || !isUnanswered(call.link, call, nowMs)) continue;
      call.link.silent(nowMs);
      if (call.terms.link === undefined && canHedge(call.terms.traits.path, call.request)) late.push(call);
    }
    return late;
  }
}

const hasIgnoredPing = ({ pingedMs }: Link, nowMs: number): boolean => pingedMs >= 0 && nowMs - pingedMs >= silentMs;

function isUnanswered({ heardMs }: Link, { begunMs, waitingSinceMs }: Call, nowMs: number): boolean {
  return waitingSinceMs === 0 && nowMs - Math.max(heardMs, begunMs) >= silentMs;
}
