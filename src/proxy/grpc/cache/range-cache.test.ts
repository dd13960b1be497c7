// Proves: the cache never returns an answer that was asked for before a write of its keys had ended, nor an old one.
import { equal, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { utf8 } from '../../../base/bytes.js';
import { forSeeds } from '../../../base/fixtures/seeds.js';
import { Span } from '../span.js';
import { type Entry, RangeCache } from './range-cache.js';

const spans = [
  ['a', ''],
  ['b', ''],
  ['b', 'c'],
  ['a', '\0'],
  ['ab', 'bc'],
].map(([key = '', end = '']) => new Span(utf8(key), utf8(end)));

const responseOf = (bytes: Uint8Array) => ({ bytes, source: { open: true } });

test('answers are returned while they are true', () => {
  let hits = 0;
  forSeeds(100, (random) => {
    const cache = new RangeCache();
    /** The number of writes that have touched each span, and the same when its answer was asked for. */
    const writes = spans.map(() => 0);
    const pending = new Map<Entry, { readonly at: number; readonly writes: number }>();
    let nowMs = 0;
    for (let i = 0; i < 300; i++) {
      nowMs += random.below(30);
      const at = random.below(spans.length);
      const span = spans[at] as Span;
      if (random.oneIn(4)) {
        cache.invalidate(span);
        for (const [other, touched] of spans.entries())
          if (touched.overlaps(span)) writes[other] = (writes[other] ?? 0) + 1;
      } else if (random.oneIn(2)) {
        const known = cache.find(span.name, nowMs);
        if (known === undefined) pending.set(cache.addPending(span.name, span, nowMs), { at, writes: writes[at] ?? 0 });
        else {
          hits++;
          equal(known[0], (writes[at] ?? 0) & 0xff);
        }
      } else {
        const [entry] = pending.keys();
        if (entry === undefined) continue;
        cache.fill(entry, responseOf(Uint8Array.of(pending.get(entry)?.writes ?? 0)));
        pending.delete(entry);
      }
    }
  });
  ok(hits > 0);
});

test('an answer is returned for a second, and only small ones are kept', () => {
  const cache = new RangeCache();
  const [span] = spans as [Span];
  cache.fill(cache.addPending('q', span, 0), responseOf(Uint8Array.of(1)));
  ok(cache.find('q', 1_000));
  equal(cache.find('q', 1_001), undefined);
  cache.fill(cache.addPending('q', span, 0), responseOf(new Uint8Array(100_000)));
  equal(cache.size, 0);
  for (let i = 0; i < 5_000; i++) cache.fill(cache.addPending(`${i}`, span, 0), responseOf(Uint8Array.of(1)));
  equal(cache.size, 2_048);
});

test('an answer ends with the connection that brought it', () => {
  const cache = new RangeCache();
  const response = responseOf(Uint8Array.of(1));
  cache.fill(cache.addPending('q', spans[0] as Span, 0), response);
  ok(cache.find('q', 0));
  response.source.open = false;
  equal(cache.find('q', 0), undefined);
});
