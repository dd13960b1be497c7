// Proves: a log opens at the newest snapshot that has a file only if its entries lead from there to all later ones.
import { deepEqual, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { noBytes } from '../../base/bytes.js';
import { crc32c } from '../../base/hashes/crc32c.js';
import { noMember } from '../../base/ids.js';
import { Random } from '../../base/random.js';
import { emptyConfState } from '../../raft/memory-storage.js';
import { SimDisk } from '../../sim/machine/disk.js';
import { createWal, openWalAt } from './open.js';
import { WalWriter } from './writer.js';

/** Writes entries 1 to 5, snapshots at 3 and at `later`, and the entries `after`. Opens that at the first snapshot. */
function openedWithout(later: number, after: readonly number[]) {
  const disk = new SimDisk(new Random(1));
  const place = { disk, directory: '/wal', checksum: crc32c, segmentBytes: 4096 };
  const writer = new WalWriter(createWal(place, Uint8Array.of(8, 1)).tail, { ...place, persisted() {}, failed() {} });
  const write = (indexes: readonly number[], commit: number, snapshotIndex?: number) => {
    const entries = indexes.map((index) => ({ type: 0, term: 1, index, data: noBytes }) as const);
    const metadata = { index: snapshotIndex ?? 0, term: 1, confState: emptyConfState };
    const snapshot = snapshotIndex === undefined ? undefined : { data: noBytes, metadata };
    writer.append({ entries, hardState: { term: 1, vote: noMember, commit }, snapshot, mustSync: true });
    while (disk.turn());
  };
  write([1, 2, 3, 4, 5], 5);
  write([], 5, 3);
  write(after, later, later);
  const opening = openWalAt(place, { index: 3, term: 1 });
  ok(opening.ok);
  return [opening.wal.snapshot.index, ...opening.wal.entries.map(({ index }) => index)];
}

test("without the file of a leader's snapshot, the log still opens at that snapshot", () => {
  deepEqual(openedWithout(20, []), [20]);
  deepEqual(openedWithout(20, [21]), [20, 21]);
});

test("without the file of the member's own snapshot, it opens at the one before", () => {
  deepEqual(openedWithout(5, [6]), [3, 4, 5, 6]);
});
