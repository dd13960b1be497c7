/**
 * Records this member's metrics: a row each second for the last ten minutes, as many rows for the last hour and the
 * last day, and its size and revision each minute for a day. It costs a few microseconds a second. The request path
 * only records each request's duration in `RecentTimes`.
 */

import { type MemberId, noMember } from '../../base/ids.js';
import type { DiskCounters } from '../../base/metrics/counters.js';
import type { DurationSummary } from '../../base/metrics/recent-times.js';
import { Downsampler } from './downsampler.js';
import { EventList } from './event-list.js';
import { Samples } from './samples.js';
import type { ViewDeps } from './view-deps.js';
import { longPeriods, metricNames } from './views.js';

export const secondsMax = 600;
export const minutesMax = 1440;
/** A disk write that takes longer than this is recorded while it is still in progress. */
const stalledMs = 500;

export class Recorder {
  readonly seconds = new Samples(metricNames, secondsMax);
  /** The series for the last hour and the last day. */
  readonly downsamplers: readonly Downsampler[] = longPeriods.map((seconds) => new Downsampler(seconds, secondsMax));
  readonly minutes = new Samples(['sizeBytes', 'revision'], minutesMax);
  readonly events = new EventList();
  /** Each follower's latest acknowledgement latency. Empty unless this member is the leader. */
  readonly ackTimes = new Map<MemberId, DurationSummary>();
  readonly #deps: ViewDeps;
  readonly #wallMs: () => number;
  #sampledMs: number;
  #eventsBefore = 0;
  #failuresBefore = 0;

  constructor(deps: ViewDeps, wallMs: () => number) {
    this.#deps = deps;
    this.#wallMs = wallMs;
    this.#sampledMs = deps.member.nowMs();
  }

  tick(nowMs: number): void {
    const second = Math.floor(this.#wallMs() / 1000);
    if (second === this.seconds.last) return;
    const perSecond = 1000 / Math.max(1, nowMs - this.#sampledMs);
    this.#sampledMs = nowMs;
    const row = this.#row(nowMs, perSecond);
    this.seconds.add(second, row);
    for (const long of this.downsamplers) long.add(second, row);
    const minute = Math.floor(second / 60);
    if (minute !== this.minutes.last) this.minutes.add(minute, row);
    // Skip event detection during a restore, when the members and alarms are incomplete.
    if (this.#deps.mode.current === 'running') this.events.poll(this.#deps, second);
    this.#updateAckTimes();
  }

  #row(nowMs: number, perSecond: number) {
    const { counters, member, appendTimes, summary, hub } = this.#deps;
    const state = summary.stats;
    const writes = counters.server.recentWrites.take();
    const reads = counters.server.recentReads.take();
    const syncs = syncsOf(nowMs, counters.disk);
    const commits = appendTimes.commits.take();
    const [events, failures] = [hub.eventsSent - this.#eventsBefore, member.failedProposals - this.#failuresBefore];
    this.#eventsBefore += events;
    this.#failuresBefore += failures;
    return {
      writes: writes.count * perSecond,
      writeP50: writes.p50Ms,
      writeP99: writes.p99Ms,
      reads: reads.count * perSecond,
      readP50: reads.p50Ms,
      readP99: reads.p99Ms,
      syncP50: syncs.p50Ms,
      syncP99: syncs.p99Ms,
      commitP50: commits.p50Ms,
      commitP99: commits.p99Ms,
      events: events * perSecond,
      failures,
      sizeBytes: state.sizeBytes,
      revision: state.revision,
      compacted: Math.max(0, state.compactedRevision),
      term: member.term,
      leaderTerm: member.leader === noMember ? Number.NaN : member.term,
      leads: member.isLeader ? 1 : 0,
    };
  }

  /** Updates the followers' latencies, keeping the previous values while there are no writes. */
  #updateAckTimes(): void {
    const { member, members, appendTimes } = this.#deps;
    if (!member.isLeader) return this.ackTimes.clear();
    for (const { id } of members.list()) {
      const taken = appendTimes.of(id)?.take();
      if (taken !== undefined && taken.count > 0) this.ackTimes.set(id, taken);
    }
  }
}

/** Returns recent sync times. A stalled disk completes no syncs, so the pending one counts with its elapsed time. */
function syncsOf(nowMs: number, { recentSyncs, syncingSinceMs = nowMs }: DiskCounters): DurationSummary {
  const taken = recentSyncs.take();
  const waitingMs = nowMs - syncingSinceMs;
  return taken.count > 0 || waitingMs < stalledMs ? taken : { count: 1, p50Ms: waitingMs, p99Ms: waitingMs };
}
