// Proves: a segment read through a small window gives the same records and the same end as one read whole, and a log
// read within payload limits loses only the data of applied client requests.
import { deepEqual, equal, ok } from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { forSeeds } from '../../base/fixtures/seeds.js';
import { crc32c } from '../../base/hashes/crc32c.js';
import { raftStorage } from '../../member/log/recovered-log.js';
import { emptyConfState } from '../../raft/memory-storage.js';
import { Writer } from '../../wire/proto/writer.js';
import { entryType } from '../../wire/raftpb/types.js';
import { WalEncoder } from './encoder.js';
import { WalReplay } from './replay.js';
import { SegmentReader } from './segment-reader.js';
import { SegmentWindow } from './segment-window.js';

const name = '0000000000000000-0000000000000000.wal';
const written = readFileSync(new URL(`../../../src/formats/wal/testdata/go-3.7.1/${name}`, import.meta.url));

test('a window finds what the whole file shows, whatever the damage', () => {
  const ends = new Set<string | undefined>();
  forSeeds(300, (random) => {
    const file = new Uint8Array(random.below(4) === 0 ? random.below(written.length) : written.length + 4096);
    file.set(written.subarray(0, file.length));
    const at = random.below(written.length);
    const damage = random.below(3);
    if (damage === 1) file.fill(0, at - (at % 512), at - (at % 512) + 512);
    if (damage === 2) file.fill(random.below(256), at, at + 1);
    const isLast = random.below(3) > 0;
    const recordOf = ({ bytes, dataStart, dataEnd }: SegmentReader) => crc32c(bytes, dataStart, dataEnd);

    const fullReader = new SegmentReader(crc32c);
    const expected = [];
    fullReader.open(file, file.length, isLast);
    for (let offset = 0; fullReader.next(); offset = fullReader.offset) expected.push([offset, recordOf(fullReader)]);

    const disk = {
      read: () => ({ bytes: file, length: 0 }),
      readInto(_path: string, into: Uint8Array, offset: number) {
        into.set(file.subarray(offset, offset + into.length));
        return file.length;
      },
    };
    const reader = new SegmentReader(crc32c);
    const records = new SegmentWindow(disk, 8 + 8 * random.below(100)).records(name, reader, isLast);
    deepEqual(
      Array.from(records, (offset) => [offset, recordOf(reader)]),
      expected,
    );
    deepEqual([reader.end, reader.crc, reader.length], [fullReader.end, fullReader.crc, fullReader.length]);
    ends.add(reader.end?.kind);
  });
  equal(ends.size, 3);
});

test('applied requests beyond the limit are read without their data, and raft gets none of them', () => {
  const put = Uint8Array.of(0x22, 3, 0x0a, 1, 0x6b);
  const [writer, encoder] = [new Writer(), new WalEncoder(crc32c, 0)];
  const snapshot = { index: 0, term: 0, confState: undefined };
  encoder.crcRecord(writer);
  encoder.snapshot(writer, snapshot);
  for (let index = 1; index <= 7; index++)
    encoder.entry(writer, { type: index === 4 ? entryType.confChange : entryType.normal, term: 2, index, data: put });
  const reader = new SegmentReader(crc32c);
  const replay = new WalReplay(undefined, { applied: 5, appliedBytesMax: 2 * put.length });
  for (reader.open(writer.bytes, writer.at, true); reader.next();) ok(replay.take(reader) === undefined);
  deepEqual(
    replay.entries.map(({ data }) => data.length),
    [5, 5, 0, 5, 0, 5, 5],
  );
  const storage = raftStorage({ ...replay, snapshot }, { index: 5, confState: emptyConfState });
  deepEqual([storage.firstIndex(), storage.lastIndex(), storage.term(5)], [6, 7, 2]);
});
