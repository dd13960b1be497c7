// Proves: the timeline stays bounded, and never dates an entry earlier than it was applied.
import { deepEqual, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { marksIn, Timeline } from './timeline.js';

test('a full timeline gets coarser, and keeps its newest mark', () => {
  const timeline = new Timeline(8);
  for (let index = 1; index <= 100; index++) timeline.add(index, index + 1, index * 10);
  const marks = marksIn(timeline.after(0));
  ok(
    marks.length <= 8 && marks.every(({ index, revision, timeMs }) => revision === index + 1 && timeMs === index * 10),
  );
  timeline.add(101, 102, 1000);
  timeline.forget(500);
  deepEqual(marksIn(timeline.after(0)), [{ index: 101, revision: 102, timeMs: 1000 }]);
});
