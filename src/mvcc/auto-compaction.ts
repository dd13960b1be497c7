/**
 * Decides when to compact automatically, and to which revision, in etcd's two modes.
 *
 * This module has no clock. The caller calls `tick` often, proposes the revision that `tick` returns, and reports the
 * result with `reportResult`. Until then, `tick` returns nothing more.
 *
 *     periodic   keeps the changes of the retention period. It samples the revision ten times per period (at least
 *                every 6 minutes), and each period (at least every hour) compacts to the sample of one retention ago
 *     revision   keeps a number of revisions. It checks every 5 minutes
 *
 * Downtime does not count toward the retention. The samples can be saved across a restart.
 *
 * A follower may call `tick` with `isLeader` false, so that it already has samples when it becomes the leader.
 */

import { check } from '../base/check.js';
import { workSizes } from '../base/tasks/work-sizes.js';

export interface AutoCompactor {
  /** The revision to compact to, if a compaction is due. */
  tick(nowMs: number, revision: number, isLeader?: boolean): number | undefined;
  /** Reports whether the proposal succeeded. An "already compacted" error counts as success. */
  reportResult(succeeded: boolean): void;
}

/** `periodic`: keep this many milliseconds of history. `revision`: keep this many revisions. */
export type AutoCompaction =
  | { readonly mode: 'periodic'; readonly retentionMs: number }
  | { readonly mode: 'revision'; readonly retention: number };

/** Returns undefined when automatic compaction is off: no mode, or a retention of 0. */
export function createAutoCompactor(
  config: AutoCompaction | undefined,
  savedSamples: readonly Sample[] = [],
): AutoCompactor | undefined {
  if (config === undefined) return undefined;
  if (config.mode === 'periodic')
    return config.retentionMs > 0 ? new PeriodicCompactor(config.retentionMs, savedSamples) : undefined;
  return config.retention > 0 ? new RevisionCompactor(config.retention) : undefined;
}

/** The store had reached `revision` at least `ageMs` ago. */
export interface Sample {
  readonly ageMs: number;
  readonly revision: number;
}

/** The last proposal that `tick` returned. */
type Proposal = { readonly revision: number; state: 'pending' | 'done' | 'failed' };

const hourMs = 3_600_000;
const samplesPerPeriod = 10;

export class PeriodicCompactor implements AutoCompactor {
  readonly sampleIntervalMs: number;
  readonly #retentionMs: number;
  readonly #periodMs: number;
  readonly #savedSamples: readonly Sample[];
  /** Oldest first. */
  #samples: { readonly atMs: number; readonly revision: number }[] = [];
  #nextAtMs = 0;
  #lastSuccessMs = Number.NEGATIVE_INFINITY;
  #lastRevision = 0;
  #proposal: Proposal | undefined;

  /** `savedSamples` are the samples from before a restart, oldest first. They resume aging at the first `tick`. */
  constructor(retentionMs: number, savedSamples: readonly Sample[] = []) {
    check(retentionMs > 0, 'automatic compaction has a retention above 0');
    this.#retentionMs = retentionMs;
    this.#periodMs = Math.min(retentionMs, hourMs);
    this.sampleIntervalMs = this.#periodMs / samplesPerPeriod;
    this.#savedSamples = savedSamples;
  }

  samplesAt(nowMs: number): Sample[] {
    return this.#samples.map(({ atMs, revision }) => ({ ageMs: nowMs - atMs, revision }));
  }

  tick(nowMs: number, revision: number, isLeader = true): number | undefined {
    if (this.#samples.length === 0) {
      this.#samples = this.#savedSamples.map(({ ageMs, revision }) => ({ atMs: nowMs - ageMs, revision }));
      this.#sample(nowMs, revision);
      // Check immediately, because the member might stop again before the next sample.
      if (this.#savedSamples.length > 0) this.#nextAtMs = nowMs;
    } else if (this.#proposal !== undefined) this.#finishProposal(this.#proposal, nowMs, revision);
    else if (nowMs >= this.#nextAtMs) return this.#proposeIfDue(nowMs, revision, isLeader);
    return undefined;
  }

  #sample(nowMs: number, revision: number): void {
    this.#samples.push({ atMs: nowMs, revision });
    while (this.#hasExpired(1, nowMs)) this.#samples.shift();
    this.#nextAtMs = nowMs + this.sampleIntervalMs;
  }

  #hasExpired(sample: number, nowMs: number): boolean {
    return nowMs - (this.#samples[sample]?.atMs ?? nowMs) >= this.#retentionMs;
  }

  /** As in etcd, this compacts before sampling, so it keeps up to a tenth of a period beyond the retention. */
  #proposeIfDue(nowMs: number, revision: number, isLeader: boolean): number | undefined {
    const oldest = this.#samples[0]?.revision ?? 0;
    const isDue = this.#hasExpired(0, nowMs) && nowMs - this.#lastSuccessMs >= this.#periodMs;
    if (!isLeader || !isDue || oldest === this.#lastRevision) {
      this.#sample(nowMs, revision);
      return undefined;
    }
    this.#proposal = { revision: oldest, state: 'pending' };
    return oldest;
  }

  #finishProposal(proposal: Proposal, nowMs: number, revision: number): void {
    if (proposal.state === 'pending') return;
    if (proposal.state === 'done') {
      this.#lastRevision = proposal.revision;
      this.#lastSuccessMs = nowMs;
    }
    this.#proposal = undefined;
    this.#sample(nowMs, revision);
  }

  reportResult(succeeded: boolean): void {
    if (this.#proposal !== undefined) this.#proposal.state = succeeded ? 'done' : 'failed';
  }
}

export class RevisionCompactor implements AutoCompactor {
  readonly #retention: number;
  #nextAtMs = -1;
  #lastRevision = 0;
  #proposal: Proposal | undefined;

  constructor(retention: number) {
    check(retention > 0, 'automatic compaction has a retention above 0');
    this.#retention = retention;
  }

  tick(nowMs: number, revision: number, isLeader = true): number | undefined {
    if (this.#proposal?.state === 'pending') return undefined;
    if (this.#proposal?.state === 'done') this.#lastRevision = this.#proposal.revision;
    const restartsTimer = this.#nextAtMs < 0 || this.#proposal !== undefined;
    this.#proposal = undefined;
    if (!restartsTimer && nowMs < this.#nextAtMs) return undefined;
    this.#nextAtMs = nowMs + workSizes.revisionCompactionMs;
    const target = revision - this.#retention;
    if (restartsTimer || !isLeader || target <= 0 || target === this.#lastRevision) return undefined;
    this.#proposal = { revision: target, state: 'pending' };
    return target;
  }

  reportResult(succeeded: boolean): void {
    if (this.#proposal !== undefined) this.#proposal.state = succeeded ? 'done' : 'failed';
  }
}
