// Proves: only committed entries are read from the log, whatever was written and replaced around them.
import { deepEqual, throws } from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { utf8 } from '../../base/bytes.js';
import { crc32c } from '../../base/hashes/crc32c.js';
import { noMember } from '../../base/ids.js';
import { WalEncoder } from '../../formats/wal/encoder.js';
import { segmentName } from '../../formats/wal/format.js';
import { Writer } from '../../wire/proto/writer.js';
import { entryType } from '../../wire/raftpb/types.js';
import { LogReader } from './log-reader.js';

const root = mkdtempSync(join(tmpdir(), 'quorate-log-reader-'));
after(() => rmSync(root, { recursive: true }));

/** Writes segments by their first index. `3:1` is entry 3 of term 1, `c3` commits it, and `s3:1` is a snapshot. */
function logOf(segments: Readonly<Record<number, string>>, folder = mkdtempSync(join(root, 'wal-'))): string {
  const encoder = new WalEncoder(crc32c, 0);
  for (const [sequence, [firstIndex, records]] of Object.entries(segments).entries()) {
    const out = new Writer();
    encoder.crcRecord(out);
    for (const record of records.split(' ')) {
      const [index = 0, term = 0] = record.replace(/^[cs]/, '').split(':').map(Number);
      if (record.startsWith('c')) encoder.hardState(out, { term: 1, vote: noMember, commit: index });
      else if (record.startsWith('s')) encoder.snapshot(out, { index, term, confState: undefined });
      else encoder.entry(out, { index, term, type: entryType.normal, data: utf8(record) });
    }
    writeFileSync(
      join(folder, segmentName(sequence, Number(firstIndex))),
      Buffer.concat([out.copy(), Buffer.alloc(64)]),
    );
  }
  return folder;
}

/** Reads one entry at a time, as at the end of each file of a backlog. */
function read(reader: LogReader, index: number, term: number): string {
  const entries = [];
  while (reader.index < index) entries.push(...reader.read({ index, term }, index, 1));
  return entries.map((entry) => `${entry.index}:${entry.term}`).join(' ');
}

test('replaced entries are not returned, also across segments', () => {
  const folder = logOf({ 0: '1:1 2:1 c1 3:1 4:1', 5: 'c1 3:2 4:2 c3 s3:2 4:3 5:3 6:3' });
  deepEqual(read(new LogReader(folder, 0), 5, 3), '1:1 2:1 3:2 4:3 5:3');
  deepEqual(read(new LogReader(folder, 3), 5, 3), '4:3 5:3');
  deepEqual(read(new LogReader(folder, 4), 6, 3), '5:3 6:3');
});

test('entries that --force-new-cluster replaced within their term are not returned', () => {
  const folder = logOf({ 0: '1:1 c1 2:1:dropped 3:1:dropped 4:1:dropped', 5: 'c1 2:1 3:1 4:2 5:2' });
  const entries = new LogReader(folder, 0).read({ index: 5, term: 2 }, 5, 1000);
  deepEqual(
    entries.map(({ data }) => Buffer.from(data).toString()),
    ['1:1', '2:1', '3:1', '4:2', '5:2'],
  );
});

test('a reader follows a log that grows', () => {
  const folder = logOf({ 0: '1:1 2:1' });
  const reader = new LogReader(folder, 0);
  deepEqual(read(reader, 1, 1), '1:1');
  logOf({ 0: '1:1 2:1 2:2 3:2' }, folder);
  deepEqual(read(reader, 3, 2), '2:2 3:2');
});

test('a reader goes on when the segment that it has read is removed', () => {
  const folder = logOf({ 0: '1:1 2:1', 3: '3:1' });
  const reader = new LogReader(folder, 0);
  deepEqual(read(reader, 2, 1), '1:1 2:1');
  rmSync(join(folder, segmentName(0, 0)));
  deepEqual(read(reader, 3, 1), '3:1');
});

test('entries that a snapshot has replaced, or that were purged, are a gap', () => {
  const folder = logOf({ 0: '1:1 c1 2:1 3:1 4:1 s3:2 c3 4:2' });
  throws(() => read(new LogReader(folder, 0), 4, 2), /received a snapshot/);
  deepEqual(read(new LogReader(folder, 3), 4, 2), '4:2');
  throws(() => read(new LogReader(logOf({ 7: '7:1' }), 5), 7, 1), /no longer has entry 6/);
});
