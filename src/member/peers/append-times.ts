/**
 * Measures, on a leader, how long entries take: until each follower has acknowledged them as durable, and until a
 * quorum has them.
 *
 *     raft appends ──────► follower 1 acknowledges
 *                  ────────────► committed
 *                  ─────────────────► follower 2 acknowledges
 *
 * Each of these times is sampled for one entry at a time, so that a busy leader seldom reads the clock.
 */
import type { MemberId } from '../../base/ids.js';
import { RecentTimes } from '../../base/metrics/recent-times.js';

/** Times one entry at a time. */
class LatencySampler {
  readonly times = new RecentTimes();
  /** 0 if no entry is being timed. */
  #index = 0;
  #sinceMs = 0;
  #lastMs = Number.POSITIVE_INFINITY;

  /** How long the last entry took, or the present one if that is longer already. */
  latestMs(nowMs: number): number {
    return Math.max(this.#lastMs, this.#index === 0 ? 0 : nowMs - this.#sinceMs);
  }

  start(index: number, nowMs: () => number): void {
    if (this.#index !== 0) return;
    this.#index = index;
    this.#sinceMs = nowMs();
  }

  reached(index: number, nowMs: () => number): void {
    if (this.#index === 0 || index < this.#index) return;
    this.#lastMs = nowMs() - this.#sinceMs;
    this.times.observe(this.#lastMs);
    this.#index = 0;
  }

  reset(): void {
    this.#lastMs = Number.POSITIVE_INFINITY;
    this.#index = 0;
  }
}

export class AppendTimes {
  readonly #nowMs: () => number;
  readonly #commit = new LatencySampler();
  readonly #followers = new Map<MemberId, LatencySampler>();

  constructor(nowMs: () => number) {
    this.#nowMs = nowMs;
  }

  /** The commit times since they were last read. */
  get commits(): RecentTimes {
    return this.#commit.times;
  }

  /** Returns a follower's recent append latencies, or undefined if it was sent no entries. */
  of(follower: MemberId): RecentTimes | undefined {
    return this.#followers.get(follower)?.times;
  }

  /** Returns a follower's current append latency. `Infinity` if that is unknown. */
  latestMs(follower: MemberId): number {
    return this.#followers.get(follower)?.latestMs(this.#nowMs()) ?? Number.POSITIVE_INFINITY;
  }

  /** The leader has appended entries up to `index` to its own log, and writes them. */
  appended(index: number): void {
    this.#commit.start(index, this.#nowMs);
  }

  committed(index: number): void {
    this.#commit.reached(index, this.#nowMs);
  }

  sent(to: MemberId, index: number): void {
    let sampler = this.#followers.get(to);
    if (sampler === undefined) {
      sampler = new LatencySampler();
      this.#followers.set(to, sampler);
    }
    sampler.start(index, this.#nowMs);
  }

  acknowledged(from: MemberId, index: number): void {
    this.#followers.get(from)?.reached(index, this.#nowMs);
  }

  /** Discards the current sample after a lost message, because it would measure the retry delay. */
  lost(id: MemberId): void {
    this.#followers.get(id)?.reset();
  }

  /** Called when the leader or the term changes, because earlier entries may never be committed. */
  reset(): void {
    this.#commit.reset();
    this.#followers.clear();
  }
}
