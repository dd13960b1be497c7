// Proves: no number of patterns and no length of a key makes a turn or a slice long, and dropped events are read again
// with their pattern.
import { deepEqual, equal, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { utf8 } from '../../base/bytes.js';
import { Glob } from '../../base/keys/glob.js';
import { finish } from '../../base/tasks/work.js';
import { PlainHistory } from '../../server/fixtures/plain-history.js';
import { EventSpan } from './event-span.js';
import { RecordingSink } from './fixtures/recording-sink.js';
import { WatchHub } from './hub.js';
import type { WatchSink } from './watcher.js';

function watched(sink: WatchSink, patterns: readonly string[]) {
  const history = new PlainHistory();
  const hub = new WatchHub(history);
  history.listener = hub;
  const stream = hub.open(sink);
  const spec = { id: 0, key: utf8('a'), end: undefined, startRevision: 0, variant: 0 };
  for (const pattern of patterns)
    hub.watch(stream, { ...spec, progressNotify: false, fragment: false, glob: Glob.parse(utf8(pattern)) as Glob });
  return { history, hub };
}

test('a long key is matched with one pattern at a time', (t) => {
  const sink = new RecordingSink();
  const patterns = Array.from({ length: 10 }, (_, digit) => `a*${digit}*`);
  const { history, hub } = watched(sink, patterns);
  const { mock } = t.mock.method(Glob.prototype as Glob, 'matches');
  history.write([[utf8(`${'a'.repeat(600_000)}137`), utf8('')]]);
  equal(mock.callCount(), 1);
  for (let isBehind = true; isBehind;) {
    mock.resetCalls();
    isBehind = hub.catchUp();
    ok(mock.callCount() <= 1);
  }
  deepEqual([...sink.sent.keys()].map(({ id }) => id).sort(), [1, 3, 7]);
});

test('events that were dropped for lack of memory are read again without the other keys', () => {
  const spans: [EventSpan, Uint8Array][] = [];
  const sink: WatchSink = {
    writable: true,
    events: (watcher, batch) =>
      spans.push([new EventSpan(history, watcher, batch), batch.bytes.slice(batch.start, batch.end)]),
    compacted: () => {},
  };
  const { history } = watched(sink, ['a/*']);
  history.write(['a/1', 'a/1/x', 'a/2'].map((key) => [utf8(key), utf8('value')]));
  equal(spans.length, 1);
  for (const [span, bytes] of spans) deepEqual(finish(span.read())?.slice(-bytes.length), bytes);
});
