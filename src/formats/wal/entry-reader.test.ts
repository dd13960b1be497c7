// Proves: the committed entries are read back from any index, across segments and past entries that were replaced, and
// damage never yields a wrong entry.
import { deepEqual, equal, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { crc32c } from '../../base/hashes/crc32c.js';
import { Random } from '../../base/random.js';
import { SimDisk } from '../../sim/machine/disk.js';
import type { Entry } from '../../wire/raftpb/types.js';
import { EntryReader, type LogFiles } from './entry-reader.js';
import { createWal } from './open.js';
import { WalWriter } from './writer.js';

function simLogFiles(disk: SimDisk, folder: string, writer: WalWriter): LogFiles {
  return {
    checksum: crc32c,
    segments: () => writer.segments,
    read({ name }, offset, length, done) {
      const path = `${folder}/${name}`;
      const result = () => disk.peek(path)?.subarray(offset, offset + length) ?? 'no such file';
      disk.later(
        'read',
        path,
        (failure) => done(failure?.message ?? result()),
        () => {},
      );
    },
  };
}

function written(random: Random) {
  const disk = new SimDisk(random.fork());
  const place = { disk, directory: '/wal', checksum: crc32c, segmentBytes: 4096 };
  const writer = new WalWriter(createWal(place, Uint8Array.of(8, 1)).tail, { ...place, persisted() {}, failed() {} });
  const log: Entry[] = [];
  for (let term = 1; term <= 12; term++) {
    log.length -= Math.min(log.length, random.below(12));
    for (let count = 1 + random.below(20); count > 0; count--) {
      const data = new Uint8Array(1 + random.below(700)).fill(term);
      log.push({ type: 0, term, index: log.length + 1, data });
      writer.append({ entries: log.slice(-1), hardState: undefined, snapshot: undefined, mustSync: true });
    }
  }
  while (disk.turn());
  const readFrom = (first: number) => {
    const isCommitted = ({ index, term }: Entry) => log[index - 1]?.term === term;
    const files = simLogFiles(disk, '/wal', writer);
    const reader = new EntryReader(first, { files, chunkBytes: 8 + random.below(2000), isCommitted });
    const [entries, errors]: [Entry[], string[]] = [[], []];
    while (reader.next <= log.length && errors.length === 0) {
      const last = Math.min(log.length, reader.next + random.below(5));
      reader.read(last, (read) => (typeof read === 'string' ? errors.push(read) : entries.push(...read)));
      while (disk.turn());
    }
    return { entries, errors };
  };
  return { disk, writer, log, readFrom };
}

test('an intact log', () => {
  for (let seed = 1; seed <= 40; seed++) {
    const random = new Random(seed);
    const { log, readFrom } = written(random);
    const skipped = random.below(log.length);
    deepEqual(readFrom(skipped + 1), { entries: log.slice(skipped), errors: [] }, `seed ${seed}`);
  }
});

test('a damaged log', () => {
  let rejected = 0;
  for (let seed = 1; seed <= 40; seed++) {
    const random = new Random(seed);
    const { disk, writer, log, readFrom } = written(random);
    disk.corrupt(`/wal/${writer.segments[2]?.name}`, random.below(random.oneIn(2) ? 64 : 4096), 1 << random.below(8));
    const { entries, errors } = readFrom(1);
    deepEqual(entries, log.slice(0, entries.length), `seed ${seed}`);
    equal(errors.length, entries.length < log.length ? 1 : 0);
    rejected += errors.length;
  }
  ok(rejected > 20);
});
