/**
 * Detects unresponsive members long before their keepalive ping times out.
 *
 * New calls then avoid such a member. Its pending reads are hedged to another member and the first response wins,
 * because it may just be slow. Writes must wait, because they may have been applied. Streams are only notified, and
 * only of an unanswered ping, because resuming is expensive and only their owners know where to resume.
 */
import type { Call } from './call.js';
import type { Link } from './link.js';
import type { Links } from './links.js';
import { login } from './method-traits.js';
import { RequestCall } from './request-call.js';
import { canHedge } from './retry-policy.js';
import { StreamCall } from './stream-call.js';

const silentMs = 2_000;
/** A longer gap between checks means that this process was paused, and may have unread responses. */
const pauseMs = 1_000;

export class StallDetector {
  readonly #links: Links;
  /** The number of each call's last attempt that met with silence. */
  readonly #silentAttempts = new WeakMap<Call, number>();
  #checkedMs = 0;

  constructor(links: Links) {
    this.#links = links;
  }

  /** Returns the reads to hedge to another member. `calls` must be ordered oldest first. */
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
      if (!(call instanceof RequestCall)) continue;
      call.dropOvertaken();
      if (!call.isAwaited || !isOverdue(call, nowMs)) continue;
      if (nowMs - call.link.heardMs >= silentMs) {
        call.link.silent(nowMs);
        this.#silentAttempts.set(call, call.attempts);
      } else if (!this.#isStuck(call, call.link)) continue;
      if (call.terms.link === undefined && canHedge(call.terms.traits.path, call.request)) late.push(call);
    }
    return late;
  }

  /** Whether to hedge although the member sends something. Most reads must not be, because that may be their large response. */
  #isStuck(call: Call, link: Link): boolean {
    // The answer to a ping can arrive while the hedge still waits for its connection.
    if (link.isShunned && this.#silentAttempts.get(call) === call.attempts) return true;
    // Other calls wait for a login, and a member that the client has left may go on sending watch events.
    return call.terms.traits.path === login && !this.#links.isChosen(link);
  }
}

const hasIgnoredPing = ({ pingedMs }: Link, nowMs: number): boolean => pingedMs >= 0 && nowMs - pingedMs >= silentMs;

/** A call that waits for a connection or for its retry has no attempt that could be overdue. */
function isOverdue({ begunMs, waitingSinceMs, notBeforeMs }: Call, nowMs: number): boolean {
  return waitingSinceMs === 0 && notBeforeMs <= begunMs && nowMs - begunMs >= silentMs;
}
