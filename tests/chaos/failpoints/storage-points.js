// @ts-check
/** The failpoints of commits, compaction and defragmentation. etcd has them around bbolt's transactions. */
import { equalBytes } from '../../../dist/base/bytes.js';
import { Catalog } from '../../../dist/disk/values/catalog.js';
import { Collector } from '../../../dist/disk/values/collector.js';
import { StoredValues } from '../../../dist/disk/values/stored-values.js';
import { ValueFiles } from '../../../dist/disk/values/value-files.js';
import { Applier } from '../../../dist/member/applying/applier.js';
import { finishedCompactionKey } from '../../../dist/mvcc/buckets.js';
import { Compactor } from '../../../dist/mvcc/compaction.js';
import { WriteTxn } from '../../../dist/mvcc/write-txn.js';
import { Failpoint } from './failpoint.js';
import { around, during, surround } from './wrap.js';

// A write, in the order of its steps

surround(WriteTxn.prototype, 'end', {
  before: new Failpoint('beforeWritebackBuf'),
  after: new Failpoint('afterWritebackBuf'),
});
surround(Applier.prototype, 'record', {
  before: new Failpoint('commitBeforePreCommitHook'),
  after: new Failpoint('commitAfterPreCommitHook'),
});
surround(Catalog.prototype, 'seal', {
  before: new Failpoint('beforeStartDBTxn'),
  after: new Failpoint('afterStartDBTxn'),
});

const beforeCommit = new Failpoint('beforeCommit');
const afterCommit = new Failpoint('afterCommit');
around(Catalog.prototype, 'commit', async (proceed) => {
  beforeCommit.hit();
  await proceed();
  await new Promise((resolve) => afterCommit.delay(() => resolve(undefined)));
});

// Compaction. It forces no commit, so its failpoints are at the next regular one.

const scheduled = {
  before: new Failpoint('compactBeforeCommitScheduledCompact'),
  after: new Failpoint('compactAfterCommitScheduledCompact'),
};
const batch = { before: new Failpoint('compactBeforeCommitBatch'), after: new Failpoint('compactAfterCommitBatch') };
const inBatch = new Failpoint('compactAfterAcquiredBatchTxLock');
/** @type {Set<typeof batch>} What the next commit contains. */
const uncommitted = new Set();

around(Compactor.prototype, 'schedule', (proceed) => {
  const refusal = proceed();
  if (refusal === undefined) uncommitted.add(scheduled);
  return refusal;
});
around(Compactor.prototype, 'step', (proceed, _, compactor) => {
  const { slices } = compactor;
  proceed();
  if (compactor.slices === slices) return;
  inBatch.hit();
  uncommitted.add(batch);
});
around(StoredValues.prototype, 'commit', (proceed, [done]) => {
  const contents = [...uncommitted];
  uncommitted.clear();
  for (const { before } of contents) before.hit();
  proceed(() => {
    for (const { after } of contents) after.hit();
    done();
  });
});

const beforeSetFinished = new Failpoint('compactBeforeSetFinishedCompact');
const afterSetFinished = new Failpoint('compactAfterSetFinishedCompact');
const isCompacting = during(Compactor.prototype, 'step');
around(StoredValues.prototype, 'setRecord', (proceed, [, key]) => {
  if (!isCompacting() || !equalBytes(key, finishedCompactionKey)) return proceed();
  beforeSetFinished.hit();
  proceed();
  afterSetFinished.hit();
});

// Defragmentation. Space is also reclaimed without a request, which passes no failpoint.

const beforeCopy = new Failpoint('defragBeforeCopy');
const openFileError = new Failpoint('defragOpenFileError');
const copyError = new Failpoint('defragdbFail');
const beforeRename = new Failpoint('defragBeforeRename');
let defragmentations = 0;
let hasReplaced = false;

// The member serves while it copies, so a sleep delays only the defragmentation.
around(StoredValues.prototype, 'defragment', (proceed) => beforeCopy.delay(proceed));
around(Collector.prototype, 'collectAll', (proceed, [done]) => {
  defragmentations++;
  hasReplaced = false;
  proceed((failed) => {
    defragmentations--;
    // In etcd, each defragmentation passes this point, even if there is no space to reclaim.
    if (!hasReplaced && failed === undefined) beforeRename.hit();
    done(failed);
  });
});

const isBeginningCopy = during(Collector.prototype, 'begin');
around(ValueFiles.prototype, 'create', (proceed) => {
  if (defragmentations === 0 || !isBeginningCopy()) return proceed();
  openFileError.hitOrThrow();
  const copy = proceed();
  around(copy.index, 'trim', (trim) => {
    copyError.hitOrThrow();
    return trim();
  });
  return copy;
});

around(Catalog.prototype, 'removeValueFile', (proceed) => {
  if (defragmentations > 0) beforeRename.hit();
  hasReplaced = true;
  proceed();
});
