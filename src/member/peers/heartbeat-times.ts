/** Detects late heartbeats from a leader with a slow disk or too much load. Source: etcd `contention`. */

import { idToHex, type MemberId } from '../../base/ids.js';
import type { Logger } from '../../base/logger.js';
import type { ServerCounters } from '../../base/metrics/counters.js';

export interface HeartbeatTimesDeps {
  readonly heartbeatMs: number;
  readonly log: Logger;
  readonly counters: Pick<ServerCounters, 'heartbeatSendFailures'>;
}

export class HeartbeatTimes {
  readonly #deps: HeartbeatTimesDeps;
  /** When each member was last sent a heartbeat. */
  readonly #sentMs = new Map<MemberId, number>();

  constructor(deps: HeartbeatTimesDeps) {
    this.#deps = deps;
  }

  sent(to: MemberId, nowMs: number): void {
    const { heartbeatMs, log, counters } = this.#deps;
    const before = this.#sentMs.get(to);
    this.#sentMs.set(to, nowMs);
    if (before === undefined) return;
    const exceededMs = nowMs - before - 2 * heartbeatMs;
    if (exceededMs <= 0) return;
    counters.heartbeatSendFailures++;
    log.warn('leader failed to send out heartbeat on time; took too long, leader is overloaded likely from slow disk', {
      to: idToHex(to),
      'heartbeat-interval': `${heartbeatMs}ms`,
      'expected-duration': `${2 * heartbeatMs}ms`,
      'exceeded-duration': `${exceededMs}ms`,
    });
  }

  /** Called when the leader has changed. The next heartbeat cannot be late. */
  reset(): void {
    this.#sentMs.clear();
  }
}
