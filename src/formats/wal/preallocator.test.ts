// Proves: the next segment is filled with zeroes for a log of short writes, and not for one of long writes.
import { deepEqual, equal, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { type Disk, DiskFailure, type DiskFile } from './disk.js';
import { SegmentPreallocator } from './preallocator.js';

const segmentBytes = 64 << 20;

function zeroesFor(writeBytes: number): number {
  let zeroes = 0;
  const file: Partial<DiskFile> = {
    truncateNow() {},
    write(_bytes, length, _offset, done) {
      zeroes += length;
      finish = () => done(undefined);
    },
  };
  let finish = () => {};
  const disk: Partial<Disk> = { removeNow() {}, open: () => file as DiskFile };
  const supply = new SegmentPreallocator(disk as Disk, 'wal', segmentBytes, (failure) => ok(false, failure));
  for (let offset = writeBytes; offset < segmentBytes; offset += writeBytes) {
    supply.onLogWrite(offset, writeBytes);
    finish();
  }
  return zeroes;
}

test('zeroes are written only where they make writes faster', () => {
  equal(zeroesFor(4096), segmentBytes);
  equal(zeroesFor(100_000), 0);
});

test('a lack of file descriptors is fatal only when the next segment is needed', () => {
  const failures: string[] = [];
  const open = (path: string) => {
    throw new DiskFailure('EMFILE', path, 'too many open files');
  };
  const disk: Partial<Disk> = { removeNow() {}, open };
  const supply = new SegmentPreallocator(disk as Disk, 'wal', segmentBytes, ({ path }) => failures.push(path));
  supply.onLogWrite(segmentBytes / 2, 4096);
  deepEqual(failures, []);
  supply.take(() => {});
  deepEqual(failures, ['wal/0.tmp']);
});
