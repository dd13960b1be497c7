// Proves: the log contains the lines that etcd's end-to-end tests and users' tools wait for, on the same occasions,
// with the same level, message and fields.
import { deepEqual, match, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { create, toBinary } from '@bufbuild/protobuf';
import { requestField } from '../apply/request-field.js';
import type { Fields, Logger } from '../base/logger.js';
import { CompactionRequestSchema } from '../gen/etcdserverpb/rpc_pb.js';
import { MemoryCluster, type TestMember } from '../server/fixtures/memory-cluster.js';

const sizes = 'current-db-size-bytes current-db-size current-db-size-in-use-bytes current-db-size-in-use';
const snapshot =
  'current-snapshot-index current-applied-index incoming-leader-snapshot-index incoming-leader-snapshot-term';

/** Messages and field names as etcd 3.7.1 logs them. */
const compacted = [
  ['compact tree index', 'revision'],
  ['finished scheduled compaction', `compact-revision took number-of-keys-compacted hash ${sizes}`],
  ['storing new hash', 'hash revision compact-revision'],
];
const interrupted = [
  ['resume scheduled compaction', 'scheduled-compact-revision'],
  compacted[0],
  compacted[1],
  ['previous compaction was interrupted, skip storing compaction hash value', ''],
];
const snapshotTaken = [
  [
    'triggering snapshot',
    'local-member-id local-member-applied-index local-member-snapshot-index local-member-snapshot-count snapshot-forced',
  ],
];
const snapshotInstalled = [
  ['applying snapshot', snapshot],
  ['applied incoming Raft snapshot', 'snapshot-index'],
  ['applySnapshot: opened snapshot backend', ''],
  ['restoring lease store', ''],
  ['restored lease store', ''],
  ['restoring mvcc store', ''],
  ['kvstore restored', 'current-rev'],
  ['restored mvcc store', 'consistent-index'],
  ['restoring alarm store', ''],
  ['restored alarm store', ''],
  ['restoring cluster configuration', ''],
  ['restored cluster configuration', ''],
  ['applied snapshot', snapshot],
];

class Lines implements Logger {
  readonly debugEnabled = false;
  readonly results: { readonly level: string; readonly msg: string; readonly fields: string }[] = [];
  debug(): void {}
  info = (msg: string, fields?: Fields) => this.#tell('info', msg, fields);
  warn = (msg: string, fields?: Fields) => this.#tell('warn', msg, fields);
  error = (msg: string, fields?: Fields) => this.#tell('error', msg, fields);
  named(): Logger {
    return this;
  }
  #tell(level: string, msg: string, fields: Fields = {}): void {
    this.results.push({ level, msg, fields: Object.keys(fields).join(' ') });
  }

  /** The lines since the last call that have one of these messages. */
  since(wanted: readonly (readonly (string | undefined)[] | undefined)[]): (readonly string[])[] {
    const messages = new Set(wanted.map((line) => line?.[0]));
    const found = this.results.splice(0).filter(({ msg, level }) => messages.has(msg) && level === 'info');
    return found.map(({ msg, fields }) => [msg, fields]);
  }
}

const isCompactedTo = (member: TestMember, revision: number) =>
  member.assembled.store.compactedRevision === revision && member.assembled.store.compactor.idle;

function compact(member: TestMember, revision: number): void {
  const request = create(CompactionRequestSchema, { revision: BigInt(revision) });
  member.propose(requestField.compaction, toBinary(CompactionRequestSchema, request));
}

test('a compaction, and one that was interrupted by a restart', () => {
  const lines = new Lines();
  const cluster = new MemoryCluster(1, { compactionBatchLimit: 1, compactionSleepMs: 1000 }, lines);
  cluster.until(() => cluster.leader !== undefined, 'a leader');
  const member = cluster.member(1);
  for (let i = 0; i < 10; i++) member.put('a', String(i));
  cluster.settle();
  ok(lines.results.some(({ msg }) => /^raft\.node: 0*1 elected leader 0*1 at term \d+$/.test(msg)));
  compact(member, 5);
  cluster.until(() => isCompactedTo(member, 5), 'the end of the compaction');
  deepEqual(lines.since(compacted), compacted);
  compact(member, 9);
  cluster.pass(100);
  member.crash();
  member.restart();
  cluster.until(() => isCompactedTo(member, 9), 'the end of the compaction');
  deepEqual(lines.since([...interrupted, ...compacted]).slice(-interrupted.length), interrupted);
});

test('a snapshot, and a follower that receives it', () => {
  const lines = new Lines();
  const cluster = new MemoryCluster(3, { snapshotCount: 20, catchUpEntries: 5 }, lines);
  cluster.until(() => cluster.leader !== undefined && cluster.leader.id !== 3n, 'a leader that is not the third');
  cluster.settle();
  cluster.isolate(3);
  for (let i = 0; i < 60; i++) {
    (cluster.leader as TestMember).put('a', String(i % 10));
    if (i % 7 === 0) cluster.pass(100);
  }
  cluster.pass(300);
  deepEqual(lines.since(snapshotTaken)[0], snapshotTaken[0]);
  cluster.heal();
  cluster.settle();
  deepEqual(lines.since(snapshotInstalled), snapshotInstalled);
  match(cluster.member(3).get('a'), /9/);
});
