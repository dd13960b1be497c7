/** Estimates how long history is retained before a compaction drops it, from the flags and from observation. */
import type { AutoCompaction } from '../mvcc/auto-compaction.js';

const hourMs = 3_600_000;
/** kube-apiserver keeps five minutes, and compacts every five. */
const kubernetesMs = 600_000;
const samplesPerAge = 128;

/** The retention plus one interval. A retention in revisions has no time bound, because large writes are few. */
export const configuredSpanMs = (config: AutoCompaction): number =>
  config.mode === 'revision' ? Infinity : config.retentionMs + Math.min(config.retentionMs, hourMs);

export class HistorySpan {
  readonly #config: AutoCompaction | undefined;
  /** When revisions that are not compacted yet were first seen, oldest first. */
  #samples: { readonly atMs: number; readonly revision: number }[] = [];
  #compacted: number | undefined;
  /** The age of the oldest history now, and just before each of the last two compactions. */
  #ageMs = 0;
  #peaksMs: number[] = [];
  /** When the last three compactions were seen, newest first. */
  #compactedMs: number[] = [];
  /** Whether three compactions were seen, and the next is not overdue. A few manual ones do not imply more. */
  #isRegular = false;

  constructor(config: AutoCompaction | undefined) {
    this.#config = config;
  }

  tick(nowMs: number, revision: number, compacted: number): void {
    if (compacted > (this.#compacted ?? compacted)) {
      this.#peaksMs = [...this.#peaksMs.slice(-1), this.#ageMs];
      this.#compactedMs = [nowMs, ...this.#compactedMs.slice(0, 2)];
      this.#samples = this.#samples.filter((sample) => sample.revision > compacted);
    }
    this.#compacted = compacted;
    const [newestMs = 0, , oldestMs = Infinity] = this.#compactedMs;
    this.#isRegular = nowMs - newestMs <= newestMs - oldestMs;
    this.#ageMs = nowMs - (this.#samples[0]?.atMs ?? nowMs);
    const last = this.#samples.at(-1) ?? { atMs: -Infinity, revision: compacted };
    // The samples thin out with age, so a year without a compaction takes about 2,000.
    if (revision > last.revision && nowMs - last.atMs >= this.#ageMs / samplesPerAge)
      this.#samples.push({ atMs: nowMs, revision });
  }

  /** The observed span if clients compact regularly, else the configured one, else at least that of Kubernetes. */
  get ms(): number {
    const config = this.#config;
    const observedMs = Math.max(this.#ageMs, ...this.#peaksMs);
    if (config === undefined) return this.#isRegular ? observedMs : Math.max(observedMs, kubernetesMs);
    const isByClients = this.#isRegular && config.mode === 'periodic' && observedMs < config.retentionMs;
    return isByClients ? observedMs : configuredSpanMs(config);
  }
}
