// Proves: the log that is read back is the one that raft had. Entries that a leader has replaced never return, whether
// reading starts at a chosen snapshot or not. The reader reports how far terms fail to identify the entries in the files.
import { deepEqual, equal, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { crc32c } from '../../base/hashes/crc32c.js';
import { type ClusterId, type MemberId, noMember } from '../../base/ids.js';
import { Random } from '../../base/random.js';
import { SimDisk } from '../../sim/machine/disk.js';
import type { WalBatch } from './batch.js';
import { createWal, type OpenedWal, openWal } from './open.js';
import { metadataBytes } from './records.js';
import type { StartPosition } from './replay.js';
import { WalWriter } from './writer.js';

const confState = { voters: [1n as MemberId], learners: [], votersOutgoing: [], learnersNext: [], autoLeave: false };
const nothing: WalBatch = { entries: [], hardState: undefined, snapshot: undefined, mustSync: true };

function entries(term: number, first: number, last: number): WalBatch {
  const entryAt = (_: unknown, i: number) => ({ type: 0 as const, term, index: first + i, data: new Uint8Array() });
  return { ...nothing, entries: Array.from({ length: last - first + 1 }, entryAt) };
}
const snapshot = (term: number, index: number): WalBatch => ({
  ...nothing,
  snapshot: { data: new Uint8Array(), metadata: { term, index, confState } },
});
const commit = (index: number): WalBatch => ({ ...nothing, hardState: { term: 5, vote: noMember, commit: index } });

function reopened(batches: readonly WalBatch[], from?: StartPosition): OpenedWal {
  const disk = new SimDisk(new Random(1));
  const options = { disk, directory: '/wal', checksum: crc32c, segmentBytes: 1 << 16 };
  const { tail } = createWal(options, metadataBytes({ memberId: 1n as MemberId, clusterId: 1n as ClusterId }));
  const writer = new WalWriter(tail, { ...options, persisted() {}, failed: (failure) => ok(false, failure) });
  for (const batch of batches) writer.append(batch);
  writer.close(() => {});
  while (disk.turn());
  const opening = openWal({ ...options, ...(from && { from }) });
  ok(opening.ok);
  return opening.wal;
}

/** Returns the entries as `term.index`. */
const readBack = (batches: readonly WalBatch[], from: StartPosition | undefined): string[] =>
  reopened(batches, from).entries.map(({ term, index }) => `${term}.${index}`);

const old = [entries(1, 1, 2), commit(2), entries(4, 3, 6)];
const logs: Record<string, [batches: WalBatch[], start: StartPosition, left: string[]]> = {
  'an entry before its own snapshot': [[entries(5, 3, 4), commit(4), snapshot(5, 4)], { term: 5, index: 4 }, []],
  "a leader's snapshot": [[snapshot(5, 4), commit(4)], { term: 5, index: 4 }, []],
  "a leader's snapshot of an older term": [[snapshot(3, 4), commit(4)], { term: 3, index: 4 }, []],
  "a leader's snapshot and its entries": [
    [snapshot(5, 4), entries(5, 5, 5), commit(4)],
    { term: 5, index: 4 },
    ['5.5'],
  ],
  'its own snapshot': [[snapshot(4, 4), commit(4)], { term: 4, index: 4 }, ['4.5', '4.6']],
  'a snapshot that was never committed': [
    [snapshot(5, 4)],
    { term: 0, index: 0 },
    '1.1 1.2 4.3 4.4 4.5 4.6'.split(' '),
  ],
};

for (const [name, [batches, start, left]] of Object.entries(logs))
  test(`a log with an uncommitted tail is read back after ${name}`, () => {
    for (const from of [start, undefined]) deepEqual(readBack([...old, ...batches], from), left);
  });

test("a new leader's entries leave a log unambiguous, and those that etcd forces in the same term do not", () => {
  equal(reopened([...old, entries(5, 3, 4), commit(4)]).ambiguousTo, 0);
  equal(reopened([...old, entries(4, 3, 4), entries(5, 5, 9), commit(9)]).ambiguousTo, 6);
});

test('no index and term occur twice beyond `ambiguousTo`, however entries were replaced', () => {
  let repeats = 0;
  for (let seed = 1; seed <= 200; seed++) {
    const random = new Random(seed);
    const batches = [entries(1, 1, 2), commit(2)];
    for (let count = 0, last = 2; count < 5; count++) {
      const first = 3 + random.below(last - 1);
      last = first + random.below(6);
      batches.push(entries(2 + random.below(4), first, last));
    }
    const written = batches.flatMap((batch) => batch.entries);
    const { ambiguousTo = 0 } = reopened(batches);
    for (const [at, { index, term }] of written.entries()) {
      if (written.findIndex((other) => other.index === index && other.term === term) === at) continue;
      repeats++;
      ok(index <= ambiguousTo, `seed ${seed}: entry ${term}.${index} is repeated after ${ambiguousTo}`);
    }
  }
  ok(repeats > 100);
});

test('the last request before the snapshot is identified, unless it may have been replaced', () => {
  const data = Uint8Array.of(1, 2, 3);
  const request = (term: number, index: number) => ({ ...nothing, entries: [{ type: 0 as const, term, index, data }] });
  const droppedOf = (term: number, ...batches: WalBatch[]) =>
    reopened([entries(1, 1, 1), ...batches, snapshot(term, 4), commit(4)], { term, index: 4 }).lastDroppedRequest;
  const expected = { snapshotIndex: 4, entryIndex: 2, entrySum: crc32c(data) >>> 0 };
  deepEqual(droppedOf(2, request(1, 2), request(1, 3), entries(2, 3, 4), request(2, 5)), expected);
  equal(droppedOf(2, request(1, 2), entries(2, 2, 4)), undefined, 'a new leader has replaced it');
  equal(droppedOf(2, request(1, 2)), undefined, "a leader's snapshot follows it");
});
