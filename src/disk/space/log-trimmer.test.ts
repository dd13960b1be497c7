// Proves: old segments wait for a backup that is about to read them, but neither long nor at the cost of the disk.
import { deepEqual, equal } from 'node:assert/strict';
import { test } from 'node:test';
import { silentLogger } from '../../base/logger.js';
import { nodeIo } from '../node-io.js';
import { LogTrimmer, type SegmentedLog } from './log-trimmer.js';

const megabytes = (count: number) => count << 20;

/** A log whose first segment, with the entries up to 10, has just been released. */
function heldLog(headroomBytes: number) {
  const segment = (sequence: number, firstIndex: number) => ({ name: `${sequence}.wal`, sequence, firstIndex });
  const segments = [segment(0, 0)];
  const writer: SegmentedLog = {
    segments,
    neededSequence: 1,
    writtenTo: 0,
    startSegment: () => segments.push(segment(1, 11)) - 1,
    purge: () => void segments.splice(0, segments.length - 1),
  };
  const state = { nowMs: 0, savedIndex: 9 };
  const options = { directory: 'wal', keepsAll: false, log: silentLogger, io: { ...nodeIo, nowMs: () => state.nowMs } };
  const trimmer = new LogTrimmer(writer, options);
  trimmer.hold = (index) => state.savedIndex < index;
  trimmer.trimIfLow(headroomBytes);
  trimmer.trim();
  trimmer.onReleased();
  const segmentsAt = (bytes: number) => {
    trimmer.trimIfLow(bytes);
    return segments.length;
  };
  return { state, segmentsAt };
}

test('a segment goes once it is saved, also on a disk with room', () => {
  for (const headroom of [0, megabytes(40), megabytes(1000)]) {
    const { state, segmentsAt } = heldLog(headroom);
    equal(segmentsAt(headroom), 2);
    state.savedIndex = 10;
    equal(segmentsAt(headroom), 1);
  }
});

test('it waits three seconds at most', () => {
  const { state, segmentsAt } = heldLog(megabytes(40));
  state.nowMs = 2999;
  equal(segmentsAt(megabytes(40)), 2);
  state.nowMs = 3000;
  equal(segmentsAt(megabytes(40)), 1);
});

test('the wait may cost half of the headroom', () => {
  const { segmentsAt } = heldLog(megabytes(40));
  deepEqual([20, 19].map(megabytes).map(segmentsAt), [2, 1]);
});
