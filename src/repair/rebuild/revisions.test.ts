// Proves: a peer understands the range of the last block, which has no end.
import { deepEqual } from 'node:assert/strict';
import { test } from 'node:test';
import { text } from '../../base/bytes.js';
import type { ClusterId, MemberId } from '../../base/ids.js';
import { parseJson } from '../../base/text/json.js';
import { endOfRevisions, parseRange, revisionFetcher } from './revisions.js';

test('a range without an end reaches a peer unchanged', () => {
  const range = { from: { main: 3, sub: 1 }, to: endOfRevisions };
  const received: unknown[] = [];
  const fetch = revisionFetcher(
    { request: (_, { body }) => void received.push(parseRange(parseJson(text(body)))) },
    1n as ClusterId,
  );
  fetch(2n as MemberId, range, () => {});
  deepEqual(received, [range]);
});
