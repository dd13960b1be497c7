// Proves: of any fragments, the filter passes on exactly the matching events, and ends the fragments that it has begun.
import { deepEqual, equal, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { text, utf8 } from '../../../base/bytes.js';
import { forSeeds } from '../../../base/fixtures/seeds.js';
import { Glob } from '../../../base/keys/glob.js';
import { WatchResponse } from '../../../gen/api.js';
import { encode } from '../../../wire/proto/table-codec.js';
import { decodeUpstream } from './event-batch.js';
import { UpstreamFilter } from './upstream-filter.js';

test('random fragments', () => {
  const filter = new UpstreamFilter(Glob.parse(utf8('yes*')) as Glob);
  forSeeds(200, (random) => {
    const fragments = Array.from({ length: 1 + random.below(4) }, (_, i) =>
      Array.from({ length: 1 + random.below(3) }, (_, j) => `${random.oneIn(4) ? 'yes' : 'no'}${i}${j}`),
    );
    const passed = fragments.flatMap((keys, at) => {
      const events = keys.map((key) => ({ kv: { key: utf8(key), modRevision: 7 } }));
      const response = { header: { revision: 9 }, events, fragment: at < fragments.length - 1 };
      return filter.apply(decodeUpstream(encode(WatchResponse, response).slice())) ?? [];
    });
    const expected = fragments.flat().filter((key) => key.startsWith('yes'));
    deepEqual(
      passed.flatMap(({ batch }) => Array.from(batch?.keys() ?? [], (key) => text(key))),
      expected,
    );
    const last = passed.pop();
    ok(passed.every(({ fragment, batch }) => fragment && batch !== undefined));
    equal(last?.fragment, false);
    // Without a match, it reports progress up to the last event. The member may have more before its header's revision.
    deepEqual([last?.filtered, last?.header?.revision], expected.length === 0 ? [true, 7] : [false, 9]);
  });
});
