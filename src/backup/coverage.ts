/**
 * Coverage: the times to which a chain can restore the cluster.
 *
 * It consists of timed marks. Each says that the state at one log entry was current during a period. Change files store
 * the marks. Each file also ends with a summary of the entire chain, as a list of spans. The summary is only an index:
 * a restore must still read the mark.
 */
import { clockStepMsMax } from '../member/time/clock-reading.js';
import { clockDifferenceMsMax, roundTripMsMax } from '../member/time/peer-clocks.js';
import type { HistoryPoint } from './format/names.js';

/** A member records times only while it is known to be at most this far behind the cluster. */
export const lagMsMax = 1000;
/** A restore to time T has every write acknowledged before T - skew, and none begun after T + skew. */
export const skewMs = lagMsMax + clockDifferenceMsMax + roundTripMsMax / 2 + clockStepMsMax;

/** The state at `index` covers the times from `timeMs` to `untilMs`. If `untilMs` is lower, it covers none. */
export interface TimedMark extends HistoryPoint {
  readonly untilMs: number;
}

export interface Span {
  readonly from: HistoryPoint;
  readonly to: HistoryPoint;
  /** The number of gaps in this span that were omitted to keep the summary small. */
  readonly shortGaps: number;
}

const spansMax = 64;

export const isTimed = ({ timeMs, untilMs }: TimedMark): boolean => untilMs >= timeMs;
export const untimed = ({ index, revision, timeMs }: HistoryPoint): TimedMark => ({
  index,
  revision,
  timeMs,
  untilMs: timeMs - 1,
});
export const covers = ({ from, to }: Span, timeMs: number): boolean => from.timeMs <= timeMs && timeMs <= to.timeMs;

/** Adds one member's marks to a summary. Also returns the marks that extended it, which the file must store. */
export function extendCoverage(before: readonly Span[], marks: readonly TimedMark[]) {
  const spans = [...before];
  const added = new Set<TimedMark>();
  const timed = marks.filter(isTimed);
  const newest = spans.at(-1)?.from;
  // Skip marks that are already stored. The member resends marks until it learns that they were saved.
  const resumed = timed.findLastIndex(({ index, timeMs }) => index === newest?.index && timeMs === newest.timeMs);
  let previous: TimedMark | undefined;
  for (const mark of timed.slice(Math.max(0, resumed))) {
    if (addMark(spans, mark, previous !== undefined && mark.timeMs < previous.untilMs)) added.add(mark);
    previous = mark;
  }
  return { spans: limitSpans(spans), added };
}

function addMark(spans: Span[], { index, revision, timeMs, untilMs }: TimedMark, followsJumpBack: boolean): boolean {
  const to = { index, revision, timeMs: untilMs };
  const last = spans.at(-1);
  const end = last?.to ?? to;
  // The second condition detects a clock that was set back while no member was running.
  const repeatsTimes = followsJumpBack || (index > end.index && timeMs < end.timeMs - skewMs);
  if (last === undefined || repeatsTimes || timeMs > end.timeMs + 1) {
    if (index < end.index) return false;
    spans.push({ from: { index, revision, timeMs }, to, shortGaps: 0 });
  } else {
    if (untilMs <= end.timeMs) return false;
    spans[spans.length - 1] = { ...last, to: index < end.index ? { ...end, timeMs: untilMs } : to };
  }
  return true;
}

/** Merges the summaries of two concurrent writers of a chain, keeping any evidence that a clock was set back. */
export function mergeCoverage(own: readonly Span[], other: readonly Span[]): readonly Span[] {
  const [ownJump, otherJump] = [lastJumpBack(own), lastJumpBack(other)];
  const [ownIndex, otherIndex] = [own[ownJump]?.from.index ?? 0, other[otherJump]?.from.index ?? 0];
  if (ownIndex !== otherIndex) return ownIndex > otherIndex ? own : other;
  const recent = [...own.slice(Math.max(0, ownJump)), ...other.slice(Math.max(0, otherJump))];
  const merged: Span[] = [];
  for (const span of recent.sort((a, b) => a.from.timeMs - b.from.timeMs)) {
    const last = merged.at(-1);
    if (last === undefined || span.from.timeMs > last.to.timeMs + 1) merged.push(span);
    else {
      const to = {
        ...(span.to.index > last.to.index ? span.to : last.to),
        timeMs: Math.max(span.to.timeMs, last.to.timeMs),
      };
      merged[merged.length - 1] = { from: last.from, to, shortGaps: Math.max(last.shortGaps, span.shortGaps) };
    }
  }
  return limitSpans([...own.slice(0, Math.max(0, ownJump)), ...merged]);
}

const lastJumpBack = (spans: readonly Span[]): number =>
  spans.findLastIndex(({ from }, i) => from.timeMs <= (spans[i - 1]?.to.timeMs ?? -Infinity));

/** Merges spans across the shortest gaps. Overlapping spans stay separate, because they record a clock jump. */
function limitSpans(spans: readonly Span[]): readonly Span[] {
  if (spans.length <= spansMax) return spans;
  const gaps = spans
    .map(({ from }, at) => ({ at, ms: from.timeMs - (spans[at - 1]?.to.timeMs ?? Infinity) }))
    .filter(({ ms }) => ms > 0)
    .sort((a, b) => a.ms - b.ms);
  const closed = new Set(gaps.slice(0, spans.length - spansMax).map(({ at }) => at));
  const joined: Span[] = [];
  for (const [at, span] of spans.entries()) {
    const last = closed.has(at) ? joined.pop() : undefined;
    joined.push(last ? { from: last.from, to: span.to, shortGaps: last.shortGaps + span.shortGaps + 1 } : span);
  }
  return joined;
}

export interface Period {
  readonly fromMs: number;
  readonly toMs: number;
}

/** The times that occurred twice because a clock was set back. `chains` has the spans of each chain of one cluster. */
export function repeatedTimes(chains: readonly (readonly Span[])[]): Period[] {
  const all = chains.flatMap((spans, chain) => spans.map((span) => ({ ...span, chain })));
  return all.flatMap((earlier, i) =>
    all.flatMap((later, j) => {
      const fromMs = Math.max(earlier.from.timeMs, later.from.timeMs);
      const toMs = Math.min(earlier.to.timeMs, later.to.timeMs);
      // Two chains also overlap if two members wrote them at once.
      const wentBack =
        earlier.chain === later.chain
          ? i < j
          : later.from.index > earlier.to.index && later.from.timeMs < earlier.to.timeMs - skewMs;
      return wentBack && fromMs <= toMs ? [{ fromMs: fromMs - skewMs, toMs: toMs + skewMs }] : [];
    }),
  );
}

/** The parts of `spans` whose entries lie between two marks. */
export function spansWithin(spans: readonly Span[], first: HistoryPoint, last: HistoryPoint): Span[] {
  return spans
    .filter(({ from, to }) => to.index >= first.index && from.index <= last.index)
    .map(({ from, to, shortGaps }) => {
      const inside = ({ index, revision, timeMs }: HistoryPoint) => ({
        index,
        revision,
        timeMs: Math.min(Math.max(timeMs, from.timeMs), to.timeMs),
      });
      return {
        from: from.index < first.index ? inside(first) : from,
        to: to.index > last.index ? inside(last) : to,
        shortGaps,
      };
    });
}
