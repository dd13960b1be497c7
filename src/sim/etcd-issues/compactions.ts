/**
 * etcd issues about what a compaction removes.
 *
 * A deletion at the compacted revision itself must stay, because a watch may start there, and because the store's
 * revision is derived from the values that remain.
 */
import { create } from '@bufbuild/protobuf';
import { equalBytes, noBytes, utf8 } from '../../base/bytes.js';
import { TxnRequestSchema } from '../../gen/etcdserverpb/rpc_pb.js';
import { scheduledCompactionKey } from '../../mvcc/buckets.js';
import type { Store } from '../../mvcc/store.js';
import { assert } from '../checkers/checker.js';
import { op } from '../clients/random-client.js';
import type { SimHost } from '../machine/host.js';
import type { EtcdIssue } from '../runs/scenario.js';
import type { ScriptedCluster } from '../runs/scripted-cluster.js';

/** Removes the deletions at the compacted revision, which a compaction must keep. */
function dropDeletions({ values, compactedRevision }: Store): void {
  const tombstones: number[] = [];
  values.scan(compactedRevision, 0, compactedRevision + 1, (_main, sub, tombstone) => {
    if (tombstone) tombstones.push(sub);
    return true;
  });
  for (const sub of tombstones) values.drop(compactedRevision, sub, true);
}

/** Calls `dropDeletions` after each compaction step for which `when` returns true. */
function dropDeletionsAfterSteps({ assembled: { store } }: SimHost, when: () => boolean): void {
  const { compactor } = store;
  const { step } = compactor;
  compactor.step = (nowMs) => {
    step.call(compactor, nowMs);
    if (when()) dropDeletions(store);
  };
}

/**
 * Each round puts and deletes keys, and compacts up to the last deletion. Round n cuts the power at the compaction's
 * nth disk call. After the restart, `check` receives the revision from before the crash.
 */
async function crashDuringCompactions(
  cluster: ScriptedCluster,
  check: (revision: number) => Promise<void> | void,
): Promise<void> {
  const client = cluster.clientOf(cluster.leader);
  for (let call = 1; call <= diskCallsPerCompaction; call++) {
    const { leader } = cluster;
    await cluster.write(leader, 3);
    for (let i = 0; i < 3; i++) client.delete(`k${i}`);
    await cluster.awaitResponses();
    const { disk } = leader.world;
    disk.crashAtCall = disk.calls + call;
    const { revision } = cluster.checker;
    client.kv.compact(revision, true);
    await cluster.run(1500);
    if (leader.up) leader.powerFails('drop');
    leader.start();
    await cluster.settle();
    await check(revision);
  }
}

/** Approximate number of disk calls from the request to the end of its compaction. */
const diskCallsPerCompaction = 12;
/** Slows compactions down, so that values are committed meanwhile and a crash interrupts them. */
const slowCompaction = { size: 1, compactionBatchLimit: 2, snapshotCount: 1000, member: { compactionSleepMs: 120 } };

export const compactions: readonly EtcdIssue[] = [
  {
    issue: 17780,
    name: 'the revision never decreases after a crash during a compaction',
    cluster: slowCompaction,
    async play(cluster) {
      await crashDuringCompactions(cluster, (before) => {
        const { revision } = cluster.hostOf(cluster.leader).assembled.member;
        assert(revision >= before, () => `revision ${revision} comes after ${before}`);
      });
    },
    /** A restart takes the revision from the newest row, but compactions drop tombstones. */
    fault(host) {
      dropDeletionsAfterSteps(host, () => true);
      const { values } = host;
      const { setRecord } = values;
      values.setRecord = (bucket, key, value) => {
        if (!equalBytes(key, scheduledCompactionKey)) setRecord.call(values, bucket, key, value);
      };
    },
    violation: /after its start, at entry \d+: the revision/,
  },
  {
    issue: 18089,
    name: 'a watch from the compacted revision receives a deletion at that revision',
    cluster: { size: 1 },
    fault: (host) => dropDeletionsAfterSteps(host, () => host.assembled.store.compactor.idle),
    violation: /events from 5 to 6: found k=v .* wanted k gone 5/,
    async play(cluster) {
      const client = cluster.clientOf(cluster.leader);
      for (let i = 0; i < 3; i++) client.put('k');
      client.delete('k');
      await cluster.awaitResponses();
      const deleted = cluster.checker.revision;
      client.put('k');
      await cluster.awaitResponses();
      client.kv.compact(deleted, true);
      await cluster.awaitResponses();
      const watch = client.watch(deleted);
      await cluster.settle();
      assert(watch.events === 2, () => `${watch.events} events instead of a deletion and a put`);
    },
  },
  {
    issue: 19179,
    name: 'a deletion at the compacted revision survives a compaction that resumes after a crash',
    cluster: slowCompaction,
    async play(cluster) {
      const client = cluster.clientOf(cluster.leader);
      await crashDuringCompactions(cluster, async () => {
        client.watch(Math.max(1, cluster.checker.model.store.compacted));
        await cluster.settle();
      });
    },
    fault(host) {
      const { compactor } = host.assembled.store;
      // Applies only to a compaction that was resumed after a restart.
      let resumed = !compactor.idle;
      dropDeletionsAfterSteps(host, () => {
        const was = resumed;
        resumed &&= !compactor.idle;
        return was;
      });
    },
    violation: /events from (\d+) to \1: found , wanted k2 gone \1/,
  },
  {
    issue: 18667,
    name: 'a transaction that reads a compacted revision is refused by all members or none',
    /** A member on which no client awaits the response drops the reads before it checks the transaction. */
    fault({ assembled: { kv } }) {
      const { txn } = kv;
      kv.txn = (request, needsResponse) => {
        if (!needsResponse) request.success = request.success.filter(({ kind }) => kind !== 'range');
        return txn.call(kv, request, needsResponse);
      };
    },
    violation: /what entry \d+ changes on member/,
    async play(cluster) {
      const client = cluster.clientOf(cluster.follower);
      await cluster.write(cluster.leader, 20);
      client.kv.compact(cluster.checker.revision, true);
      await cluster.awaitResponses();
      const [key, value] = [utf8('k'), utf8('v')];
      for (const revision of [10n, 0n, 1000n]) {
        const read = op('requestRange', { key, rangeEnd: noBytes, revision });
        client.kv.txn(create(TxnRequestSchema, { success: [op('requestPut', { key, value }), read] }));
        await cluster.awaitResponses();
      }
    },
  },
];
