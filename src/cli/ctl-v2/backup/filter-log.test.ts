// Proves: a backup keeps the requests for v2 keys, without gaps, and neither members nor v3 requests.
import { deepEqual } from 'node:assert/strict';
import { test } from 'node:test';
import { noMember } from '../../../base/ids.js';
import { Writer } from '../../../wire/proto/writer.js';
import { type EntryType, entryType } from '../../../wire/raftpb/types.js';
import { filterLog } from './filter-log.js';

const utf8 = (text: string) => new TextEncoder().encode(text);

function v2Request(method: string, path: string): Uint8Array {
  const writer = new Writer(64);
  for (const [tag, text] of [
    [0x12, method],
    [0x1a, path],
  ] as const)
    writer.bytesField(tag, utf8(text), 0, text.length);
  return writer.copy();
}

/** A v3 range request. It uses field 3, which is the path in a v2 request. */
const v3Request = Uint8Array.of(0x1a, 3, 0x0a, 1, 0x61, 0xa2, 0x06, 2, 0x08, 1);
const attributes = '/0/members/b71f75320dc06a6c/attributes';

const log: readonly (readonly [data: Uint8Array, type?: EntryType])[] = [
  [new Uint8Array(0), entryType.confChange],
  [new Uint8Array(0)],
  [v2Request('PUT', attributes)],
  [v2Request('PUT', '/1/a')],
  [v3Request],
  [v2Request('DELETE', '/1/a')],
  [v3Request],
  [v2Request('PUT', `/1${attributes}`)],
];

test('what is kept', () => {
  const entries = log.map(([data, type = entryType.normal], i) => ({ type, term: 2, index: 11 + i, data }));
  const kept = filterLog(entries, { term: 2, vote: noMember, commit: 16 });
  deepEqual(
    kept.entries.map(({ index, data }) => [index, data]),
    [1, 3, 5, 7].map((at, i) => [11 + i, log[at]?.[0]]),
  );
  // Three of the entries up to index 16 were dropped.
  deepEqual(kept.hardState, { term: 2, vote: noMember, commit: 13 });
});
