// Proves: a time is recorded only after a later comparison has found the clock trusted, and never across a jump.
import { deepEqual, equal } from 'node:assert/strict';
import { test } from 'node:test';
import { MemoryValues } from '../../mvcc/memory-values.js';
import type { ClockReading } from '../time/clock-reading.js';
import { WriteHistory } from './write-history.js';
import { WriteTimeRecorder } from './write-time-recorder.js';

class Scene {
  nowMs = 0;
  offsetMs = 1_000_000;
  readonly history = new WriteHistory(new MemoryValues(), 1);
  readonly comparisons: ((isTrusted: boolean) => void)[] = [];
  readonly warnings: string[] = [];
  readonly #listeners = new Set<(began: ClockReading) => void>();
  readonly #readClocks = () => ({ wallMs: this.nowMs + this.offsetMs, monotonicMs: this.nowMs });
  readonly #compare = (done: (isTrusted: boolean) => void) => this.comparisons.push(done);
  readonly timeRecorder = new WriteTimeRecorder({
    history: this.history,
    log: { warn: (text) => this.warnings.push(text) },
    confirmingRead: { listeners: this.#listeners, refresh() {} },
    clockCheck: { isOnlyVoter: false, verify: this.#compare, verifyWithOne: this.#compare },
    mode: { current: 'running' },
    boundary: { run: (action) => action() },
    committer: { recordChanged() {} },
    readClocks: this.#readClocks,
  });

  confirm(): void {
    for (const listener of this.#listeners) listener(this.#readClocks());
  }

  writeAt(nowMs: number): void {
    this.nowMs = nowMs;
    this.history.wrote(this.history.revision + 1, '');
    this.timeRecorder.endTurn();
  }

  compare(isTrusted: boolean): void {
    this.timeRecorder.settle(() => {});
    this.comparisons.pop()?.(isTrusted);
  }

  timesOf(...revisions: number[]): string[] {
    return revisions
      .map((revision) => this.history.times.valueAt(revision))
      .map((time) => (time ? `${time.notBeforeMs} ${time.notAfterMs}` : '?'));
  }
}

test('a replay has no lower bound, although a read is confirmed in the same turn', () => {
  const scene = new Scene();
  scene.history.wrote(2, '');
  scene.confirm();
  scene.writeAt(50);
  scene.compare(true);
  deepEqual(scene.timesOf(2, 3), ['0 1000000', '1000000 1000050']);
});

test('a comparison covers only the writes before it', () => {
  const scene = new Scene();
  scene.confirm();
  scene.writeAt(10);
  scene.timeRecorder.tick(10);
  scene.writeAt(20);
  scene.comparisons.pop()?.(true);
  scene.compare(false);
  deepEqual(scene.timesOf(2, 3), ['1000000 1000010', '?']);
});

test('a jump loses the bounds that were read before it', () => {
  const scene = new Scene();
  scene.confirm();
  scene.writeAt(100);
  scene.offsetMs += 60_000;
  scene.writeAt(300);
  scene.confirm();
  scene.writeAt(500);
  scene.compare(true);
  deepEqual(scene.timesOf(2, 3, 4), ['?', '0 1060300', '1060300 1060500']);
});

/** Writes revision 2 by the true clock, 3 by one that is off by `errorMs`, and corrects the clock. */
function afterWrongClock(errorMs: number): Scene {
  const scene = new Scene();
  for (const [nowMs, stepMs] of [
    [1000, errorMs],
    [2000, -errorMs],
  ] as const) {
    scene.confirm();
    scene.writeAt(nowMs);
    scene.compare(true);
    scene.offsetMs += stepMs;
    scene.timeRecorder.tick(nowMs);
  }
  scene.confirm();
  scene.writeAt(3000);
  scene.compare(true);
  return scene;
}

test('a clock that is behind the records adds none, and costs none once it is corrected', () => {
  const scene = afterWrongClock(-60_000);
  deepEqual(scene.timesOf(2, 3, 4), ['1000000 1001000', '?', '1002000 1003000']);
  equal(scene.timeRecorder.checkOrder(), true);
});

test('records that are ahead of the clock stop the search, and are deleted before they look plausible', () => {
  const scene = afterWrongClock(60_000);
  equal(scene.timeRecorder.checkOrder(), false);
  equal(scene.warnings.length, 1);
  scene.writeAt(70_000);
  scene.compare(true);
  deepEqual(scene.timesOf(2, 3, 4, 5), ['1000000 1001000', '?', '?', '1002000 1070000']);
  equal(scene.timeRecorder.checkOrder(), true);
});

test('clocks are compared every 1.5 s while there are writes, and otherwise never', () => {
  const scene = new Scene();
  for (let nowMs = 0; nowMs < 10_000; nowMs += 100) {
    if (nowMs < 3000) scene.writeAt(nowMs);
    scene.timeRecorder.tick(nowMs);
    scene.comparisons.at(-1)?.(true);
  }
  equal(scene.comparisons.length, 3);
});
