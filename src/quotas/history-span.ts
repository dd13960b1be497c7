/** Estimates how long history is retained before a compaction drops it, from the flags and from observation. */
import type { AutoCompaction } from '../mvcc/auto-compaction.js';

const hourMs = 3_600_000;
/** kube-apiserver keeps five minutes, and compacts every five. */
const kubernetesSpanMs = 600_000;
const samplesPerAge = 128;

/** Returns the retention plus one compaction interval. Infinite in revision mode, which has no time bound. */
export const configuredSpanMs = (config: AutoCompaction): number =>
  config.mode === 'revision' ? Infinity : config.retentionMs + Math.min(config.retentionMs, hourMs);

export class HistorySpan {
  config: AutoCompaction | undefined;
  /** When revisions that are not compacted yet were first seen, oldest first. */
  #samples: { readonly atMs: number; readonly revision: number }[] = [];
  #compacted: number | undefined;
  /** The age of the oldest history now, and just before each of the last two compactions. */
  #ageMs = 0;
  #peaksMs: number[] = [];
  /** When the last three compactions were seen, newest first. */
  #compactionTimesMs: number[] = [];
  /** True if three compactions were seen and the next is not overdue. This rules out occasional manual compactions. */
  #isRegular = false;

  constructor(config: AutoCompaction | undefined) {
    this.config = config;
  }

  tick(nowMs: number, revision: number, compacted: number): void {
    if (compacted > (this.#compacted ?? compacted)) {
      this.#peaksMs = [...this.#peaksMs.slice(-1), this.#ageMs];
      this.#compactionTimesMs = [nowMs, ...this.#compactionTimesMs.slice(0, 2)];
      this.#samples = this.#samples.filter((sample) => sample.revision > compacted);
    }
    this.#compacted = compacted;
    const [newestMs = 0, , oldestMs = Infinity] = this.#compactionTimesMs;
    this.#isRegular = nowMs - newestMs <= newestMs - oldestMs;
    this.#ageMs = nowMs - (this.#samples[0]?.atMs ?? nowMs);
    const last = this.#samples.at(-1) ?? { atMs: -Infinity, revision: compacted };
    // Sample less often as the history ages, so a year without a compaction takes only about 2,000 samples.
    if (revision > last.revision && nowMs - last.atMs >= this.#ageMs / samplesPerAge)
      this.#samples.push({ atMs: nowMs, revision });
  }

  /** The observed span if clients compact regularly, else the configured one, else at least that of Kubernetes. */
  get ms(): number {
    const { config } = this;
    const observedMs = Math.max(this.#ageMs, ...this.#peaksMs);
    if (config === undefined) return this.#isRegular ? observedMs : Math.max(observedMs, kubernetesSpanMs);
    const isCompactedByClients = this.#isRegular && config.mode === 'periodic' && observedMs < config.retentionMs;
    return isCompactedByClients ? observedMs : configuredSpanMs(config);
  }
}
