/**
 * Detects unresponsive members long before their keepalive ping times out.
 *
 * New calls then avoid such a member. Its pending reads are hedged to another member and the first response wins,
 * because it may just be slow. Writes must wait, because they may have been applied, except the revocations of
 * `FreshLeases`. Streams are only notified, and only of an unanswered ping, because resuming is expensive and only
 * their owners know where to resume.
 */
import type { Call } from './call.js';
import { FreshLeases } from './fresh-leases.js';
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
  readonly freshLeases = new FreshLeases();
  readonly #links: Links;
  #checkedMs = 0;

  constructor(links: Links) {
    this.#links = links;
  }

  /** Returns the calls to hedge to another member. `calls` must be ordered oldest first. */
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
      if (!(call instanceof RequestCall) || !call.isAwaited || !isOverdue(call, nowMs)) continue;
      // Other calls wait for a login, and a member that the client has left may go on sending watch events.
      const isLeftLogin = call.terms.traits.path === login && !this.#links.isChosen(call.link);
      if (nowMs - call.link.heardMs >= silentMs) call.link.silent(nowMs);
      else if (!isLeftLogin) continue;
      if (call.terms.link === undefined && this.#canHedge(call)) late.push(call);
    }
    return late;
  }

  #canHedge({ terms: { traits }, request }: RequestCall): boolean {
    return canHedge(traits.path, request) || this.freshLeases.isRevocation(traits.path, request);
  }
}

const hasIgnoredPing = ({ pingedMs }: Link, nowMs: number): boolean => pingedMs >= 0 && nowMs - pingedMs >= silentMs;

/** A call that waits for a connection or for its retry has no attempt that could be overdue. */
function isOverdue({ begunMs, waitingSinceMs, notBeforeMs }: Call, nowMs: number): boolean {
  return waitingSinceMs === 0 && notBeforeMs <= begunMs && nowMs - begunMs >= silentMs;
}
