/**
 * Records the times of entries that are not backed up yet, because log entries have no timestamps.
 *
 * A member's state never includes future writes, but only a linearizable read proves that it includes all past ones.
 * Once a read that began at time A is confirmed, this state and later ones cover times up to A + `lagMsMax`. A member
 * that is starting, lagging or partitioned gets no confirmation, so its marks cover no time.
 *
 * Each mark is valid on its own. Dropping one may cause a gap, but never a wrong restore.
 */
import { type ClockReading, hasJumped } from '../../member/time/clock-reading.js';
import { lagMsMax, skewMs, type TimedMark } from '../coverage.js';
import type { Progress } from './source.js';

/** The interval between confirming reads. It is short enough that one slow read leaves no gap. */
export const confirmEveryMs = lagMsMax / 4;

const [indexAt, revisionAt, timeAt, untilAt, stride] = [0, 1, 2, 3, 4];
const never = -Infinity;

export class Timeline {
  readonly #numbers: Float64Array;
  #end = 0;
  #validUntilMs = never;
  #now: ClockReading | undefined;
  /** The monotonic time of the last clock jump. Reads that began earlier confirm nothing. */
  #lastJumpMs = never;
  #wasTrusted = false;
  #checkedIndex = 0;

  constructor(marksMax = 65_536) {
    this.#numbers = new Float64Array(marksMax * stride);
  }

  onApplied(index: number, revision: number, now: ClockReading): void {
    this.#detectClockJump(now);
    // Keep times in order even if the clock steps back slightly.
    const newestMs = this.#end === 0 ? never : this.#newest(timeAt);
    if (now.wallMs <= newestMs) this.#end -= stride;
    this.#push(index, revision, Math.max(now.wallMs, newestMs));
  }

  /**
   * Records a confirmed read that began at the monotonic time `sentMs`. `onApplied` must have been called for all
   * entries up to its read index.
   */
  onReadConfirmed(sentMs: number, now: ClockReading, isClockTrusted: boolean): void {
    this.#detectClockJump(now);
    if (sentMs < this.#lastJumpMs || this.#end === 0) return;
    if (isClockTrusted !== this.#wasTrusted) this.#splitMark(now.wallMs - 1, now.wallMs);
    this.#wasTrusted = isClockTrusted;
    if (!isClockTrusted) return;
    this.#validUntilMs = Math.max(this.#validUntilMs, Math.floor(now.wallMs - (now.monotonicMs - sentMs)) + lagMsMax);
    this.#numbers[this.#end - stride + untilAt] = this.#validUntilMs;
  }

  /**
   * Records a clock comparison with a peer, made after `index` was applied. Later marks are not trusted yet, because a
   * machine that was suspended applies its backlog before it can notice that its clock is behind.
   */
  onClockChecked(index: number, isTrusted: boolean): void {
    if (isTrusted) this.#checkedIndex = Math.max(this.#checkedIndex, index);
    else {
      this.#validUntilMs = never;
      this.#wasTrusted = false;
      this.#invalidateUnchecked(this.#numbers);
    }
  }

  #invalidateUnchecked(numbers: Float64Array): void {
    for (let at = this.#end - stride; at >= 0 && this.#at(at + indexAt) > this.#checkedIndex; at -= stride)
      numbers[at + untilAt] = never;
  }

  /** Whether the present time is being recorded. */
  isRecording(now: ClockReading): boolean {
    this.#detectClockJump(now);
    return now.wallMs <= this.#validUntilMs;
  }

  /** Copies the marks for `decodeMarks`. No mark covers a time after `now`. */
  copy(now: ClockReading): Float64Array {
    this.#detectClockJump(now);
    const numbers = this.#numbers.slice(0, this.#end);
    numbers[this.#end - stride + untilAt] = Math.min(this.#newest(untilAt), now.wallMs);
    this.#invalidateUnchecked(numbers);
    return numbers;
  }

  /** Drops the marks that the backup no longer needs, always keeping the newest. */
  prune({ savedIndex, timedIndex, timedMs }: Pick<Progress, 'savedIndex' | 'timedIndex' | 'timedMs'>): void {
    const isObsolete = (at: number) => {
      const [index, timeMs] = [this.#at(at + indexAt), this.#at(at + timeAt)];
      const untilMs = Math.min(this.#at(at + untilAt), this.#at(at + stride + timeAt) - 1);
      if (untilMs < timeMs) return index < savedIndex;
      return index < timedIndex && (untilMs <= timedMs || timeMs > timedMs + 2 * skewMs);
    };
    let start = 0;
    while (start < this.#end - stride && isObsolete(start)) start += stride;
    this.#numbers.copyWithin(0, start, this.#end);
    this.#end -= start;
  }

  #detectClockJump(now: ClockReading): void {
    const before = this.#now ?? now;
    this.#now = now;
    if (!hasJumped(before, now)) return;
    this.#lastJumpMs = now.monotonicMs;
    if (this.#end > 0) this.#splitMark(before.wallMs, now.wallMs);
  }

  /** Ends the newest mark at `lastMs`, and begins an unconfirmed one for the same state. */
  #splitMark(lastMs: number, nextMs: number): void {
    const [index, revision] = [this.#newest(indexAt), this.#newest(revisionAt)];
    this.#numbers[this.#end - stride + untilAt] = Math.min(this.#newest(untilAt), lastMs);
    this.#validUntilMs = never;
    // Push an extra mark to end the previous one at `lastMs`, because `nextMs` may be earlier.
    this.#push(index, revision, lastMs + 1);
    this.#push(index, revision, nextMs);
  }

  #push(index: number, revision: number, timeMs: number): void {
    const numbers = this.#numbers;
    if (this.#end === numbers.length) this.#downsample();
    numbers[this.#end++] = index;
    numbers[this.#end++] = revision;
    numbers[this.#end++] = timeMs;
    numbers[this.#end++] = this.#validUntilMs;
  }

  /** Drops every other mark if the previous one covers its time. If that frees too little, drops the oldest marks. */
  #downsample(): void {
    const numbers = this.#numbers;
    let kept = 0;
    for (let at = 0, mayDrop = false; at < this.#end; at += stride) {
      const untilMs = this.#at(at + untilAt);
      const isRedundant =
        untilMs < this.#at(at + timeAt)
          ? untilMs === this.#at(kept - stride + untilAt)
          : this.#at(at + stride + timeAt) <= this.#at(kept - stride + untilAt);
      mayDrop = !(mayDrop && isRedundant && at < this.#end - stride);
      if (!mayDrop) continue;
      numbers.copyWithin(kept, at, at + stride);
      kept += stride;
    }
    const excess = Math.max(0, kept - stride * Math.floor((0.875 * numbers.length) / stride));
    numbers.copyWithin(0, excess, kept);
    this.#end = kept - excess;
  }

  #newest(field: number): number {
    return this.#at(this.#end - stride + field);
  }

  #at(at: number): number {
    return this.#numbers[at] ?? 0;
  }
}

export function decodeMarks(numbers: Float64Array): TimedMark[] {
  const marks: TimedMark[] = [];
  for (let at = 0; at < numbers.length; at += stride) {
    marks.push({
      index: numbers[at + indexAt] ?? 0,
      revision: numbers[at + revisionAt] ?? 0,
      timeMs: numbers[at + timeAt] ?? 0,
      untilMs: Math.min(numbers[at + untilAt] ?? 0, (numbers[at + stride + timeAt] ?? Infinity) - 1),
    });
  }
  return marks;
}
