// Proves: only confirmed times are covered, jumps of the clock are gaps, and a full timeline gets coarser but stays right.
import { deepEqual, equal, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { PeerClocks } from '../../member/time/peer-clocks.js';
import { extendCoverage, isTimed, lagMsMax, mergeCoverage, repeatedTimes, type Span, skewMs } from '../coverage.js';
import { decodeMarks, Timeline } from './timeline.js';

function member(marksMax?: number) {
  const timeline = new Timeline(marksMax);
  timeline.onClockChecked(Infinity, true);
  const clock = { wallMs: 100_000, monotonicMs: 0 };
  let index = 0;
  let stored: readonly Span[] = [];
  const marks = () => decodeMarks(timeline.copy({ ...clock }));
  return {
    clock,
    marks,
    pass(ms: number, { writes = true, confirms = true } = {}) {
      for (let passed = 0; passed < ms; passed += 100) {
        clock.wallMs += 100;
        clock.monotonicMs += 100;
        if (writes) timeline.onApplied(++index, index, { ...clock });
        if (confirms) timeline.onReadConfirmed(clock.monotonicMs, { ...clock }, true);
      }
    },
    save() {
      stored = extendCoverage(stored, marks()).spans;
      return stored.map(({ from, to }) => `${from.timeMs}-${to.timeMs}`).join(' ');
    },
    repeated: () => repeatedTimes([stored]),
  };
}

test('writes without a confirmation are a gap, but idle time is confirmed afterwards', () => {
  const { pass, save } = member();
  pass(1000);
  pass(9000, { writes: false, confirms: false });
  pass(1000, { writes: false });
  equal(save(), '100100-111000');
  pass(5000, { confirms: false });
  pass(1000);
  equal(save(), '100100-112000 116100-117000');
});

for (const writes of [true, false]) {
  test(`skipped and repeated times are gaps, ${writes ? 'under writes' : 'while idle'}`, () => {
    const { pass, save, clock, repeated } = member();
    pass(1000);
    clock.wallMs += 60_000;
    pass(10_000, { writes });
    equal(save(), '100100-101000 161100-171000');
    deepEqual(repeated(), []);
    clock.wallMs -= 2000;
    pass(1000, { writes });
    save();
    pass(9000, { writes });
    equal(save(), '100100-101000 161100-171000 169100-179000');
    deepEqual(repeated(), [{ fromMs: 169_100 - skewMs, toMs: 171_000 + skewMs }]);
  });
}

test('a full timeline gets coarser, and then loses its oldest times', () => {
  const { pass, save, marks } = member(32);
  pass(10_000);
  equal(save(), '100100-110000');
  pass(100_000);
  ok(marks().length <= 32);
  ok(marks().every(({ index, timeMs, untilMs }) => timeMs === 100_000 + 100 * index && untilMs <= timeMs + lagMsMax));
  equal(marks().at(-1)?.index, 1100);
});

test('the summary stays short, and counts the gaps that it hides', () => {
  const marks = Array.from({ length: 500 }, (_, index) => ({
    index,
    revision: index,
    timeMs: 10 * index,
    untilMs: 10 * index,
  }));
  const { spans } = extendCoverage([], marks);
  deepEqual([spans.length, spans.reduce((sum, { shortGaps }) => sum + shortGaps + 1, 0)], [64, 500]);
});

test('a clock is trusted while most clocks agree with it', () => {
  const clocks = new PeerClocks();
  const trusts = (wallMs: number) => clocks.status({ wallMs, monotonicMs: 0 }, false).isTrusted;
  equal(trusts(5000), false);
  clocks.record('etcd', 0, 0, undefined);
  equal(trusts(5000), true);
  clocks.record('a', 0, 0, 9000);
  equal(trusts(5000), false);
  clocks.record('b', 0, 0, 5900);
  deepEqual([trusts(5000), trusts(4000)], [true, false]);
});

test('the backlog of a frozen machine gets no times, even if only one member answers, and slowly', () => {
  const [timeline, clocks] = [new Timeline(), new PeerClocks()];
  const at = (ms: number) => ({ wallMs: ms, monotonicMs: ms });
  const timed = (ms: number) =>
    decodeMarks(timeline.copy(at(ms)))
      .filter(isTimed)
      .map(({ index }) => index);
  for (const id of ['a', 'b']) clocks.record(id, 0, 0, 0);
  timeline.onApplied(1, 1, at(0));
  timeline.onClockChecked(1, true);
  timeline.onReadConfirmed(0, at(0), true);
  // Ten minutes pass for the others.
  timeline.onApplied(900, 900, at(100));
  deepEqual(timed(200), [1]);
  clocks.record('a', 200, 900, 600_500);
  timeline.onClockChecked(900, clocks.status(at(900), false).isTrusted);
  timeline.onClockChecked(900, true);
  deepEqual(timed(950), [1]);
});

test("another uploader's times fill a gap, but hide no repeated times", () => {
  const at = (timeMs: number) => ({ index: timeMs, revision: 1, timeMs });
  const span = (fromMs: number, toMs: number) => ({ from: at(fromMs), to: at(toMs), shortGaps: 0 });
  deepEqual(mergeCoverage([span(1, 10), span(50, 60)], [span(1, 55)]), [span(1, 60)]);
  deepEqual(mergeCoverage([span(1, 10)], [span(1, 20), span(15, 30)]), [span(1, 20), span(15, 30)]);
});
