/** How long history stays before a compaction drops it: by the flags, and as a member observes it. */
import type { AutoCompaction } from '../mvcc/auto-compaction.js';

const hourMs = 3_600_000;
/** kube-apiserver keeps five minutes, and compacts every five. */
const kubernetesMs = 600_000;
const samplesPerAge = 128;

/** The retention plus one interval. Of the revision mode, only the interval is known. */
export const configuredSpanMs = (wanted: AutoCompaction): number =>
  wanted.mode === 'revision' ? 300_000 : wanted.retentionMs + Math.min(wanted.retentionMs, hourMs);

export class HistorySpan {
  readonly #wanted: AutoCompaction | undefined;
  /** When revisions that are not compacted yet were first seen, oldest first. */
  #samples: { readonly atMs: number; readonly revision: number }[] = [];
  #compacted: number | undefined;
  /** The age of the oldest history now, and just before each of the last two compactions. */
  #ageMs = 0;
  #peaksMs: number[] = [];

  constructor(wanted: AutoCompaction | undefined) {
    this.#wanted = wanted;
  }

  tick(nowMs: number, revision: number, compacted: number): void {
    if (compacted > (this.#compacted ?? compacted)) {
      this.#peaksMs = [...this.#peaksMs.slice(-1), this.#ageMs];
      this.#samples = this.#samples.filter((sample) => sample.revision > compacted);
    }
    this.#compacted = compacted;
    this.#ageMs = nowMs - (this.#samples[0]?.atMs ?? nowMs);
    const last = this.#samples.at(-1) ?? { atMs: -Infinity, revision: compacted };
    // The samples thin out with age, so a year without a compaction takes about 2,000.
    if (revision > last.revision && nowMs - last.atMs >= this.#ageMs / samplesPerAge)
      this.#samples.push({ atMs: nowMs, revision });
  }

  /** Until it has seen two compactions, it goes by the flags, or else expects those of Kubernetes. */
  get ms(): number {
    const wanted = this.#wanted;
    const expectedMs = wanted === undefined ? kubernetesMs : configuredSpanMs(wanted);
    // A flood soon outruns any number of revisions, however long they last now.
    const seenMs = Math.min(Math.max(this.#ageMs, ...this.#peaksMs), wanted === undefined ? Infinity : expectedMs);
    return this.#peaksMs.length < 2 ? Math.max(seenMs, expectedMs) : seenMs;
  }
}
