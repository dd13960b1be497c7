// Proves: however large the entries are, raft keeps little more of the log in memory than the limit. A shutdown waits
// for the writes in progress, and a received snapshot waits for the commit in progress.

import { deepEqual, equal, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { noBytes } from '../../base/bytes.js';
import type { MemberId } from '../../base/ids.js';
import { silentLogger } from '../../base/logger.js';
import { Histogram } from '../../base/metrics/histogram.js';
import type { LogFiles } from '../../formats/wal/entry-reader.js';
import { MemoryValues } from '../../mvcc/memory-values.js';
import { emptyConfState, MemoryStorage } from '../../raft/memory-storage.js';
import type { Snapshot } from '../../wire/raftpb/types.js';
import { RetainedLog } from '../log/retained-log.js';
import { noPeers } from '../ports/peers.js';
import { StateCommitter } from './state-committer.js';

const entryBytes = 1000;
const logBytesMax = 64 * entryBytes;
const limits = {
  snapshotCount: 10_000,
  catchUpEntries: 5000,
  logBytesMax,
  commitIntervalMs: 100,
  commitEntries: 10_000,
  commitShareMax: 0.01,
};

/** Creates committer over a state that the caller advances. `save` stands for writing a snapshot file. */
function stage(
  voters: readonly bigint[],
  neededAfter: number,
  save: (done: () => void) => void,
  files?: LogFiles,
  readers = 'followers',
) {
  const storage = new MemoryStorage();
  const values = new MemoryValues();
  const confState = { ...emptyConfState, voters: voters as (typeof emptyConfState)['voters'] };
  const state = {
    applied: 0,
    appliedTerm: 1,
    confState,
    changes: 0,
    isPartlyApplied: false,
    record() {},
    image: () => noBytes,
  };
  const snapshots: number[] = [];
  const persistSnapshot = ({ metadata }: Snapshot, durable: () => void) => {
    snapshots.push(metadata.index);
    durable();
  };
  const world = {
    nowMs: () => 0,
    wallMs: () => 0,
    random: () => 0,
    persist() {},
    saveSnapshot: (_: Snapshot, done: () => void) => save(done),
    release() {},
    send() {},
    sendSnapshot() {},
    restore() {},
    peers: noPeers,
    values,
  };
  const retained = new RetainedLog({ memory: storage, files, log: silentLogger });
  const committer = new StateCommitter(limits, {
    world,
    state,
    storage,
    retained,
    snapshotIndex: 0,
    persistSnapshot,
    commitSeconds: new Histogram([1]),
    log: silentLogger,
    marshalSeconds: new Histogram([1]),
    memberId: 1n as MemberId,
    neededAfter: (kind) => (kind === readers ? neededAfter : Number.POSITIVE_INFINITY),
    raftApplied: () => state.applied,
  });
  const apply = (index: number) => {
    storage.append([{ type: 0, term: 1, index, data: new Uint8Array(entryBytes) }]);
    state.applied = state.changes = index;
    committer.onApplied();
  };
  return { storage, retained, values, snapshots, committer, apply };
}

/** Applies `count` entries. Returns the largest number of bytes held in memory, and the snapshots that were taken. */
function run(voters: readonly bigint[], count: number, neededAfter = Number.POSITIVE_INFINITY) {
  const { storage, values, snapshots, apply } = stage(voters, neededAfter, (done) => done());
  let bytesMax = 0;
  for (let index = 1; index <= count; index++) {
    apply(index);
    bytesMax = Math.max(bytesMax, storage.dataBytes);
    // A commit takes as long as ten entries.
    if (index % 10 === 0) values.finishCommits();
  }
  return { bytesMax, snapshots };
}

test('a single member keeps no entries before a snapshot', () => {
  const { bytesMax, snapshots } = run([1n], 1000);
  ok(bytesMax <= logBytesMax + 20 * entryBytes, `${bytesMax} bytes`);
  ok(snapshots.length > 10 && snapshots.length < 20, `${snapshots.length} snapshots`);
});

test('a member with followers keeps entries for them, up to half of the limit', () => {
  const { bytesMax, snapshots } = run([1n, 2n, 3n], 1000);
  ok(bytesMax <= logBytesMax + 20 * entryBytes, `${bytesMax} bytes`);
  ok(snapshots.length > 20 && snapshots.length < 40, `${snapshots.length} snapshots`);
});

test('more is kept for a follower that is catching up, within bounds, and without more frequent snapshots', () => {
  const { bytesMax, snapshots } = run([1n, 2n, 3n], 1200, 10);
  ok(bytesMax > 15 * logBytesMax && bytesMax <= 17 * logBytesMax, `${bytesMax} bytes`);
  ok(snapshots.length > 20 && snapshots.length < 40, `${snapshots.length} snapshots`);
});

test('a read replica that lags takes no memory, and is served from the files', () => {
  const files = { checksum: () => 0, segments: () => [], read() {} };
  const [inMemory, first] = [[] as number[], [] as number[]];
  for (const neededAfter of [Number.POSITIVE_INFINITY, 10]) {
    const { storage, retained, values, apply } = stage([1n, 2n, 3n], neededAfter, (done) => done(), files, 'replicas');
    for (let index = 1; index <= 20_000; index++) {
      apply(index);
      values.finishCommits();
    }
    inMemory.push(storage.dataBytes);
    first.push(retained.firstIndex());
  }
  equal(inMemory[1], inMemory[0]);
  deepEqual([Number(first[0]) > 10_000, first[1]], [true, 11]);
});

test('small entries trigger no early snapshot', () => {
  equal(run([1n], 60).snapshots.length, 0);
});

test('a shutdown waits for the commit and the file in progress', () => {
  let saved: (() => void) | undefined;
  const { values, committer, apply } = stage([1n], Number.POSITIVE_INFINITY, (done) => {
    saved = done;
  });
  for (let index = 1; index <= 70; index++) apply(index);
  let ended = 0;
  committer.finish(() => ended++);
  values.finishCommits();
  equal(ended, 0);
  ok(saved !== undefined, 'a snapshot is being written');
  saved();
  values.finishCommits();
  equal(ended, 1);
});

test('a shutdown also waits for a snapshot that its own commit begins', () => {
  let saved: (() => void) | undefined;
  const { values, committer, apply, snapshots } = stage([1n], Number.POSITIVE_INFINITY, (done) => {
    saved = done;
  });
  for (let index = 1; index <= 64; index++) apply(index);
  let ended = 0;
  committer.finish(() => ended++);
  apply(65);
  values.finishCommits();
  equal(ended, 0);
  ok(saved !== undefined, 'a snapshot is being written');
  saved();
  values.finishCommits();
  equal(ended, 1);
  equal(snapshots.length, 1);
});

test('a state that is being replaced is not committed, and continues from the snapshot afterwards', () => {
  const { values, committer, apply, snapshots } = stage([1n, 2n], Number.POSITIVE_INFINITY, (done) => done());
  for (let index = 1; index <= 70; index++) apply(index);
  let rested = 0;
  committer.pause(() => rested++);
  equal(rested, 0, 'a commit is in progress');
  values.finishCommits();
  equal(rested, 1);
  equal(snapshots.length, 0, 'the commit no longer leads to a snapshot');
  committer.tick(1000);
  committer.finish(() => rested++);
  equal(rested, 2, 'a shutdown has nothing to wait for');
  committer.resume(500);
  equal(committer.durable, 500);
  equal(committer.snapshotIndex, 500);
});

test('a shutdown completes even if a received snapshot waits for the same commit', () => {
  for (const endsFirst of [true, false]) {
    const { values, committer, apply } = stage([1n, 2n], Number.POSITIVE_INFINITY, (done) => done());
    for (let index = 1; index <= 70; index++) apply(index);
    const results: string[] = [];
    if (endsFirst) committer.finish(() => results.push('ended'));
    committer.pause(() => results.push('rested'));
    if (!endsFirst) committer.finish(() => results.push('ended'));
    deepEqual(results, []);
    values.finishCommits();
    deepEqual(results.sort(), ['ended', 'rested']);
  }
});

test('the store lags until a commit has made the applied entries durable', () => {
  const { values, committer, apply } = stage([1n, 2n, 3n], Number.POSITIVE_INFINITY, (done) => done());
  for (let index = 1; index <= 20; index++) apply(index);
  ok(committer.lagsBy(10 * entryBytes));
  ok(!committer.lagsBy(20 * entryBytes));
  committer.commit();
  ok(committer.lagsBy(10 * entryBytes));
  values.finishCommits();
  ok(!committer.lagsBy(10 * entryBytes));
});

test('entries that are in files leave memory between snapshots, except for the newest', () => {
  const files = { checksum: () => 0, segments: () => [], read() {} };
  const { storage, values, snapshots, apply } = stage([1n, 2n, 3n], Number.POSITIVE_INFINITY, (done) => done(), files);
  for (let index = 1; index <= 1000; index++) {
    apply(index);
    values.finishCommits();
    const share = storage.dataBytes / logBytesMax;
    if (snapshots.length > 0) ok(share >= 1 / 8 && share < 1 / 2, `${share} at ${index}`);
  }
  ok(snapshots.length >= 15 && snapshots.length <= 31, `${snapshots.length} snapshots`);
});

test('a snapshot makes up for entries that cannot be read from their file', () => {
  const files = { checksum: () => 0, segments: () => [], read() {} };
  const { storage, retained, values, snapshots, committer, apply } = stage(
    [1n, 2n, 3n],
    Number.POSITIVE_INFINITY,
    (done) => done(),
    files,
  );
  const isCovered = (index: number) => index <= (snapshots.at(-1) ?? 0);
  for (let index = 1; isCovered(storage.firstIndex() - 1) && index < 1000; index++) {
    apply(index);
    values.finishCommits();
  }
  retained.entries(retained.firstIndex(), storage.firstIndex(), entryBytes);
  ok(!isCovered(retained.firstIndex() - 1));
  committer.tick(0);
  ok(isCovered(retained.firstIndex() - 1));
});

test('many entries that were applied during a commit do not wait for the interval, even if no more follow', () => {
  const files = { checksum: () => 0, segments: () => [], read() {} };
  const { values, committer, apply } = stage([1n, 2n, 3n], Number.POSITIVE_INFINITY, (done) => done(), files);
  apply(1);
  committer.tick(0);
  for (let index = 2; index <= 30; index++) apply(index);
  values.finishCommits();
  equal(committer.durable, 1);
  committer.tick(1);
  values.finishCommits();
  equal(committer.durable, 30);

  apply(31);
  committer.tick(2);
  values.finishCommits();
  equal(committer.durable, 30, 'a single entry waits');
});

test('a snapshot that came due during another is taken without a further write', () => {
  const saving: (() => void)[] = [];
  const { values, snapshots, committer, apply } = stage([1n], Number.POSITIVE_INFINITY, (done) => saving.push(done));
  const last = limits.snapshotCount + 100;
  for (let index = 1; index <= last; index++) {
    apply(index);
    values.finishCommits();
  }
  saving.shift()?.();
  committer.tick(0);
  saving.shift()?.();
  equal(snapshots.at(-1), last);
});
